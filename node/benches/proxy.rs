//! Benchmarks the delay proxy over loopback sockets: `cargo bench -p labnode --bench proxy`.
#![expect(clippy::unwrap_used, reason = "a benchmark may panic")]

use divan::Bencher;
use labctl_network::proxy::{ProxyConfig, run};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;

fn main() {
    divan::main();
}

/// Starts a proxy that delays each direction by `delay`, and returns the sockets of a client and a node.
async fn connect(delay: &str) -> (TcpStream, TcpStream) {
    let node = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let control = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = ProxyConfig::from_vars(|name| match name {
        "PROXY_TO" => Some(node.local_addr().unwrap().to_string()),
        "DELAY" | "ACK_DELAY" => Some(delay.to_owned()),
        _ => None,
    });
    let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    tokio::spawn(run(listener, control, config.unwrap(), std::future::pending()));
    (client, node.accept().await.unwrap().0)
}

fn bench_round_trip(bencher: Bencher<'_, '_>, delay: &str, bytes: usize) {
    let runtime = Builder::new_current_thread().enable_all().build().unwrap();
    let (mut client, mut node) = runtime.block_on(connect(delay));
    let (request, mut received) = (vec![1; bytes], vec![0; bytes]);
    bencher.bench_local(|| {
        runtime.block_on(async {
            tokio::try_join!(client.write_all(&request), node.read_exact(&mut received)).unwrap();
            node.write_all(&[1]).await.unwrap();
            client.read_u8().await.unwrap()
        })
    });
}

/// The fastest sample should exceed 5 ms by less than 2 ms.
#[divan::bench]
fn round_trip_of_5_ms(bencher: Bencher<'_, '_>) {
    bench_round_trip(bencher, "constant(2.5)", 1);
}

#[divan::bench(sample_count = 10)]
fn transfer_of_100_mb(bencher: Bencher<'_, '_>) {
    bench_round_trip(bencher, "constant(0)", 100_000_000);
}
