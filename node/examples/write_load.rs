//! Measures the node's maximum write throughput, latency and resource use.
//!
//!     cargo run --release -p labnode --example write_load -- NODE [SECONDS [CONNECTIONS,... [W,... [N,... [BYTES,...]]]]]
//!
//! NODE is a release build of labnode. Each table row starts a new cluster on loopback without delays: a leader and N
//! followers (default 5) at quorum W, with values of BYTES bytes (default 16). The workload is a closed loop on one
//! thread, so the results are comparable to `redis-benchmark` without pipelining.

use std::env;
use std::error::Error;
use std::io::{self, BufRead, BufReader};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

type Failure = Box<dyn Error + Send + Sync>;

/// The number of keys that the writes cycle through, which bounds the size of the store.
const KEYS: usize = 1_000;

/// Clock ticks per second, the unit of CPU time in `/proc`.
const TICKS_PER_S: f64 = 100.0;

fn main() -> Result<(), Failure> {
    let mut args = env::args().skip(1);
    let program =
        args.next().ok_or("usage: write_load NODE [SECONDS [CONNECTIONS,... [W,... [N,... [BYTES,...]]]]]")?;
    let seconds = args.next().map_or(Ok(5), |text| text.parse())?;
    let mut next_list = |default: &str| list(&args.next().unwrap_or_else(|| default.to_owned()));
    let (connections, quorums, followers, sizes) =
        (next_list("10,64")?, next_list("1,3,5")?, next_list("5")?, next_list("16")?);
    println!(
        "{:>2} {:>2} {:>6} {:>11} {:>9} {:>8} {:>8} {:>8}  {:>6} {:>8} {:>6}  {:>8}",
        "N",
        "W",
        "bytes",
        "connections",
        "writes/s",
        "p50 ms",
        "p99 ms",
        "max ms",
        "leader",
        "follower",
        "client",
        "leader"
    );
    println!("{:>63}  {:>6} {:>8} {:>6}  {:>8}", "", "µs", "µs", "µs", "peak MB");
    let settings = followers.iter().flat_map(|followers| quorums.iter().map(move |quorum| (*followers, *quorum)));
    for (followers, quorum) in settings {
        for size in &sizes {
            for count in &connections {
                let cluster = Cluster::start(&program, followers, quorum)?;
                let line = measure(&cluster, *count, Duration::from_secs(seconds), *size)?;
                println!("{followers:>2} {quorum:>2} {size:>6} {count:>11} {line}");
            }
        }
    }
    Ok(())
}

fn list(text: &str) -> Result<Vec<usize>, Failure> {
    Ok(text.split(',').map(str::parse).collect::<Result<_, _>>()?)
}

/// Runs the workload and returns one table row: throughput, latency and CPU time per write.
fn measure(cluster: &Cluster, connections: usize, duration: Duration, size: usize) -> Result<String, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let leader = cluster.leader.address.clone();
    // Warm up the connections and caches before measuring.
    runtime.block_on(load(&leader, connections, Duration::from_millis(500), size))?;
    let (leader_before, follower_before, client_before) =
        (cluster.leader.cpu_s()?, cluster.followers_cpu_s()?, cpu_s("self")?);
    let start = Instant::now();
    let mut latencies_us = runtime.block_on(load(&leader, connections, duration, size))?;
    let elapsed_s = start.elapsed().as_secs_f64();
    let writes = latencies_us.len();
    let per_write_us = |before: f64, after: f64| (after - before) * 1e6 / writes as f64;
    let leader_us = per_write_us(leader_before, cluster.leader.cpu_s()?);
    let follower_us = per_write_us(follower_before, cluster.followers_cpu_s()?) / cluster.followers.len() as f64;
    let client_us = per_write_us(client_before, cpu_s("self")?);
    latencies_us.sort_unstable();
    let ms = |quantile: f64| {
        let index = (quantile * writes as f64) as usize;
        latencies_us.get(index.min(writes.saturating_sub(1))).map_or(f64::NAN, |us| f64::from(*us) / 1e3)
    };
    Ok(format!(
        "{:>9.0} {:>8.3} {:>8.3} {:>8.3}  {leader_us:>6.1} {follower_us:>8.1} {client_us:>6.1}  {:>8.1}",
        writes as f64 / elapsed_s,
        ms(0.5),
        ms(0.99),
        ms(1.0),
        cluster.leader.peak_mb()?,
    ))
}

/// Sends writes for `duration` and returns their latencies in microseconds.
async fn load(leader: &str, connections: usize, duration: Duration, size: usize) -> Result<Vec<u32>, Failure> {
    let end = Instant::now() + duration;
    let mut clients = JoinSet::new();
    for client in 0..connections {
        let stream = TcpStream::connect(leader).await?;
        stream.set_nodelay(true)?;
        clients.spawn(write_until(end, stream, client, size));
    }
    let mut latencies_us = Vec::new();
    while let Some(client) = clients.join_next().await {
        latencies_us.extend(client??);
    }
    Ok(latencies_us)
}

async fn write_until(end: Instant, mut stream: TcpStream, client: usize, size: usize) -> Result<Vec<u32>, Failure> {
    let (mut latencies_us, mut response) = (Vec::new(), Vec::with_capacity(1_024));
    let mut write = client;
    loop {
        let start = Instant::now();
        if start > end {
            return Ok(latencies_us);
        }
        let number = write.to_string();
        let body = format!("{{\"value\":\"{}{number}\"}}", "0".repeat(size.saturating_sub(number.len())));
        let key = write % KEYS;
        let request =
            format!("PUT /kv/k{key} HTTP/1.1\r\nhost: leader\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(request.as_bytes()).await?;
        response.clear();
        while !is_complete(&response)? {
            if stream.read_buf(&mut response).await? == 0 {
                return Err("the leader closed a connection".into());
            }
        }
        latencies_us.push(start.elapsed().as_micros() as u32);
        write += 7;
    }
}

/// Whether a response is complete. Only successful responses are accepted.
fn is_complete(response: &[u8]) -> Result<bool, Failure> {
    let Some(head_end) = response.windows(4).position(|bytes| bytes == b"\r\n\r\n") else {
        return Ok(false);
    };
    let head = std::str::from_utf8(&response[..head_end])?;
    if !head.starts_with("HTTP/1.1 200 ") {
        return Err(String::from_utf8_lossy(response).into());
    }
    let length = head.split("\r\n").find_map(|line| line.strip_prefix("content-length: "));
    let length: usize = length.ok_or("the response has no Content-Length header")?.parse()?;
    Ok(response.len() >= head_end + 4 + length)
}

/// A leader and its followers. Each node exits when its stdin closes.
struct Cluster {
    leader: Node,
    followers: Vec<Node>,
}

impl Cluster {
    fn start(program: &str, followers: usize, quorum: usize) -> Result<Self, Failure> {
        let follower = |_| Node::start(program, &[("ROLE", "follower")]);
        let followers = (0..followers).map(follower).collect::<Result<Vec<_>, _>>()?;
        let urls: Vec<String> = followers.iter().map(|node| format!("http://{}", node.address)).collect();
        let leader = Node::start(
            program,
            &[
                ("ROLE", "leader"),
                ("FOLLOWERS", &urls.join(",")),
                ("WRITE_QUORUM", &quorum.to_string()),
                ("MIN_DELAY_MS", "0"),
                ("MAX_DELAY_MS", "0"),
            ],
        )?;
        Ok(Self { leader, followers })
    }

    fn followers_cpu_s(&self) -> Result<f64, Failure> {
        self.followers.iter().map(Node::cpu_s).sum()
    }
}

struct Node {
    process: Child,
    address: String,
    /// Closing this pipe stops the node.
    _stdin: Option<ChildStdin>,
}

impl Node {
    fn start(program: &str, variables: &[(&str, &str)]) -> Result<Self, Failure> {
        let mut process = Command::new(program)
            .envs(variables.iter().copied())
            .envs([("LISTEN_ADDR", "127.0.0.1:0"), ("EXIT_WITH_PARENT", "1"), ("RUST_LOG", "warn")])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut line = String::new();
        BufReader::new(process.stdout.take().ok_or("no output")?).read_line(&mut line)?;
        let address =
            line.trim().strip_prefix("listening on ").ok_or("the node did not print its listen address")?.to_owned();
        Ok(Self { _stdin: process.stdin.take(), process, address })
    }

    /// The node's CPU time so far.
    fn cpu_s(&self) -> Result<f64, Failure> {
        cpu_s(&self.process.id().to_string())
    }

    /// The node's peak memory use.
    fn peak_mb(&self) -> Result<f64, Failure> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.process.id()))?;
        let peak = status.lines().find_map(|line| line.strip_circumfix("VmHWM:", "kB"));
        Ok(peak.ok_or("no VmHWM")?.trim().parse::<f64>()? / 1024.0)
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The node may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// User and system CPU time of a process (proc_pid_stat(5), fields 14 and 15).
fn cpu_s(process: &str) -> Result<f64, Failure> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    // The process name may contain spaces, and ends at the last parenthesis.
    let (_, fields) = stat.rsplit_once(") ").ok_or_else(|| io::Error::other("malformed stat"))?;
    let ticks: f64 = fields.split(' ').skip(11).take(2).filter_map(|field| field.parse::<f64>().ok()).sum();
    Ok(ticks / TICKS_PER_S)
}
