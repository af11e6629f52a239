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

/// Creates `NAME.crt` with the extensions, which are separated by spaces. `issuer` may be the certificate itself.
fn certify(site: &Site, name: &str, common_name: &str, issuer: &str, extensions: &str, options: &str) {
    site.write("test.ext", &extensions.replace(' ', "\n"));
    let curve = if name == "p521" { "P-521" } else { "P-256" };
    let signer = match issuer == name {
        true => format!("-signkey {name}.key"),
        false => format!("-CA {issuer}.crt -CAkey {issuer}.key -CAcreateserial"),
    };
    let extensions = if extensions.is_empty() { "" } else { "-extfile test.ext" };
    for arguments in [
        format!(
            "req -newkey ec -pkeyopt ec_paramgen_curve:{curve} -nodes -subj /CN={common_name} -keyout {name}.key -out test.csr"
        ),
        format!("x509 -req -in test.csr {signer} {extensions} {options} -out {name}.crt"),
    ] {
        let output = site.command("openssl", &arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

#[test]
#[ignore = "needs redis"]
fn issuers_and_names_follow_libpq_and_each_refusal_has_its_reason() {
    const CA: &str = "basicConstraints=critical,CA:TRUE";
    const NAME: &str = "subjectAltName=DNS:localhost";
    let site = Site::default();
    certify(&site, "peer", "peer", "peer", "basicConstraints=critical,CA:FALSE", "");
    certify(&site, "no-signing", "no-signing", "no-signing", &format!("{CA} keyUsage=digitalSignature"), "");
    certify(&site, "limited", "limited", "limited", &format!("{CA},pathlen:0"), "");
    certify(&site, "too-deep", "too-deep", "limited", CA, "");
    certify(&site, "middle", "middle", "ca", CA, "");
    certify(&site, "fenced", "fenced", "fenced", &format!("{CA} nameConstraints=permitted;DNS:example.org"), "");
    site.write("bundle.crt", &(site.read("limited.crt") + &site.read("too-deep.crt")));
    let server = Redis::start(&site, "");

    for (name, common_name, issuer, extensions, root, host, expected) in [
        ("leaf", "db", "peer", NAME, "peer", "localhost", "issuer is not a CA"),
        ("leaf", "localhost", "peer", "", "peer", "localhost", "issuer is not a CA"),
        ("leaf", "db", "no-signing", NAME, "no-signing", "localhost", "issuer is not a CA"),
        ("leaf", "db", "limited", NAME, "limited", "localhost", ACCEPTED),
        ("leaf", "db", "middle", NAME, "ca", "localhost", ACCEPTED),
        ("leaf", "db", "too-deep", NAME, "limited", "localhost", "path length"),
        ("leaf", "db", "too-deep", NAME, "bundle", "localhost", "path length"),
        ("leaf", "db", "fenced", NAME, "fenced", "localhost", "name constraints"),
        ("leaf", "localhost", "fenced", "subjectAltName=IP:192.0.2.1", "fenced", "localhost", "does not match"),
        ("leaf", "localhost", "ca", "subjectAltName=IP:192.0.2.1", "ca", "localhost", ACCEPTED),
        ("leaf", "localhost", "ca", "subjectAltName=DNS:db", "ca", "localhost", "does not match"),
        ("leaf", "127.0.0.1", "ca", NAME, "ca", "127.0.0.1", ACCEPTED),
        ("leaf", "127.0.0.1", "ca", "subjectAltName=IP:192.0.2.1", "ca", "127.0.0.1", "does not match"),
        ("leaf", "db", "ca", "subjectAltName=DNS:127.0.0.1", "ca", "127.0.0.1", ACCEPTED),
        ("leaf", "db", "ca", "subjectAltName=IP:127.0.0.1", "ca", "127.0.0.1", ACCEPTED),
        ("leaf", "localhost", "ca", CA, "ca", "localhost", "is marked as a CA"),
        ("leaf", "localhost", "ca", "extendedKeyUsage=clientAuth", "ca", "localhost", "serverAuth"),
        ("leaf", "localhost", "ca", "certificatePolicies=critical,1.2.3", "ca", "localhost", "critical extension"),
        ("sha512", "db", "ca", NAME, "ca", "localhost", "signature that labctl cannot check"),
        ("p521", "db", "ca", NAME, "ca", "localhost", "not P-521"),
    ] {
        certify(&site, name, common_name, issuer, extensions, if name == "sha512" { "-sha512" } else { "" });
        site.write("chain.crt", &(site.read(&format!("{name}.crt")) + &site.read(&format!("{issuer}.crt"))));
        // Redis reloads the files only if a name changes.
        server.cli("CONFIG SET tls-cert-file server.crt tls-key-file server.key");
        assert_eq!(server.cli(&format!("CONFIG SET tls-cert-file chain.crt tls-key-file {name}.key")), "OK");
        assert_refused(
            &server.tls_url().replace("ca.crt", &format!("{root}.crt")).replace("localhost", host),
            expected,
        );
    }
}
