# labctl with a Docker client, for computers without Rust. docs/platforms.md describes its use.

# Rust with a C compiler and glibc.
ARG RUST=rust:1.100-slim
# The Docker client with its Compose and buildx plugins, and Git.
ARG BASE=docker:29-cli

FROM $RUST AS build
# `dev` is the quick build. `release` takes longer, and is needed for throughput experiments.
ARG PROFILE=dev
WORKDIR /labctl
COPY . .
# The caches keep the compiled dependencies. Cargo would take a changed file with an old date, such as one from a ZIP archive,
# for compiled, so the sources are touched. The binary is static, because BASE has no glibc.
RUN --mount=type=cache,id=labctl-registry,target=/usr/local/cargo/registry \
    --mount=type=cache,id=labctl-target,target=/labctl/target \
    find . -path ./target -prune -o -type f -exec touch {} + && \
    cargo rustc --locked --profile "$PROFILE" --bin labctl -- -C target-feature=+crt-static -C strip=symbols && \
    if [ "$PROFILE" = dev ]; then folder=debug; else folder=$PROFILE; fi && \
    install -D "target/$folder/labctl" /image/usr/local/bin/labctl

FROM $BASE
# scripts/image replaces the stage `build` with a directory that contains the binary of a release.
COPY --from=build /image /
ENV LABCTL_IMAGE=1
# For the command `node`.
ENV LISTEN_ADDR=0.0.0.0:8000
# The engine can mount a temporary file into a node only if the file is on a volume.
VOLUME /tmp
USER 0
WORKDIR /lab
ENTRYPOINT ["/usr/local/bin/labctl"]
