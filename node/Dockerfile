# Compiles labnode into an image that contains a single static binary, with no shell or libc.
# On Linux, labctl does not need this file, because it builds the image from its own executable.

FROM rust:1.100-slim AS build
WORKDIR /labctl
# Cargo reads every manifest of the workspace and checks that its targets exist, but compiles only labnode.
COPY . .
RUN cargo rustc --release --locked --package labnode --bin labnode -- -C target-feature=+crt-static

FROM scratch AS source
# labnode accepts labctl's `node`, `proxy` and `health` commands, so one path makes the two images interchangeable.
COPY --from=build --chown=65532:65532 /labctl/target/release/labnode /labctl
USER 65532:65532
ENV LISTEN_ADDR=0.0.0.0:8000
EXPOSE 8000
ENTRYPOINT ["/labctl"]
