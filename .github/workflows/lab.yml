# Runs the lab and publishes its report, and runs all checks.
name: lab

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  CARGO_TERM_COLOR: always
  RUSTUP_TOOLCHAIN: "1.95.0"

jobs:
  lab:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - name: Run the lab
        run: cargo run -- run all
      - name: Show the tables
        if: always()
        run: |
          if [ -f report/report.md ]; then
            # The first section, without its plot: a job summary cannot display local images.
            sed -e '/^## 2\. /,$d' -e '/^!\[/d' -e '/^\*\*Figure /d' report/report.md >> "$GITHUB_STEP_SUMMARY"
          else
            echo 'The run wrote no report.' >> "$GITHUB_STEP_SUMMARY"
          fi
      - name: Publish report and data
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: lab
          path: |
            report/
            !report/reference/
            data/
          if-no-files-found: warn

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17" # Cassandra 5.0 does not start on later versions
      - uses: mamba-org/setup-micromamba@v3
      - run: bash .ci/run

  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: cargo run -- run all
      - run: cargo test --workspace

  minimum-rust:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      RUSTUP_TOOLCHAIN: "1.91.0"
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: cargo check --workspace --locked
