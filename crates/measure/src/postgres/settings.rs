//! Combines the URL, the `PG*` variables and the files in the home directory, with libpq's precedence.
//!
//! See <https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-PARAMKEYWORDS>.

use std::path::Path;
use std::time::Duration;

use tokio_postgres::Config;
use tokio_postgres::config::ChannelBinding;

use super::patroni::Api;
use super::pgpass;
use crate::error::Error;
use crate::tls::{SYSTEM_ROOTS, SslMode, Tls};
use crate::transport::{Endpoint, connect_timeout};
use crate::url::{ConnectOptions, Url};

/// Each supported parameter and its environment variable.
const PARAMETERS: [(&str, &str); 19] = [
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("sslmode", "PGSSLMODE"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslsni", "PGSSLSNI"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("connect_timeout", "PGCONNECT_TIMEOUT"),
    ("application_name", "PGAPPNAME"),
    ("options", "PGOPTIONS"),
    ("gssencmode", "PGGSSENCMODE"),
    // This has no effect, because labctl always looks for the primary.
    ("target_session_attrs", "PGTARGETSESSIONATTRS"),
];

/// Parameters that affect neither the security of the connection nor the measurement.
const IGNORED: [&str; 12] = [
    "client_encoding",
    "fallback_application_name",
    "gssdelegation",
    "gsslib",
    "keepalives",
    "keepalives_count",
    "keepalives_idle",
    "keepalives_interval",
    "krbsrvname",
    "load_balance_hosts",
    "sslcompression",
    "tcp_user_timeout",
];

/// Parameters that can demand a check which labctl does not implement. Ignoring them would weaken the connection.
const UNSUPPORTED: [(&str, &str); 6] = [
    ("service", "PGSERVICE"),
    ("sslcrl", "PGSSLCRL"),
    ("sslcrldir", "PGSSLCRLDIR"),
    ("sslcertmode", "PGSSLCERTMODE"),
    ("requirepeer", "PGREQUIREPEER"),
    ("require_auth", "PGREQUIREAUTH"),
];

/// The files in the home directory that provide defaults if they exist.
const HOME_FILES: [(&str, &str); 5] = [
    ("passfile", ".pgpass"),
    ("sslrootcert", ".postgresql/root.crt"),
    ("sslcert", ".postgresql/postgresql.crt"),
    ("sslkey", ".postgresql/postgresql.key"),
    ("sslcrl", ".postgresql/root.crl"),
];

/// The default socket directories of Linux distributions and of upstream builds.
const SOCKET_DIRECTORIES: [&str; 2] = ["/var/run/postgresql", "/tmp"];

/// The servers to try, in order.
pub(crate) struct Hosts(pub(super) Vec<Settings>);

impl Hosts {
    pub(crate) fn new(mut url: Url, options: &ConnectOptions) -> Result<Self, Error> {
        if options.manual_restart || options.min_replicas.is_some() {
            return Err(Error::invalid("--manual-restart and --min-replicas-to-write apply only to Redis and Valkey"));
        }
        translate_aliases(&mut url)?;
        add_defaults(&mut url, options);
        let hosts = url.per_host()?.into_iter().map(|url| Settings::new(url, options));
        hosts.collect::<Result<_, _>>().map(Self)
    }
}

#[derive(Clone)]
pub(super) struct Settings {
    pub(super) endpoint: Endpoint,
    pub(super) login: Config,
    pub(super) mode: SslMode,
    /// `None` with `sslmode=disable`, and for a Unix socket, on which PostgreSQL does not offer TLS.
    pub(super) tls: Option<Tls>,
    pub(super) timeout: Duration,
    /// Why the password file was not used. This matters only if the server asks for a password.
    pub(super) passfile_problem: Option<String>,
    pub(super) patroni: Api,
}

impl Settings {
    fn new(mut url: Url, options: &ConnectOptions) -> Result<Self, Error> {
        remove_unused(&mut url);
        check_supported(&url, options)?;
        let port = url.port(5432)?;
        let socket = |directory: &str| Path::new(directory).join(format!(".s.PGSQL.{port}"));
        let host = url.get("host").or(url.get("hostaddr")).unwrap_or_else(|| {
            SOCKET_DIRECTORIES.into_iter().find(|directory| socket(directory).exists()).unwrap_or(SOCKET_DIRECTORIES[0])
        });
        let endpoint = match url.get("hostaddr").unwrap_or(host) {
            directory if directory.starts_with('/') => Endpoint::Unix(socket(directory)),
            address => Endpoint::Tcp(address.to_owned(), port),
        };

        let mode = ssl_mode(&url, options)?;
        let uses_tls = mode != SslMode::Disable && matches!(endpoint, Endpoint::Tcp(..));
        let tls = uses_tls.then(|| Tls::new(host, mode, &url, options)).transpose()?;

        let mut login = login(&url)?;
        let password = password(&url, host, port);
        if let Ok(Some(password)) = &password {
            login.password(password);
        }
        let patroni = match &options.patroni {
            Some(address) => Api::parse(address, options)?,
            None => Api::beside(&endpoint),
        };
        let timeout = connect_timeout(&url)?;
        Ok(Self { endpoint, login, mode, tls, timeout, passfile_problem: password.err(), patroni })
    }
}

/// libpq reads JDBC's `ssl=true` and its own former `requiressl=1` as `sslmode=require`.
fn translate_aliases(url: &mut Url) -> Result<(), Error> {
    for (name, accepted) in [("ssl", "true"), ("requiressl", "1")] {
        match url.remove(name) {
            Some(value) if value != accepted => {
                return Err(Error::Invalid(format!("{name} must be {accepted}; use sslmode for other modes")));
            }
            Some(_) if matches!(url.get("sslmode"), Some("disable" | "allow" | "prefer")) => {
                return Err(Error::Invalid(format!("{name}={accepted} contradicts sslmode; give only sslmode")));
            }
            value => url.set_default("sslmode", value.map(|_| "require")),
        }
    }
    Ok(())
}

fn remove_unused(url: &mut Url) {
    let mut unused = IGNORED.to_vec();
    let address = url.get("hostaddr").or(url.get("host"));
    if url.get("sslmode") == Some("disable") || address.is_none_or(|address| address.starts_with('/')) {
        unused.extend(["sslcrl", "sslcrldir"]);
    }
    // Like libpq, continue without a missing client certificate. The server decides whether it needs one.
    if url.get("sslcert").is_some_and(|file| !Path::new(file).exists()) {
        unused.push("sslcert");
    }
    for name in unused {
        url.remove(name);
    }
}

fn add_defaults(url: &mut Url, options: &ConnectOptions) {
    for (name, variable) in PARAMETERS.into_iter().chain(UNSUPPORTED) {
        url.set_default(name, options.variable(variable));
    }
    for (name, file) in HOME_FILES {
        let path = options.variable("HOME").map(|home| format!("{home}/{file}"));
        url.set_default(name, path.filter(|path| Path::new(path).exists()));
    }
    if url.get("user").is_none() {
        url.set_default("user", whoami::username().ok());
    }
    url.set_default("dbname", url.get("user").map(str::to_owned));
}

fn check_supported(url: &Url, options: &ConnectOptions) -> Result<(), Error> {
    if let Some((name, variable)) = UNSUPPORTED.into_iter().find(|(name, _)| url.get(name).is_some()) {
        let file = HOME_FILES.into_iter().find(|(parameter, _)| *parameter == name);
        let file = file.map(|(_, file)| format!(", ~/{file}")).unwrap_or_default();
        return Err(Error::Invalid(format!(
            "labctl does not support {name} ({variable}{file}); unset it to connect without it"
        )));
    }
    if !matches!(url.get("gssencmode"), None | Some("disable" | "prefer")) {
        return Err(Error::invalid("labctl does not support GSSAPI encryption; use sslmode instead of gssencmode"));
    }
    if options.wait.is_some() {
        return Err(Error::invalid(
            "--wait applies only to Redis and Valkey; for PostgreSQL, labctl reads the quorum from the server",
        ));
    }
    url.check_parameters(&PARAMETERS.map(|(name, _)| name))
}

fn ssl_mode(url: &Url, options: &ConnectOptions) -> Result<SslMode, Error> {
    let must_verify = options.ca_file.is_some() || url.get("sslrootcert") == Some(SYSTEM_ROOTS);
    let default = match options.variable("PGREQUIRESSL") {
        _ if must_verify => SslMode::VerifyFull,
        Some("1") => SslMode::Require,
        _ => SslMode::Prefer,
    };
    let mode = SslMode::from_url(url, default)?;
    if must_verify && mode < SslMode::Require {
        return Err(Error::invalid(
            "this sslmode can bypass the CA certificates that you gave; use sslmode=verify-full",
        ));
    }
    Ok(mode)
}

fn login(url: &Url) -> Result<Config, Error> {
    let mut config = Config::new();
    config.user(url.get("user").ok_or_else(|| Error::invalid("no user is given; add one to the URL, or set PGUSER"))?);
    config.dbname(url.get("dbname").unwrap_or_default());
    config.application_name(url.get("application_name").unwrap_or("labctl measure"));
    if let Some(options) = url.get("options") {
        config.options(options);
    }
    config.channel_binding(match url.get("channel_binding") {
        Some("disable") => ChannelBinding::Disable,
        Some("prefer") | None => ChannelBinding::Prefer,
        Some("require") => ChannelBinding::Require,
        Some(_) => return Err(Error::invalid("channel_binding must be disable, prefer or require")),
    });
    Ok(config)
}

fn password(url: &Url, host: &str, port: u16) -> Result<Option<String>, String> {
    let (None, Some(file)) = (url.get("password"), url.get("passfile")) else {
        return Ok(url.get("password").map(str::to_owned));
    };
    let host = if SOCKET_DIRECTORIES.contains(&host) { "localhost" } else { host };
    let [database, user] = ["dbname", "user"].map(|name| url.get(name).unwrap_or_default());
    pgpass::look_up(file, [host, &port.to_string(), database, user])
}
