# Publishes a release for each tag such as v0.2.0: archives for Linux and macOS with checksums, and a container image.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write
  packages: write

jobs:
  release:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: "1.95.0"
      GH_TOKEN: ${{ github.token }}
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - name: Check that the tag matches the version
        run: test "v$(cargo pkgid --package labctl | sed 's/.*[#@]//')" = "$GITHUB_REF_NAME"
      - name: Build the archive
        run: scripts/archive dist
      - name: Publish the archive
        run: |
          gh release create "$GITHUB_REF_NAME" --generate-notes || gh release view "$GITHUB_REF_NAME"
          gh release upload --clobber "$GITHUB_REF_NAME" dist/*
      - name: Publish the image
        if: runner.os == 'Linux'
        run: |
          echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          scripts/image "${IMAGE,,}:${GITHUB_REF_NAME#v}-$(uname -m)"
          docker push "${IMAGE,,}:${GITHUB_REF_NAME#v}-$(uname -m)"
  image:
    needs: release
    runs-on: ubuntu-24.04
    env:
      IMAGE: ghcr.io/${{ github.repository }}
    steps:
      - name: One image for both architectures
        run: |
          echo "${{ github.token }}" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
          version=${IMAGE,,}:${GITHUB_REF_NAME#v}
          docker buildx imagetools create --tag "$version" --tag "${IMAGE,,}:latest" "$version-x86_64" "$version-aarch64"
