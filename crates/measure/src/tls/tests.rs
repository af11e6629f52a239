//! Damaged certificates. `tests/servers/tls.rs` compares the verdicts on intact ones with those of psql.

use std::time::Duration;

use labctl_core::model::named_stream;
use rand::RngExt as _;
use tokio_rustls::rustls::client::danger::ServerCertVerifier as _;
use tokio_rustls::rustls::crypto::ring;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, UnixTime};

use super::certificate::Certificate;
use super::verifier::Verifier;

const CA: &[u8] = include_bytes!("../../tests/certificates/ca.pem");
/// The CA issued both for the host db1.
const SERVERS: [&[u8]; 2] = [
    include_bytes!("../../tests/certificates/version-1.pem"),
    include_bytes!("../../tests/certificates/version-3.pem"),
];
/// A time in 2030, at which all three are valid.
const NOW: Duration = Duration::from_secs(1_900_000_000);

fn der(pem: &[u8]) -> Vec<u8> {
    CertificateDer::from_pem_slice(pem).unwrap().to_vec()
}

fn is_accepted(server: &[u8], ca: &[u8]) -> bool {
    #[allow(deprecated, reason = "the provider that labctl uses")]
    let algorithms = ring::default_provider().signature_verification_algorithms;
    let verifier = Verifier { trusted: Some(vec![ca.to_vec().into()]), checks_name: true, algorithms };
    let host = "db1".try_into().unwrap();
    verifier.verify_server_cert(&server.into(), &[], &host, &[], UnixTime::since_unix_epoch(NOW)).is_ok()
}

/// Everything that the verifier and the channel binding read, whether or not the signature is valid.
fn fields(certificate: &Certificate<'_>) -> impl PartialEq + use<> {
    let now = UnixTime::since_unix_epoch(NOW);
    let names = (certificate.common_name().map(<[u8]>::to_vec), certificate.alternative_names());
    (names, certificate.is_ca(), certificate.path_length(), certificate.is_valid_at(now), certificate.channel_binding())
}

#[test]
fn a_path_length_may_exceed_one_byte() {
    let root = der(include_bytes!("../../tests/certificates/long-path.pem"));
    let root = Certificate::parse(&root).unwrap();
    assert_eq!((root.is_ca(), root.path_length()), (true, Some(1000)));
}

#[test]
fn a_truncated_certificate_is_refused() {
    for whole in [CA, SERVERS[0], SERVERS[1]].map(der) {
        assert!(Certificate::parse(&whole).is_some());
        for length in 0..whole.len() {
            assert!(Certificate::parse(&whole[..length]).is_none(), "{length}");
        }
    }
}

#[test]
fn an_altered_certificate_is_refused_unless_the_signed_part_is_intact() {
    let ca = der(CA);
    let mut rng = named_stream(1, "test: certificates");
    for whole in [CA, SERVERS[0], SERVERS[1]].map(der) {
        let original = Certificate::parse(&whole).unwrap();
        assert_eq!(is_accepted(&whole, &ca), whole != ca);
        for _ in 0..500 {
            let mut altered = whole.clone();
            let index = rng.random_range(0..altered.len());
            match rng.random_range(0..4) {
                0 => drop(altered.remove(index)),
                1 => altered.insert(index, rng.random()),
                _ => altered[index] ^= rng.random_range(1..=u8::MAX),
            }
            let parsed = Certificate::parse(&altered);
            // The channel binding is a hash of all bytes.
            assert!(parsed.iter().all(|parsed| fields(parsed) != fields(&original)), "byte {index}");
            let is_intact = parsed.is_some_and(|parsed| parsed.signed_data == original.signed_data);
            assert!(is_intact || !is_accepted(&altered, &ca), "byte {index}");
        }
    }
}
