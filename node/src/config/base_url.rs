//! The address of a follower.

use std::fmt;

use axum::http::Uri;

/// A URL of the form `http://host:port`, without a path, query or user name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaseUrl(String);

impl BaseUrl {
    /// Parses a base URL, ignoring one trailing slash.
    pub fn parse(text: &str) -> Option<Self> {
        // `Uri` would silently drop a fragment.
        if text.contains(['#', '?', '@']) {
            return None;
        }
        let uri: Uri = text.parse().ok()?;
        let authority = uri.authority()?;
        let host = authority.host();
        let valid = uri.scheme_str() == Some("http")
            && matches!(uri.path(), "" | "/")
            && !host.is_empty()
            && (authority.port_u16().is_some_and(|port| port > 0) || authority.as_str() == host);
        valid.then(|| Self(format!("http://{authority}")))
    }

    /// Returns the `host:port` to connect to. The port defaults to 80.
    pub fn address(&self) -> String {
        let authority = self.host();
        let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        if has_port { authority.to_owned() } else { format!("{authority}:80") }
    }

    /// Returns the host and optional port as written in the URL.
    pub fn host(&self) -> &str {
        self.0.trim_start_matches("http://")
    }
}

impl fmt::Display for BaseUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
