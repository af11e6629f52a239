//! Certificate checks, which both stores share. They run against Redis, which can change its certificate instantly.

use labctl_test_support::servers::{Redis, Site};

use crate::assert_refused;

/// The server has no replicas, so this error shows that the handshake and login succeeded.
const ACCEPTED: &str = "no replicas";

#[test]
#[ignore = "needs redis"]
fn every_kind_of_certificate_is_checked_for_issuer_name_and_date() {
    let site = Site::default();
    site.self_sign("own", "localhost");
    site.issue("legacy", "localhost", "");
    site.issue("expired", "localhost", "-days 0");
    // These have the names of the real issuers, but other keys.
    site.self_sign("other-ca", "Test-CA");
    site.self_sign("other-own", "localhost");
    let server = Redis::start(&site, "");
    let present =
        |name| assert_eq!(server.cli(&format!("CONFIG SET tls-cert-file {name}.crt tls-key-file {name}.key")), "OK");
    let url = |ca: &str| server.tls_url().replace("ca.crt", &format!("{ca}.crt"));

    for protocol in ["TLSv1.2", "TLSv1.3"] {
        assert_eq!(server.cli(&format!("CONFIG SET tls-protocols {protocol}")), "OK");
        for (certificate, issuer) in [("server", "ca"), ("legacy", "ca"), ("own", "own")] {
            present(certificate);
            assert_refused(&url(issuer), ACCEPTED);
            assert_refused(&url(&format!("other-{issuer}")), "not trusted, because no known CA signed it");
            let by_address = url(issuer).replace("localhost", "127.0.0.1");
            assert_refused(&by_address, "does not match");
            assert_refused(&format!("{by_address}&sslmode=verify-ca"), ACCEPTED);
        }
    }
    // A certificate that is valid for zero days expires after the second in which it was issued.
    std::thread::sleep(std::time::Duration::from_secs(1));
    present("expired");
    assert_refused(&url("ca"), "has expired");
    assert_refused(&url("expired"), "has expired");
}

#[test]
#[ignore = "needs redis"]
fn a_client_certificate_is_presented() {
    let site = Site::default();
    site.issue("client", "probe", "");
    let server = Redis::start(&site, "--tls-auth-clients yes");
    assert_refused(&server.tls_url(), "client certificate");
    assert_refused(&format!("{}&sslcert={1}.crt&sslkey={1}.key", server.tls_url(), site.path("client")), ACCEPTED);
}
