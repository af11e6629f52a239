//! Sockets, and a runtime that gives every request a timeout.

use std::fmt;
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use crate::error::Error;
use crate::url::Url;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection, whether encrypted or not.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Unpin + Send {
    /// The hash of the server's certificate, for SCRAM channel binding.
    fn certificate_hash(&self) -> Option<Vec<u8>> {
        None
    }
}

impl Duplex for TcpStream {}

impl Duplex for UnixStream {}

pub(crate) type Stream = Box<dyn Duplex>;

#[derive(Debug, Clone)]
pub(crate) enum Endpoint {
    Tcp(String, u16),
    Unix(PathBuf),
}

impl Endpoint {
    pub(crate) async fn connect(&self) -> Result<Stream, Error> {
        self.open().await.map_err(|error| {
            Error::Unavailable(format!("cannot connect: {error}; check the address and that the server is running"))
        })
    }

    pub(crate) async fn open(&self) -> io::Result<Stream> {
        match self {
            Self::Unix(path) => Ok(Box::new(UnixStream::connect(path).await?)),
            Self::Tcp(host, port) => {
                let stream = TcpStream::connect((host.as_str(), *port)).await?;
                stream.set_nodelay(true)?;
                Ok(Box::new(stream))
            }
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(host, port) if host.contains(':') => write!(formatter, "[{host}]:{port}"),
            Self::Tcp(host, port) => write!(formatter, "{host}:{port}"),
            Self::Unix(path) => write!(formatter, "{}", path.display()),
        }
    }
}

/// The `connect_timeout` parameter. libpq reads 0 as no timeout; here it selects the default.
pub(crate) fn connect_timeout(url: &Url) -> Result<Duration, Error> {
    match url.get("connect_timeout").map(str::parse::<u16>) {
        None | Some(Ok(0)) => Ok(REQUEST_TIMEOUT),
        Some(Ok(seconds)) => Ok(Duration::from_secs(seconds.into())),
        Some(Err(_)) => Err(Error::invalid("connect_timeout must be a number of seconds from 0 to 65535")),
    }
}

/// Runs requests on the calling thread, so that no hand-over between threads is added to the measured latency.
pub(crate) struct Driver {
    /// `None` only while the driver is being dropped.
    runtime: Option<Runtime>,
    cancel: CancellationToken,
}

impl Driver {
    pub(crate) fn new(cancel: CancellationToken) -> Result<Self, Error> {
        let runtime = Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| Error::Unavailable(format!("cannot start the runtime: {error}")))?;
        Ok(Self { runtime: Some(runtime), cancel })
    }

    pub(crate) fn run<T>(&self, request: impl Future<Output = T>) -> Result<T, Error> {
        self.run_within(REQUEST_TIMEOUT, "check the server's load, its log and the network", request)
    }

    pub(crate) fn log_in<T>(&self, timeout: Duration, login: impl Future<Output = T>) -> Result<T, Error> {
        self.run_within(timeout, "check the server, the firewall, and the URL's scheme and port", login)
    }

    fn run_within<T>(&self, timeout: Duration, next_step: &str, request: impl Future<Output = T>) -> Result<T, Error> {
        self.runtime.as_ref().ok_or(Error::Interrupted)?.block_on(async {
            tokio::select! {
                biased;
                () = self.cancel.cancelled() => Err(Error::Interrupted),
                response = request => Ok(response),
                () = tokio::time::sleep(timeout) => Err(Error::Unavailable(format!(
                    "the server did not respond within {} s; {next_step}",
                    timeout.as_secs()
                ))),
            }
        })
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Let the connection's task say goodbye, so that the server logs no error.
            runtime.block_on(tokio::task::yield_now());
            // An ordinary shutdown would wait for a DNS lookup that has timed out.
            runtime.shutdown_background();
        }
    }
}
