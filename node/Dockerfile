# The node's image. Both results are `FROM scratch` around one static binary, so they hold
# no shell, no libc and no other file.
#
#   prebuilt   copies the binary that `cargo build --release --workspace` left in target/;
#              pulls nothing. It comes first so that the classic builder, which runs the
#              stages in order, stops here.
#   source     compiles the node in a Rust container: for hosts that are not Linux.

FROM scratch AS prebuilt
# One file inside the build context. A pattern, since the folder is named after the host.
ARG LABNODE_BINARY=target/*-linux-*/release/labnode
# Owned by the user who runs it: a host with a strict umask leaves it unreadable to others.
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
