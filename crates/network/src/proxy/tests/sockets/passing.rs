//! Tests the order, integrity and timing of forwarded data.

use super::*;

#[tokio::test]
async fn data_and_closes_are_forwarded_in_both_directions() {
    let proxy = TestProxy::open(&[]).await;
    let (mut client, mut node) = proxy.connect().await;
    write_text(&mut client, "question").await;
    assert_eq!(read_text(&mut node, 8).await, "question");
    write_text(&mut node, "answer").await;
    assert_eq!(read_text(&mut client, 6).await, "answer");
    drop(node);
    assert_eq!(read_remaining(&mut client).await, (vec![], false));
    let (client, mut node) = proxy.connect().await;
    drop(client);
    assert_eq!(read_remaining(&mut node).await, (vec![], false));
}

#[tokio::test]
async fn a_slow_link_delays_writes_and_nothing_else() {
    let slow = Duration::from_millis(200);
    for source in ["dialer", "target"] {
        let proxy = TestProxy::open(&[("WRITES_FROM", source)]).await;
        proxy.command(Order::Slow { added_ms: 200 }).await;
        let (client, node) = proxy.connect().await;
        let (mut writer, mut reader) = if source == "dialer" { (client, node) } else { (node, client) };
        let start = Instant::now();
        write_text(&mut writer, "ab").await;
        write_text(&mut reader, "ack").await;
        assert_eq!(read_text(&mut writer, 3).await, "ack");
        assert_eq!(read_text(&mut reader, 2).await, "ab");
        assert!(start.elapsed() >= slow, "{:?}", start.elapsed());
        // Delayed writes do not block acknowledgements.
        proxy.command(SLOW_FOR_LONG).await;
        write_text(&mut writer, "late").await;
        write_text(&mut reader, "ack").await;
        assert_eq!(read_text(&mut writer, 3).await, "ack");
    }
}

#[tokio::test]
async fn a_delay_is_never_too_short() {
    let proxy = TestProxy::open(&[("DELAY", "constant(3)"), ("ACK_DELAY", "constant(2)")]).await;
    let (mut client, mut node) = proxy.connect().await;
    let mut round_trips = Vec::new();
    for _ in 0..100 {
        let start = Instant::now();
        write_text(&mut client, "a").await;
        read_text(&mut node, 1).await;
        write_text(&mut node, "b").await;
        read_text(&mut client, 1).await;
        round_trips.push(start.elapsed());
    }
    round_trips.sort();
    assert!(round_trips[0] >= Duration::from_millis(5), "{round_trips:?}");
}

/// Generates pseudorandom bytes.
fn noise(length: usize) -> Vec<u8> {
    let mut state = 1_u64;
    let next = std::iter::repeat_with(|| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 33) as u8
    });
    next.take(length).collect()
}

#[tokio::test]
async fn a_hundred_megabytes_pass_both_ways_unchanged() {
    let bytes = noise(100_000_000);
    let proxy = TestProxy::open(&[FROM_TARGET]).await;
    let (mut client, mut node) = proxy.connect().await;
    let echo = async {
        let (mut from, mut to) = node.split();
        tokio::io::copy(&mut from, &mut to).await.unwrap();
        to.shutdown().await.unwrap();
    };
    let (mut from, mut to) = client.split();
    let write = async {
        to.write_all(&bytes).await.unwrap();
        to.shutdown().await.unwrap();
    };
    let mut back = Vec::new();
    let read = from.read_to_end(&mut back);
    let ((), (), read) = tokio::join!(echo, write, read);
    assert_eq!(read.unwrap(), bytes.len());
    assert!(back == bytes);
}

#[tokio::test]
async fn a_stalled_reader_causes_backpressure_without_data_loss() {
    let bytes = noise(100_000_000);
    let proxy = TestProxy::open(&[]).await;
    let (mut client, mut node) = proxy.connect().await;
    let mut sent = 0;
    while let Ok(written) = tokio::time::timeout(Duration::from_millis(300), client.write(&bytes[sent..])).await {
        sent += written.unwrap();
    }
    // The proxy queues 2 MiB, and the rest is in the socket buffers of the two connections.
    assert!(sent < bytes.len(), "reading never paused");
    let read = async {
        let mut read = vec![0; bytes.len()];
        node.read_exact(&mut read).await.unwrap();
        read
    };
    let (read, written) = tokio::join!(read, client.write_all(&bytes[sent..]));
    written.unwrap();
    assert!(read == bytes);
}

#[tokio::test]
async fn many_connections_are_forwarded_concurrently() {
    // Each connection uses four file descriptors in this process.
    const CONNECTIONS: usize = 200;
    let proxy = TestProxy::open(&[("DELAY", "constant(1)")]).await;
    let mut open = Vec::new();
    for _ in 0..CONNECTIONS {
        open.push(proxy.connect().await);
    }
    for round in 0..3 {
        for (number, (client, _)) in open.iter_mut().enumerate() {
            write_text(client, &format!("{round}:{number:04}")).await;
        }
        for (number, (_, node)) in open.iter_mut().enumerate() {
            assert_eq!(read_text(node, 6).await, format!("{round}:{number:04}"));
        }
    }
}
