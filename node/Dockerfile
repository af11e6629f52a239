# The labnode image. Both targets contain a single static binary, with no shell or libc.
#
#   prebuilt   Copies the binary built by `cargo build --release --workspace` and pulls no images.
#              It comes first so that the classic builder, which runs stages in order, can stop there.
#   source     Compiles labnode in a Rust container, for hosts other than Linux.

FROM scratch AS prebuilt
# Must match one file in the build context. The directory name depends on the target triple.
ARG LABNODE_BINARY=target/*-linux-*/release/labnode
# The runtime user must own the binary, because a strict host umask makes it unreadable to others.
COPY --chown=65532:65532 ${LABNODE_BINARY} /labnode
USER 65532:65532
EXPOSE 8000
ENTRYPOINT ["/labnode"]

FROM rust:1.95-slim AS build
WORKDIR /labctl
COPY Cargo.toml Cargo.lock ./
COPY .cargo .cargo
COPY node node
# Cargo reads every manifest of the workspace and checks that its targets exist, but compiles only labnode.
COPY benches benches
COPY crates crates
COPY src src
RUN cargo build --release --locked --package labnode \
    && mv target/*/release/labnode /labnode

FROM scratch AS source
COPY --from=build --chown=65532:65532 /labnode /labnode
USER 65532:65532
EXPOSE 8000
ENTRYPOINT ["/labnode"]
