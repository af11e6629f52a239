//! Idle connections to the nodes of one cluster.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use super::connection::{CqlConnection, CqlError};
use super::frame::{Row, Statement};
use labctl_core::model::{Endpoints, NodeId, ignore_poison};

/// How long it may take to connect.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Connections to each node, of which each carries one request at a time.
#[derive(Debug)]
pub(super) struct Connections {
    addresses: Mutex<BTreeMap<NodeId, String>>,
    idle: Mutex<BTreeMap<NodeId, Vec<CqlConnection>>>,
}

impl Connections {
    pub(super) fn new(endpoints: &Endpoints) -> Self {
        Self { addresses: Mutex::new(endpoints.by_node()), idle: Mutex::default() }
    }

    /// The rows with which a node answers within `limit`.
    pub(super) async fn execute(
        &self,
        node: NodeId,
        statement: &Statement<'_>,
        limit: Duration,
    ) -> Result<Vec<Row>, CqlError> {
        let idle = ignore_poison(self.idle.lock()).get_mut(&node).and_then(Vec::pop);
        let mut connection = match idle {
            Some(connection) => connection,
            None => self.connect(node).await?,
        };
        let answer = connection.execute(statement, limit).await;
        match &answer {
            Err(CqlError::Broken(_)) => {
                // So are the others, if the node has died.
                ignore_poison(self.idle.lock()).remove(&node);
            }
            // The answer may still come.
            Err(error) if !error.is_server_error() => {}
            Ok(_) | Err(_) => self.keep(node, connection),
        }
        answer
    }

    /// Opens a connection to a node for the requests to come.
    pub(super) async fn open(&self, node: NodeId) -> Result<(), CqlError> {
        let connection = self.connect(node).await?;
        self.keep(node, connection);
        Ok(())
    }

    /// Finds the nodes here from now on.
    pub(super) fn redirect(&self, endpoints: &Endpoints) {
        *ignore_poison(self.addresses.lock()) = endpoints.by_node();
        ignore_poison(self.idle.lock()).clear();
    }

    fn keep(&self, node: NodeId, connection: CqlConnection) {
        ignore_poison(self.idle.lock()).entry(node).or_default().push(connection);
    }

    async fn connect(&self, node: NodeId) -> Result<CqlConnection, CqlError> {
        let address = ignore_poison(self.addresses.lock()).get(&node).cloned().unwrap_or_default();
        CqlConnection::open(&address, CONNECT_TIMEOUT).await
    }
}
