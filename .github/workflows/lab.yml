# Runs the lab and publishes its report. Pull requests into main, tags and manual runs also get all checks. A push to main
# does not, because the checks would use up the free minutes of a student's private copy. Neither does the feedback request that
# a classroom keeps open, which targets another branch.
name: lab

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  CARGO_TERM_COLOR: always
  RUSTUP_TOOLCHAIN: "1.100.1"

jobs:
  lab:
    runs-on: ubuntu-26.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: touch "$RUNNER_TEMP/checked-out"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - name: Run the lab
        id: lab
        run: |
          # The report must not include runs that a student has committed.
          rm -rf data/W* data/rounds data/integration-tests.json data/grade.json data/before.json report/report.* report/details.*
          cargo run -- run all
      # After a failed integration test, `run all` exits with 1, but has written the data and the report.
      - name: Check consistency
        if: ${{ !cancelled() && steps.lab.outcome != 'skipped' && hashFiles('report/report.md') != '' }}
        shell: bash
        run: cargo run -- check-consistency | tee report/check-consistency.txt
      - name: Withhold committed results
        if: ${{ !success() }}
        run: |
          mkdir -p data report
          find data report ! -type d ! -newer "$RUNNER_TEMP/checked-out" -delete
      - name: Show the tables
        if: always()
        run: |
          if [ -f report/report.md ]; then
            # The first section, without its plot: a job summary cannot display local images.
            sed -e '/^## 2\. /,$d' -e '/^!\[/d' -e '/^\*\*Figure /d' report/report.md >> "$GITHUB_STEP_SUMMARY"
          else
            echo 'The run wrote no report.' >> "$GITHUB_STEP_SUMMARY"
          fi
          if [ -f report/check-consistency.txt ]; then
            printf '\n## check-consistency\n\n~~~text\n%s\n~~~\n' "$(cat report/check-consistency.txt)" >> "$GITHUB_STEP_SUMMARY"
          fi
      - name: Publish report and data
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: lab
          path: |
            report/
            data/
            !report/reference/
            !**/aside.*/**
          include-hidden-files: true
          if-no-files-found: warn

  test:
    if: github.event_name != 'push' || github.ref_type == 'tag'
    runs-on: ubuntu-26.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: mamba-org/setup-micromamba@v3
      - run: bash .ci/run all

  image:
    if: github.event_name != 'push' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-26.04, ubuntu-26.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - name: Run the README's Docker commands
        run: |
          bash -exc "$(grep -E '^docker (build|run) ' README.md)"
          grep -q '"name": "compose"' data/W5/manifest.json
          test -s report/report.html

  # Docker is the supported route on macOS, so a failure here is only a warning.
  macos:
    if: github.event_name != 'push' || github.ref_type == 'tag'
    runs-on: macos-26
    continue-on-error: true
    timeout-minutes: 50
    steps:
      - uses: actions/checkout@v7
      - id: native
        name: Run the lab and the tests
        continue-on-error: true
        timeout-minutes: 45
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
          cargo run -- run all
          cargo test --workspace
      - if: steps.native.outcome == 'failure'
        run: echo '::warning::The native macOS build failed. See the previous step.'
