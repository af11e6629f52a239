//! Reads Patroni's REST API, with GET requests only.
//!
//! The configuration can contain passwords, so no error quotes a response, and only the keys that matter are kept.
//! See <https://patroni.readthedocs.io/en/latest/rest_api.html>.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;

use http_body_util::{BodyExt as _, Limited};
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use serde_json::Value;

use super::{MODE, Member, Mode, NODE_COUNT, Patroni, STRICT};
use crate::error::Error;
use crate::postgres::steps::{COMMIT, NAMES};
use crate::tls::{CLIENT_CERTIFICATE_ADVICE, TLS_PARAMETERS, Tls};
use crate::transport::Endpoint;
use crate::url::{ConnectOptions, Url};

const DEFAULT_PORT: u16 = 8008;
const DEFAULT_PRIORITY: i64 = 1;
const PATHS: [&str; 3] = ["patroni", "cluster", "config"];
const MAX_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct Api {
    endpoint: Endpoint,
    tls: Option<Tls>,
    /// The path below which a proxy serves the API, without a trailing slash.
    prefix: String,
    /// Whether the user gave the address, and so declared that Patroni manages the cluster.
    pub(crate) is_declared: bool,
}

impl Api {
    /// The default address on a database's host.
    pub(crate) fn beside(database: &Endpoint) -> Self {
        let host = match database {
            Endpoint::Tcp(host, _) => host,
            Endpoint::Unix(_) => "localhost",
        };
        let endpoint = Endpoint::Tcp(host.to_owned(), DEFAULT_PORT);
        Self { endpoint, tls: None, prefix: String::new(), is_declared: false }
    }

    pub(crate) fn parse(address: &str, options: &ConnectOptions) -> Result<Self, Error> {
        let address = if address.contains("://") { address.to_owned() } else { format!("http://{address}") };
        // The API and the database may have different CAs, so this URL's `sslrootcert` takes precedence over `--cacert`.
        let api = Url::parse(&address, &ConnectOptions::default()).and_then(|url| Self::from_url(url, options));
        api.map_err(|error| Error::Invalid(format!("--patroni: {error}")))
    }

    fn from_url(mut url: Url, options: &ConnectOptions) -> Result<Self, Error> {
        if url.get("user").or(url.get("password")).is_some() {
            return Err(Error::invalid("remove the credentials, which Patroni does not need for GET requests"));
        }
        let (Some(host), "http" | "https") = (url.remove("host"), url.scheme.as_str()) else {
            return Err(Error::invalid("expected the address of the REST API, such as http://db1:8008"));
        };
        if host.contains(',') {
            return Err(Error::invalid("give the address of one member"));
        }
        let port = url.port(DEFAULT_PORT)?;
        url.remove("port");
        // Patroni lists each member's address with the path /patroni.
        let path = url.remove("dbname").unwrap_or_default();
        let prefix = format!("/{path}").trim_end_matches('/').trim_end_matches("/patroni").to_owned();
        url.check_parameters(&TLS_PARAMETERS)?;
        url.set_default("sslrootcert", options.ca_file.as_deref());
        let tls = if url.scheme == "https" { Some(Tls::required(&host, &mut url, options)?) } else { None };
        Ok(Self { endpoint: Endpoint::Tcp(host, port), tls, prefix, is_declared: true })
    }

    pub(crate) fn requests(&self) -> [String; 3] {
        let condition = if self.is_declared { "" } else { " (only if Patroni is detected)" };
        PATHS.map(|path| format!("GET {self}/{path}{condition}"))
    }

    pub(crate) async fn read(&self) -> Result<Responses, Error> {
        let [status, cluster, config] = PATHS;
        Ok(Responses {
            status: self.get(status).await?,
            cluster: self.get(cluster).await?,
            config: self.get(config).await?,
        })
    }

    async fn get(&self, path: &str) -> Result<Value, Error> {
        let mut stream = self.endpoint.open().await.map_err(unavailable)?;
        if let Some(tls) = &self.tls {
            stream = tls.handshake(stream).await?;
        }
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(unavailable)?;
        tokio::spawn(connection);
        let request = Request::get(format!("{}/{path}", self.prefix)).header(HOST, self.endpoint.to_string());
        let response = sender.send_request(request.body(String::new()).map_err(unavailable)?).await;
        let next_step = match self.tls {
            Some(_) => CLIENT_CERTIFICATE_ADVICE,
            None => "check the port, and use https:// if the server requires TLS",
        };
        let response = response.map_err(|_| unavailable(format!("no HTTP response; {next_step}")))?;
        if response.status() != StatusCode::OK {
            return Err(unavailable(format!("/{path} returned {}", response.status())));
        }
        let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await.map_err(unavailable)?;
        match serde_json::from_slice(&body.to_bytes()) {
            Ok(object @ Value::Object(_)) => Ok(object),
            _ => Err(unavailable(format!("/{path} did not return a JSON object"))),
        }
    }
}

impl fmt::Display for Api {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        write!(formatter, "{scheme}://{}{}", self.endpoint, self.prefix)
    }
}

fn unavailable(cause: impl fmt::Display) -> Error {
    Error::Unavailable(cause.to_string())
}

/// What any member of the measured cluster must report.
pub(crate) struct Identity {
    pub(crate) system: u64,
    /// A restored copy keeps the system identifier, but has its own WAL position.
    pub(crate) positions: RangeInclusive<u64>,
}

pub(crate) struct Responses {
    pub(super) status: Value,
    pub(super) cluster: Value,
    pub(super) config: Value,
}

impl Responses {
    pub(crate) fn interpret(&self, identity: &Identity) -> Result<Patroni, Error> {
        let Self { status, cluster, config } = self;
        let position = status["xlog"]["location"].as_u64().or(status["xlog"]["received_location"].as_u64());
        if text(&status["database_system_identifier"]).parse() != Ok(identity.system) {
            return Err(unavailable("the response describes another cluster"));
        }
        if !position.is_some_and(|position| identity.positions.contains(&position)) {
            return Err(unavailable("that member is not streaming from this primary"));
        }
        let members = cluster["members"].as_array().map(Vec::as_slice).unwrap_or_default();
        if !members.iter().any(|member| member["role"] == "leader") {
            return Err(unavailable("that cluster has no leader, or is a standby cluster"));
        }

        let version: Vec<u32> =
            text(&status["patroni"]["version"]).split('.').map_while(|part| part.parse().ok()).collect();
        let has_quorum_mode = version >= vec![4];
        let has_sync_priority = version >= vec![4, 1];
        let mode = match &config[MODE] {
            value if has_quorum_mode && text(value).eq_ignore_ascii_case("quorum") => Mode::Quorum,
            value if is_on(value) => Mode::Synchronous,
            _ => Mode::Off,
        };
        let standbys = members.iter().filter(|member| member["role"] != "leader");
        Ok(Patroni {
            scope: text(&status["patroni"]["scope"]).replace(char::is_control, "?"),
            has_quorum_mode,
            mode,
            is_strict: is_on(&config[STRICT]),
            node_count: number(&config[NODE_COUNT], 1).max(1),
            is_paused: is_on(&config["pause"]),
            rewinds: ["use_pg_rewind", "remove_data_directory_on_diverged_timelines"]
                .iter()
                .any(|key| is_on(&config["postgresql"][key])),
            allows_no_lag: number(&config["maximum_lag_on_failover"], 1) == 0,
            reaction_s: number(&config["ttl"], 30).saturating_add(number(&config["loop_wait"], 10)),
            members: standbys.map(|json| member(json, has_sync_priority)).collect(),
            configured: configured(config),
        })
    }
}

fn member(json: &Value, has_sync_priority: bool) -> Member {
    let tags = &json["tags"];
    let sync_priority = if has_sync_priority { priority(&tags["sync_priority"]) } else { DEFAULT_PRIORITY };
    Member {
        name: text(&json["name"]),
        is_synchronous: json["role"] == "sync_standby" || json["role"] == "quorum_standby",
        nosync: has_tag(&tags["nosync"], sync_priority),
        nofailover: has_tag(&tags["nofailover"], priority(&tags["failover_priority"])),
        sync_priority,
    }
}

fn priority(tag: &Value) -> i64 {
    text(tag).parse().unwrap_or(DEFAULT_PRIORITY)
}

/// Patroni reads a tag as a Python truth value, so the text "false" is true. Without the tag, a priority of 0 sets it.
fn has_tag(tag: &Value, priority: i64) -> bool {
    match tag {
        Value::Null => priority <= 0,
        value => *value != false && *value != 0 && *value != "",
    }
}

fn configured(config: &Value) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    for (section, keys) in
        [(config, &[MODE, STRICT, NODE_COUNT][..]), (&config["postgresql"]["parameters"], &[COMMIT, NAMES])]
    {
        for key in keys {
            values.extend(section.get(key).map(|value| ((*key).to_owned(), value.to_string())));
        }
    }
    values
}

/// Patroni accepts numbers and Booleans with or without quotes.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn is_on(value: &Value) -> bool {
    ["on", "true", "yes", "1"].contains(&text(value).to_ascii_lowercase().as_str())
}

fn number(value: &Value, default: u32) -> u32 {
    text(value).trim().parse().unwrap_or(default)
}
