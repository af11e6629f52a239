name: labctl
description: Checks a repository's key-value store against the replication lab, and measures its latency at each write quorum.
inputs:
  system:
    description: The experiment or system to check. If omitted, the default experiment is checked.
    default: ""
  experiment:
    description: The experiment to measure. If omitted, the default experiment is measured.
    default: ""
  folder:
    description: The directory that contains the Compose file or experiments.toml.
    default: .
  version:
    description: The release tag of labctl to use. Defaults to the version of this action.
    default: ""
  artifact:
    description: The name of the uploaded artifact. It must be unique within a workflow run.
    default: labctl
runs:
  using: composite
  steps:
    - name: Get labctl
      shell: bash
      env:
        GH_TOKEN: ${{ github.token }}
        REPOSITORY: ${{ github.action_repository }}
        VERSION: ${{ inputs.version }}
        ACTION_REF: ${{ github.action_ref }}
      run: |
        # Never use the latest release: grades must not change during a term.
        case $ACTION_REF in
          v[0-9]*.*.*) own_version=$ACTION_REF ;;
          *) own_version=v$(sed -n 's/^version = "\(.*\)"$/\1/p' "$GITHUB_ACTION_PATH/Cargo.toml") ;;
        esac
        rm -rf "${RUNNER_TEMP:?}/labctl"
        mkdir -p "$RUNNER_TEMP/labctl"
        cd "$RUNNER_TEMP/labctl"
        gh release download "${VERSION:-$own_version}" --repo "$REPOSITORY" --clobber --pattern "labctl-*-$(uname -m)-linux.tar.gz*"
        sha256sum --check --quiet ./*.sha256
        tar -xzf ./*.tar.gz --strip-components 1
    - name: Check and measure
      shell: bash
      working-directory: ${{ inputs.folder }}
      env:
        SYSTEM: ${{ inputs.system }}
        EXPERIMENT: ${{ inputs.experiment }}
      run: LABCTL="$RUNNER_TEMP/labctl/labctl" "$GITHUB_ACTION_PATH/scripts/judge-node" "$SYSTEM" "$EXPERIMENT"
    - name: Upload the results
      if: always()
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: ${{ inputs.folder }}/labctl
        include-hidden-files: true
