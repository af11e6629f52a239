//! Tests how the proxy forwards closes and resets.

use super::*;

#[tokio::test]
async fn queued_writes_are_discarded_when_the_sender_closes() {
    let proxy = TestProxy::open(&[]).await;
    proxy.command(SLOW_FOR_LONG).await;
    let (mut client, mut node) = proxy.connect().await;
    write_text(&mut client, "late").await;
    drop(client);
    assert_eq!(read_remaining(&mut node).await, (vec![], false));
}

#[tokio::test]
async fn a_half_closed_connection_keeps_forwarding() {
    let proxy = TestProxy::open(&[FROM_TARGET, ("DELAY", "constant(20)"), ("ACK_DELAY", "constant(30)")]).await;
    let (mut client, mut node) = proxy.connect().await;
    write_text(&mut client, "last words").await;
    client.shutdown().await.unwrap();
    assert_eq!(read_remaining(&mut node).await, (b"last words".to_vec(), false));
    for _ in 0..3 {
        write_text(&mut node, "still here").await;
        assert_eq!(read_text(&mut client, 10).await, "still here");
    }
    write_text(&mut node, "bye").await;
    drop(node);
    assert_eq!(read_remaining(&mut client).await, (b"bye".to_vec(), false));
}

#[tokio::test]
async fn a_close_follows_earlier_data() {
    let proxy = TestProxy::open(&[FROM_TARGET, ("ACK_DELAY", "constant(30)")]).await;
    let (mut client, mut node) = proxy.connect().await;
    write_text(&mut client, "last words").await;
    drop(client);
    assert_eq!(read_remaining(&mut node).await, (b"last words".to_vec(), false));
}

#[tokio::test]
async fn a_reset_is_forwarded_after_earlier_data() {
    for variables in [vec![], vec![FROM_TARGET]] {
        let proxy = TestProxy::open(&variables).await;
        let (client, mut node) = proxy.connect().await;
        client.reset();
        assert_eq!(read_remaining(&mut node).await, (vec![], true), "{variables:?}");
        let (mut client, node) = proxy.connect().await;
        node.reset();
        assert_eq!(read_remaining(&mut client).await, (vec![], true), "{variables:?}");
    }
    let proxy = TestProxy::open(&[FROM_TARGET, ("DELAY", "constant(100)")]).await;
    let (mut client, mut node) = proxy.connect().await;
    write_text(&mut node, "last words").await;
    // Let the proxy read the data first, because a reset discards the kernel's buffers.
    tokio::time::sleep(QUIET_PERIOD).await;
    let start = Instant::now();
    node.reset();
    assert_eq!(read_text(&mut client, 10).await, "last words");
    assert_eq!(read_remaining(&mut client).await, (vec![], true));
    assert!(start.elapsed() >= Duration::from_millis(100), "{:?}", start.elapsed());
}

#[tokio::test]
async fn writing_to_a_closed_peer_eventually_fails() {
    // The reset has the same delay as other traffic from the client.
    let proxy = TestProxy::open(&[FROM_TARGET, ("ACK_DELAY", "constant(100)")]).await;
    let (client, mut node) = proxy.connect().await;
    drop(client);
    assert_eq!(read_remaining(&mut node).await, (vec![], false), "the node initially sees only EOF");
    // Writing to the closed peer triggers a reset.
    let start = Instant::now();
    while node.write_all(b"a").await.is_ok() {
        assert!(start.elapsed() < TIMEOUT);
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert!(start.elapsed() >= Duration::from_millis(100), "{:?}", start.elapsed());
}

#[tokio::test]
async fn an_unreachable_target_resets_the_connection() {
    let TestProxy { address, node, .. } = TestProxy::open(&[]).await;
    drop(node);
    let mut client = TcpStream::connect(address).await.unwrap();
    assert_eq!(read_remaining(&mut client).await, (vec![], true));
}
