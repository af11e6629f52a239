use std::net::TcpListener;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::*;

fn options(variables: &[(&str, &str)]) -> ConnectOptions {
    let environment = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    ConnectOptions { environment, ..ConnectOptions::default() }
}

#[test]
fn the_url_takes_precedence_over_the_environment() {
    let options = options(&[("PGHOST", "db9"), ("PGPORT", "6432"), ("PGUSER", "ann")]);
    for (url, address) in [
        ("postgres://", "db9:6432"),
        ("postgresql://ann:p@ss@db1:5/app", "db1:5"),
        ("postgres://[::1]", "[::1]:6432"),
        ("postgres://ann@/app?host=/run/pg", "/run/pg/.s.PGSQL.6432"),
        ("postgres://%2Frun%2Fpg:7", "/run/pg/.s.PGSQL.7"),
        ("postgres://db1?hostaddr=192.0.2.1", "192.0.2.1:6432"),
        ("host=db1 port = 5 password='a://b c'", "db1:5"),
        ("postgres://db1?keepalives=1&client_encoding=utf8&ssl=true", "db1:6432"),
        ("postgres://db1?sslmode=disable&sslcrl=revoked.pem", "db1:6432"),
        ("postgres://db1:1,[::1],db3:3/app?target_session_attrs=read-write", "db1:1,[::1]:5432,db3:3"),
        ("host=db1,db2", "db1:6432,db2:6432"),
        ("valkey://cache1/2", "cache1:6379"),
        ("redis+unix:///run/r.sock?db=1", "/run/r.sock"),
    ] {
        assert_eq!(database(url, &options).unwrap().address(), address);
    }
}

#[test]
fn settings_that_cannot_be_honored_are_refused() {
    for (url, cause) in [
        ("mysql://db1", "expected the primary's URL"),
        ("redis://cache1,cache2", "only the primary"),
        ("host=db1,db2 port=1,2,3", "one value for each host"),
        ("postgres://db1:0", "port"),
        ("redis://secret%40cache1", "malformed"),
        ("redis://ann:secret:6379", "malformed"),
        ("postgres://db1?sslrootcert=ca.pem?password=secret", "malformed"),
        ("postgres://db1?ssl_mode=require", "unsupported parameter ssl_mode"),
        ("postgres://db1?ssl=true&sslmode=disable", "contradicts"),
        ("host=db1 app", "malformed"),
        ("postgres://db1?sslmode=verify", "sslmode must be"),
        ("postgres://db1?sslmode=verify-ca", "needs a CA file"),
        ("postgres://db1?sslmode=require&sslrootcert=/missing", "cannot read /missing"),
        ("postgres://db1?sslmode=require&sslrootcert=/dev/null", "expected PEM"),
        ("postgres://db1?sslmode=require&sslrootcert=system", "verify-full"),
        ("postgres://db1?sslcrl=revoked.pem", "does not support sslcrl"),
        ("postgres://db1?gssencmode=require", "GSSAPI"),
        ("redis://cache1?sslmode=require", "rediss://"),
        ("rediss://cache1?sslmode=prefer", "must be require"),
    ] {
        let message = database(url, &options(&[])).err().unwrap().to_string();
        assert!(message.contains(cause), "{url}: {message}");
    }
}

#[test]
fn no_unescaped_character_exposes_part_of_a_password() {
    let schedule = Schedule::new(Duration::from_secs(1), 1).unwrap();
    let punctuation = || "@/?&=:#%[], ".chars();
    for template in [
        "postgres://ann:PW@db1/app",
        "postgres://db1?password=PW",
        "redis://PW@db1",
        "redis://:PW@db1",
        "host=db1 password=PW",
        "PW",
    ] {
        for (first, second) in punctuation().flat_map(|first| punctuation().map(move |second| (first, second))) {
            let url = template.replace("PW", &format!("4711{first}4711{second}4711"));
            let output = database(&url, &options(&[])).map(|database| schedule.describe(&*database));
            let output = output.unwrap_or_else(|error| error.to_string());
            let mut words = output.split(' ').filter(|word| !word.starts_with("labctl:measure:"));
            assert!(words.all(|word| !word.contains("4711")), "{url}: {output}");
        }
    }
}

#[test]
fn a_dry_run_lists_the_requests_to_patroni() {
    for (address, expected) in [
        (None, "GET http://db2:8008/config (only if Patroni is detected)"),
        (Some("db3"), "GET http://db3:8008/config"),
        (Some("http://[::1]:9/pg/patroni"), "GET http://[::1]:9/pg/config"),
        (Some("https://db3:9/?sslmode=require"), "GET https://db3:9/config"),
        (Some("http://ann:horse@db3"), "--patroni: remove the credentials"),
        (Some("ftp://db3"), "--patroni: expected the address"),
    ] {
        let declared = ConnectOptions { patroni: address.map(str::to_owned), ..options(&[]) };
        let last = match database("postgres://db1,db2", &declared) {
            Ok(database) => database.statements()[0].last().unwrap().clone(),
            Err(error) => error.to_string(),
        };
        assert!(last.starts_with(expected) && !last.contains("horse"), "{last}");
    }
}

#[test]
fn a_server_that_never_responds_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    for scheme in ["postgres", "redis"] {
        let url = format!("{scheme}://ann:x@{}?connect_timeout=1", listener.local_addr().unwrap());
        let error = Sampler::open(&*database(&url, &options(&[])).unwrap(), CancellationToken::new()).err().unwrap();
        assert!(error.to_string().contains("did not respond within 1 s; check the server, the firewall"), "{error}");
    }
}

#[test]
fn an_unknown_parameter_is_named_unless_it_may_be_part_of_a_password() {
    for (url, is_named) in [
        ("postgres://ann:pw@db1?horse=1", true),
        ("host=db1 horse=1 password=pw", true),
        ("postgres://db1?password=correct&horse=1", false),
        ("host=db1 password=correct horse=1", false),
    ] {
        let message = database(url, &options(&[])).err().unwrap().to_string();
        assert_eq!(message.contains("horse"), is_named, "{url}: {message}");
    }
}
