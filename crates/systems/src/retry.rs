//! Retries for setup and inspection requests. Workload operations are never retried.

use std::time::{Duration, Instant};

use super::session::SessionError;

const INTERVAL: Duration = Duration::from_millis(100);

/// Repeats `attempt` until it succeeds, fails permanently or `timeout` expires, and returns its last result.
pub(super) async fn retry<T, F>(timeout: Duration, attempt: impl Fn() -> F) -> Result<T, SessionError>
where
    F: Future<Output = Result<T, SessionError>>,
{
    let deadline = Instant::now() + timeout;
    loop {
        match attempt().await {
            Err(error) if !error.is_lasting && Instant::now() < deadline => {}
            result => return result,
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
