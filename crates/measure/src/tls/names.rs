//! Matches a certificate to a host name by libpq's rules, which are more lenient than RFC 6125.
//!
//! See <https://www.postgresql.org/docs/current/libpq-ssl.html#LIBQ-SSL-CERTIFICATES>.

use std::net::IpAddr;

use tokio_rustls::rustls::pki_types::ServerName;
use x509_cert::ext::pkix::name::GeneralName;

use super::certificate::Certificate;

/// The common name counts only if no alternative name is of the host's kind, DNS or IP.
pub(super) fn matches_host(certificate: &Certificate<'_>, host: &ServerName<'_>) -> bool {
    let text = host.to_str();
    let address = text.parse().ok().map(|address| match address {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    });
    let Some(names) = certificate.alternative_names() else { return false };
    let mut uses_common_name = true;
    for name in names {
        match name {
            GeneralName::DnsName(pattern) if matches_pattern(pattern.as_bytes(), &text) => return true,
            GeneralName::IpAddress(octets) if address.as_deref() == Some(octets.as_bytes()) => return true,
            GeneralName::DnsName(_) => uses_common_name &= address.is_some(),
            GeneralName::IpAddress(_) => uses_common_name &= address.is_none(),
            _ => {}
        }
    }
    uses_common_name && certificate.common_name().is_some_and(|name| matches_pattern(name, &text))
}

/// A leading `*` stands for exactly one label of a DNS name.
fn matches_pattern(pattern: &[u8], host: &str) -> bool {
    match (pattern.strip_prefix(b"*."), host.split_once('.')) {
        (Some(domain), Some((_, parent))) => {
            host.parse::<IpAddr>().is_err() && !domain.is_empty() && domain.eq_ignore_ascii_case(parent.as_bytes())
        }
        _ => pattern.eq_ignore_ascii_case(host.as_bytes()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_matches_one_label() {
        let hosts = ["db.Internal", "internal", "a.db.internal", "db.internal.example"];
        assert_eq!(hosts.map(|host| matches_pattern(b"*.internal", host)), [true, false, false, false]);
        assert!(!matches_pattern(b"*.0.0.1", "127.0.0.1") && !matches_pattern(b"*.", "db."));
    }
}
