//! Tests the proxy's control commands.

use super::*;

#[tokio::test]
async fn cut_holds_data_until_the_link_reopens() {
    for variables in [vec![], vec![FROM_TARGET]] {
        let proxy = TestProxy::open(&variables).await;
        let (mut client, mut node) = proxy.connect().await;
        write_text(&mut client, "before").await;
        assert_eq!(read_text(&mut node, 6).await, "before");
        proxy.command(Order::Cut).await;
        write_text(&mut client, "from").await;
        write_text(&mut node, "to").await;
        let mut new = TcpStream::connect(proxy.address).await.unwrap();
        write_text(&mut new, "new").await;
        for stream in [&mut client, &mut node] {
            assert_silent(stream).await;
        }
        proxy.command(Order::Pass).await;
        assert_eq!(
            (read_text(&mut node, 4).await, read_text(&mut client, 2).await),
            ("from".to_owned(), "to".to_owned())
        );
        let (mut node, _) = proxy.node.accept().await.unwrap();
        assert_eq!(read_text(&mut node, 3).await, "new");
    }
}

#[tokio::test]
async fn mute_forwards_only_writes_until_the_link_reopens() {
    for variables in [vec![], vec![FROM_TARGET]] {
        let proxy = TestProxy::open(&variables).await;
        let (mut client, mut node) = proxy.connect().await;
        let (leader, follower) = if variables.is_empty() { (&mut client, &mut node) } else { (&mut node, &mut client) };
        write_text(leader, "a write").await;
        assert_eq!(read_text(follower, 7).await, "a write");
        proxy.command(Order::Mute).await;
        write_text(leader, "another").await;
        write_text(follower, "both").await;
        assert_eq!(read_text(follower, 7).await, "another");
        assert_silent(leader).await;
        proxy.command(Order::Pass).await;
        assert_eq!(read_text(leader, 4).await, "both");
    }
}

#[tokio::test]
async fn a_close_during_a_cut_arrives_when_the_link_reopens() {
    let proxy = TestProxy::open(&[FROM_TARGET]).await;
    let (mut client, mut node) = proxy.connect().await;
    proxy.command(Order::Cut).await;
    write_text(&mut client, "last words").await;
    drop(client);
    assert_silent(&mut node).await;
    proxy.command(Order::Pass).await;
    assert_eq!(read_remaining(&mut node).await.0, b"last words");
}

#[tokio::test]
async fn writes_cancelled_during_a_cut_never_arrive() {
    let proxy = TestProxy::open(&[]).await;
    let (mut client, mut node) = proxy.connect().await;
    proxy.command(Order::Cut).await;
    write_text(&mut client, "lost").await;
    drop(client);
    assert_eq!(read_remaining(&mut node).await.0, b"");
    let mut new = TcpStream::connect(proxy.address).await.unwrap();
    write_text(&mut new, "lost").await;
    drop(new);
    proxy.command(Order::Pass).await;
    let mut client = TcpStream::connect(proxy.address).await.unwrap();
    write_text(&mut client, "after").await;
    // The closed connection may have reached the node, but its data must not.
    let (mut node, _) = proxy.node.accept().await.unwrap();
    let mut first = [0; 5];
    if node.read_exact(&mut first).await.is_err() {
        let (mut node, _) = proxy.node.accept().await.unwrap();
        assert_eq!(read_text(&mut node, 5).await, "after");
    } else {
        assert_eq!(&first, b"after");
    }
}

#[tokio::test]
async fn drop_discards_queued_data_and_allows_new_connections() {
    for variables in [vec![], vec![FROM_TARGET]] {
        let proxy = TestProxy::open(&variables).await;
        proxy.command(SLOW_FOR_LONG).await;
        let (mut client, mut node) = proxy.connect().await;
        let (mut idle, mut idle_node) = proxy.connect().await;
        write_text(&mut client, "lost").await;
        write_text(&mut node, "lost").await;
        // `slow` does not affect the acknowledgement direction.
        let through =
            if variables.is_empty() { read_text(&mut client, 4).await } else { read_text(&mut node, 4).await };
        assert_eq!(through, "lost");
        proxy.command(Order::Drop).await;
        for stream in [&mut client, &mut node, &mut idle, &mut idle_node] {
            assert_eq!(read_remaining(stream).await, (vec![], true));
        }
        proxy.command(Order::Pass).await;
        let (mut client, mut node) = proxy.connect().await;
        write_text(&mut client, "new").await;
        assert_eq!(read_text(&mut node, 3).await, "new");
    }
}

#[tokio::test]
async fn drop_resets_connections_that_wait_for_a_cut_link() {
    let proxy = TestProxy::open(&[]).await;
    proxy.command(Order::Cut).await;
    let mut clients = Vec::new();
    for _ in 0..50 {
        clients.push(TcpStream::connect(proxy.address).await.unwrap());
    }
    proxy.command(Order::Drop).await;
    proxy.command(Order::Pass).await;
    for client in &mut clients {
        assert_eq!(read_remaining(client).await, (vec![], true));
    }
    let reached = tokio::time::timeout(QUIET_PERIOD, proxy.node.accept()).await;
    assert!(reached.is_err(), "{reached:?}");
}

#[tokio::test]
async fn drop_resets_connections_in_the_listen_backlog() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut proxy = Proxy::new(listener, config(&[("PROXY_TO", "127.0.0.1:1")]).unwrap());
    let mut clients = Vec::new();
    for _ in 0..3 {
        clients.push(TcpStream::connect(address).await.unwrap());
    }
    // Let the runtime notice the pending connections.
    tokio::time::sleep(QUIET_PERIOD).await;
    proxy.apply(Order::Drop).await;
    for client in &mut clients {
        assert_eq!(read_remaining(client).await, (vec![], true));
    }
}

#[tokio::test]
async fn commands_take_effect_in_order_before_they_are_confirmed() {
    let proxy = TestProxy::open(&[]).await;
    let (mut client, mut node) = proxy.connect().await;
    for _ in 0..50 {
        for command in [Order::Slow { added_ms: 1 }, Order::Epoch, Order::Cut, Order::Pass, Order::Cut] {
            proxy.command(command).await;
        }
        write_text(&mut client, "a").await;
        let received = tokio::time::timeout(Duration::from_millis(2), node.read_u8()).await;
        assert!(received.is_err(), "passed on after the cut was acknowledged: {received:?}");
        proxy.command(Order::Pass).await;
        assert_eq!(read_text(&mut node, 1).await, "a");
    }
}

#[tokio::test]
async fn an_invalid_command_is_rejected_and_has_no_effect() {
    let proxy = TestProxy::open(&[]).await;
    proxy.command(Order::Cut).await;
    for line in ["pas", "slow", "slow 3600001", "GET / HTTP/1.1\r"] {
        let mut stream = TcpStream::connect(proxy.control).await.unwrap();
        write_text(&mut stream, &format!("{line}\n")).await;
        let expected = "is not a command: expected pass, slow MILLISECONDS, cut, mute, epoch or drop";
        let response = format!("{:?} {expected}\n", line.trim_end());
        assert_eq!(read_remaining(&mut stream).await.0, response.as_bytes());
    }
    let mut client = TcpStream::connect(proxy.address).await.unwrap();
    write_text(&mut client, "pass\n").await;
    let reached = tokio::time::timeout(QUIET_PERIOD, proxy.node.accept()).await;
    assert!(reached.is_err(), "{reached:?}");
}

#[tokio::test]
async fn an_unresponsive_proxy_is_an_error() {
    let mute = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let control = mute.local_addr().unwrap();
    let send_cut = move || send(control, Order::Cut, QUIET_PERIOD);
    assert!(tokio::task::spawn_blocking(send_cut).await.unwrap().is_err());
    // An open connection keeps the kernel from assigning the port to another test's proxy.
    let _connection = mute.accept().await.unwrap();
    drop(mute);
    assert!(tokio::task::spawn_blocking(send_cut).await.unwrap().is_err());
}
