# Publishes a release for each tag such as v0.2.0: archives for Linux and macOS with checksums, and a container image.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write
  packages: write

# A published release may be immutable, so it stays a draft until the Linux archives have been uploaded.
jobs:
  draft:
    runs-on: ubuntu-26.04
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - name: Check that the tag matches the version
        run: test "v$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)" = "$GITHUB_REF_NAME"
      - name: Create the draft
        run: |
          scripts/release-notes "$GITHUB_REPOSITORY" "$GITHUB_REF_NAME" > "$RUNNER_TEMP/notes.md"
          gh release view "$GITHUB_REF_NAME" ||
            gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file "$RUNNER_TEMP/notes.md"

  linux:
    needs: draft
    strategy:
      fail-fast: false # one platform's failure must not cancel the others; its job can be repeated alone
      matrix:
        runner: [ubuntu-26.04, ubuntu-26.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: "1.100.1"
      GH_TOKEN: ${{ github.token }}
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Install the linker for an old glibc
        run: |
          python3 -m venv "$RUNNER_TEMP/zigbuild"
          "$RUNNER_TEMP/zigbuild/bin/pip" install cargo-zigbuild==0.25.1 ziglang==0.17.1
          echo "$RUNNER_TEMP/zigbuild/bin" >> "$GITHUB_PATH"
      - name: Build the archive
        run: scripts/archive dist
      - name: Upload the archive
        run: gh release upload --clobber "$GITHUB_REF_NAME" dist/*
      - name: Publish the image
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          scripts/image "${IMAGE,,}:${GITHUB_REF_NAME#v}-$(uname -m)"
          docker push "${IMAGE,,}:${GITHUB_REF_NAME#v}-$(uname -m)"

  # No other job waits for this one. If the release is already published and immutable, the archive is only an artifact.
  macos:
    needs: draft
    runs-on: macos-26
    continue-on-error: true
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: "1.100.1"
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - id: archive
        name: Build and upload the archive
        continue-on-error: true
        timeout-minutes: 55
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
          scripts/archive dist
          gh release upload --clobber "$GITHUB_REF_NAME" dist/*
      - if: steps.archive.outcome == 'failure'
        run: echo '::warning::The release has no macOS archive. See the previous step.'
      - if: steps.archive.outcome == 'failure'
        uses: actions/upload-artifact@v7
        with:
          name: macos
          path: dist/
          if-no-files-found: ignore

  publish:
    needs: linux
    runs-on: ubuntu-26.04
    env:
      GH_TOKEN: ${{ github.token }}
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - name: One image for both architectures
        run: |
          echo "${{ github.token }}" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          version=${IMAGE,,}:${GITHUB_REF_NAME#v}
          docker buildx imagetools create --tag "$version" --tag "${IMAGE,,}:latest" "$version-x86_64" "$version-aarch64"
      - name: Publish the release
        run: gh release edit "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft=false

  # This job has its own runner, which has never logged in to the registry.
  anonymous-pull:
    needs: publish
    runs-on: ubuntu-26.04
    timeout-minutes: 10
    permissions: {}
    env:
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - name: Check that anyone can run the image
        run: |
          version=${IMAGE,,}:${GITHUB_REF_NAME#v}
          if ! docker pull "$version"; then
            package=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/pkgs/container/${GITHUB_REPOSITORY#*/}
            echo "::error::The release is published, but $version cannot be pulled without a login." \
              "Open $package, choose Package settings, change the visibility to Public, and re-run this job."
            exit 1
          fi
          docker run --rm "$version" --version
