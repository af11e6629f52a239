//! Splits a database URL into its parts.
//!
//! libpq accepts URLs that the WHATWG standard rejects, such as `postgres://user@/db`, so a general parser does not fit.
//! An unescaped character can move part of a password into any other part, so errors never quote the URL, and the types
//! here do not implement `Debug`.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

use crate::conninfo;
use crate::error::Error;
use labctl_core::collections::CollectBTree as _;

pub(crate) const EXPECTED: &str =
    "expected the primary's URL, such as postgres://user@host/database, redis://host or rediss://host (TLS)";
const ESCAPING: &str = "in a user name or password, write @ / ? & % as %40 %2F %3F %26 %25";

/// The settings that supplement a URL.
#[derive(Clone, Default)]
pub struct ConnectOptions {
    /// The process environment, for `PGPASSWORD`, `REDISCLI_AUTH` and similar variables.
    pub environment: BTreeMap<String, String>,
    /// A PEM file of trusted certificates. It also makes `verify-full` the default mode.
    pub ca_file: Option<String>,
    /// The number of replicas for which a Redis application waits, which the server cannot report.
    pub wait: Option<u32>,
    /// The URL of Patroni's REST API.
    pub patroni: Option<String>,
    /// Whether a failed Redis primary is never restarted automatically.
    pub manual_restart: bool,
    /// Redis's `min-replicas-to-write`, in case it cannot be read.
    pub min_replicas: Option<u32>,
}

impl ConnectOptions {
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.environment.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }
}

/// A URL as named parameters, including `user`, `password`, `host`, `port` and `dbname`. Empty values are omitted.
#[derive(Clone)]
pub(crate) struct Url {
    pub(crate) scheme: String,
    /// Whether the credentials contain a colon. Without one, redis-cli reads them as a password.
    pub(crate) has_password_separator: bool,
    parameters: BTreeMap<String, String>,
    /// The parameters that a message may name. One that follows a password may be an unescaped part of it.
    printable: Vec<String>,
}

impl Url {
    pub(crate) fn parse(text: &str, options: &ConnectOptions) -> Result<Self, Error> {
        let mut url =
            if conninfo::is_connection_string(text) { Self::parse_keywords(text) } else { Self::parse_url(text) }?;
        url.parameters.extend(options.ca_file.clone().map(|file| ("sslrootcert".to_owned(), file)));
        Ok(url)
    }

    fn parse_keywords(text: &str) -> Result<Self, Error> {
        let pairs = conninfo::parse(text)
            .filter(|pairs| !pairs.iter().any(|(name, value)| has_misplaced_password(name, value)));
        let pairs = pairs.ok_or_else(|| {
            Error::invalid(
                "the connection string is malformed; write host=db1 dbname=app, and quote a value with spaces as 'a b'",
            )
        })?;
        Ok(Self {
            scheme: "postgres".to_owned(),
            has_password_separator: false,
            printable: printable(pairs.iter().map(|(name, _)| name.as_str())),
            parameters: pairs.into_iter().filter(|(_, value)| !value.is_empty()).collect_btree(),
        })
    }

    fn parse_url(text: &str) -> Result<Self, Error> {
        let (scheme, rest) = text.trim().split_once("://").ok_or_else(|| Error::invalid(EXPECTED))?;
        let (authority, rest) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (credentials, address) = authority.rsplit_once('@').unwrap_or(("", authority));
        if rest.contains('@') || path.contains(['&', '=']) || address.contains(['&', '=']) {
            return Err(malformed());
        }
        let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
        let (hosts, ports) = split_addresses(address)?;
        let mut pairs = vec![
            ("user", user),
            ("password", password),
            ("host", &hosts),
            ("port", &ports),
            ("dbname", path.strip_prefix('/').unwrap_or(path)),
        ];
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            pairs.push(pair.split_once('=').ok_or_else(malformed)?);
        }

        let mut parameters = BTreeMap::new();
        for (name, value) in pairs.into_iter().filter(|(_, value)| !value.is_empty()) {
            let value = percent_decode_str(value).decode_utf8().map_err(|_| malformed())?;
            if has_misplaced_password(name, &value) {
                return Err(malformed());
            }
            parameters.insert(name.to_owned(), value.into_owned());
        }
        Ok(Self {
            scheme: scheme.to_ascii_lowercase(),
            has_password_separator: credentials.contains(':'),
            parameters,
            printable: printable(query.split('&').filter_map(|pair| Some(pair.split_once('=')?.0))),
        })
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<String> {
        self.parameters.remove(name)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(String::as_str)
    }

    /// Sets a parameter unless it already has a value.
    pub(crate) fn set_default(&mut self, name: &str, value: Option<impl Into<String>>) {
        if let Some(value) = value {
            self.parameters.entry(name.to_owned()).or_insert(value.into());
        }
    }

    /// Rejects unknown parameters, because ignoring a misspelled `sslmode` would weaken the connection.
    pub(crate) fn check_parameters(&self, accepted: &[&str]) -> Result<(), Error> {
        let unknown: Vec<&String> = self.parameters.keys().filter(|name| !accepted.contains(&name.as_str())).collect();
        let parameter = match self.printable.iter().find(|name| unknown.contains(name)) {
            _ if unknown.is_empty() => return Ok(()),
            Some(name) => format!("unsupported parameter {name}"),
            None => "unsupported parameter, which is not shown because it may be part of the password".to_owned(),
        };
        Err(Error::Invalid(format!("{parameter}; labctl accepts {}", accepted.join(", "))))
    }

    /// One URL for each entry in libpq's lists of hosts. A single port applies to all of them.
    pub(crate) fn per_host(&self) -> Result<Vec<Self>, Error> {
        let hosts = self.get("hostaddr").or(self.get("host")).unwrap_or_default().split(',').count();
        let mut urls = vec![self.clone(); hosts];
        for name in ["host", "hostaddr", "port"] {
            let Some(list) = self.get(name) else { continue };
            let values: Vec<&str> = list.split(',').collect();
            if values.len() != hosts && (name != "port" || values.len() > 1) {
                return Err(Error::Invalid(format!("{name} must have one value for each host; {ESCAPING}")));
            }
            for (url, value) in urls.iter_mut().zip(values.iter().cycle()) {
                url.remove(name);
                if !value.is_empty() {
                    url.set_default(name, Some(*value));
                }
            }
        }
        Ok(urls)
    }

    pub(crate) fn port(&self, default: u16) -> Result<u16, Error> {
        if ["host", "hostaddr", "port"].iter().filter_map(|name| self.get(name)).any(|value| value.contains(',')) {
            return Err(Error::invalid("several hosts are given; give only the primary's host"));
        }
        let port = self.get("port").map_or(Some(default), |port| port.parse().ok().filter(|port| *port > 0));
        port.ok_or_else(|| Error::Invalid(format!("the port must be a number from 1 to 65535; {ESCAPING}")))
    }
}

/// Turns `a:1,b:2` into the lists `a,b` and `1,2`.
fn split_addresses(addresses: &str) -> Result<(String, String), Error> {
    let mut hosts = Vec::new();
    let mut ports = Vec::new();
    for address in addresses.split(',') {
        let (host, port) = match address.rsplit_once(':') {
            Some(parts) if !address.ends_with(']') => parts,
            _ => (address, ""),
        };
        // Without its `@`, the credentials would be read as part of the host.
        if host.contains(':') && !host.starts_with('[') {
            return Err(malformed());
        }
        hosts.push(host.trim_matches(['[', ']']));
        ports.push(port);
    }
    Ok((hosts.join(","), ports.join(",")))
}

fn malformed() -> Error {
    Error::Invalid(format!("the URL is malformed; {ESCAPING}"))
}

fn printable<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    names.take_while(|name| *name != "password" && conninfo::is_keyword(name)).map(str::to_owned).collect()
}

/// Whether a mistyped or escaped separator has left a password in a value that messages may show.
fn has_misplaced_password(name: &str, value: &str) -> bool {
    match name {
        "password" => false,
        "host" if value.contains('@') && !value.starts_with('/') => true,
        _ => value.contains("password="),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arbitrary_unicode_never_panics() {
        let urls = [
            "postgres://u:p%41@[::1]:1,b/d?sslmode=disable&a=b",
            "host=a password='b\\' c' port = 1",
            "redis://:p@a:1/0",
        ];
        labctl_test_support::unicode::for_each_variant(&urls, |url| Url::parse(url, &ConnectOptions::default()));
    }
}
