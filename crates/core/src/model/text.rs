//! String templates for addresses and directories that are not known until a cluster starts.

use super::node_id::NodeId;

/// A string with placeholders that the backend fills in when it starts a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text(Vec<Piece>);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Piece {
    Literal(String),
    Place(Place),
}

/// A placeholder, resolved from the point of view of the node being started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The node's listen address: loopback for a local process, or all interfaces in a container.
    Host,
    /// The node's listen port, or 0 if the node chooses and announces its own.
    Port,
    /// A separate port for traffic between nodes. It is allocated only if the node's arguments or files use this
    /// placeholder.
    PeerPort,
    /// The directory that contains the node's files.
    Folder,
    /// The node's durable storage directory, if its [`Lifecycle`](super::Lifecycle) has one.
    Storage,
    /// The host of another node, or of the proxy on the link to that node.
    HostOf(NodeId),
    /// The port of another node, or of the proxy on the link to that node. Traffic goes to the node's
    /// [`Place::PeerPort`] if it has one.
    PortOf(NodeId),
    /// The host of another node, bypassing proxies.
    DirectHostOf(NodeId),
    /// The port of another node, bypassing proxies.
    DirectPortOf(NodeId),
}

impl Text {
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends literal text.
    pub fn text(mut self, text: impl Into<String>) -> Self {
        self.0.push(Piece::Literal(text.into()));
        self
    }

    pub fn place(mut self, place: Place) -> Self {
        self.0.push(Piece::Place(place));
        self
    }

    /// Appends the address of another node as `HOST:PORT`.
    pub fn address_of(self, node: NodeId) -> Self {
        self.place(Place::HostOf(node)).text(":").place(Place::PortOf(node))
    }

    /// Adds the base URL of another node, `http://HOST:PORT`.
    pub fn url_of(self, node: NodeId) -> Self {
        self.text("http://").address_of(node)
    }

    /// Joins texts with a separator between them.
    pub fn joined(texts: impl IntoIterator<Item = Self>, separator: &str) -> Self {
        let mut pieces = Vec::new();
        for text in texts {
            if !pieces.is_empty() && !separator.is_empty() {
                pieces.push(Piece::Literal(separator.to_owned()));
            }
            pieces.extend(text.0);
        }
        Self(pieces)
    }

    /// Whether the template contains this placeholder.
    pub fn has(&self, place: Place) -> bool {
        self.0.contains(&Piece::Place(place))
    }

    /// Renders the template, calling `fill` for each placeholder.
    pub fn fill(&self, fill: impl Fn(Place) -> String) -> String {
        let pieces = self.0.iter().map(|piece| match piece {
            Piece::Literal(text) => text.clone(),
            Piece::Place(place) => fill(*place),
        });
        pieces.collect()
    }
}

impl<T: Into<String>> From<T> for Text {
    fn from(text: T) -> Self {
        Self::new().text(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fills_placeholders_and_preserves_literals() {
        let fill = |place| match place {
            Place::Host => "h".to_owned(),
            Place::Port => "1".to_owned(),
            Place::PeerPort => "3".to_owned(),
            Place::Folder => "/d".to_owned(),
            Place::Storage => "/s".to_owned(),
            Place::HostOf(node) | Place::DirectHostOf(node) => node.to_string(),
            Place::PortOf(_) | Place::DirectPortOf(_) => "2".to_owned(),
        };
        let own = Text::from("{a} ").place(Place::Host).text(":").place(Place::Port).text(" ").place(Place::Folder);
        assert_eq!(own.fill(fill), "{a} h:1 /d");
        let others = [NodeId::Leader, NodeId::Follower(0)].map(|node| Text::new().url_of(node));
        assert_eq!(Text::joined(others, ",").fill(fill), "http://leader:2,http://f1:2");
        assert_eq!(Text::new().fill(fill), "");
        assert!(own.has(Place::Port) && !own.has(Place::PeerPort));
    }
}
