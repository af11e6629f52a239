//! TLS with the `sslmode`, `sslrootcert`, `sslcert` and `sslkey` parameters of libpq.
//!
//! See <https://www.postgresql.org/docs/current/libpq-ssl.html>.

mod certificate;
mod names;
mod refusal;
#[cfg(test)]
mod tests;
mod verifier;

use std::path::Path;
use std::sync::Arc;

use labctl_core::input::{decode_lossy, read_file};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{self, ClientConfig, version};

use self::certificate::Certificate;
use self::refusal::explain;
use self::verifier::Verifier;
use crate::error::Error;
use crate::transport::{Duplex, Stream};
use crate::url::{ConnectOptions, Url};

pub(crate) const TLS_PARAMETERS: [&str; 4] = ["sslmode", "sslrootcert", "sslcert", "sslkey"];

/// With TLS 1.3, a server rejects a client without a certificate only after the handshake, so no response arrives.
pub(crate) const CLIENT_CERTIFICATE_ADVICE: &str =
    "if the server requires a client certificate, add ?sslcert=FILE&sslkey=FILE to the URL";

/// The value of `sslrootcert` that selects the operating system's certificates.
pub(crate) const SYSTEM_ROOTS: &str = "system";

/// The certificate bundles of Debian, Red Hat, SUSE, and Alpine or macOS.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

const MAX_PEM_BYTES: u64 = 8 << 20;

/// In ascending order of strength.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SslMode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

impl SslMode {
    pub(crate) fn from_url(url: &Url, default: Self) -> Result<Self, Error> {
        match url.get("sslmode") {
            None => Ok(default),
            Some("disable") => Ok(Self::Disable),
            Some("allow") => Ok(Self::Allow),
            Some("prefer") => Ok(Self::Prefer),
            Some("require") => Ok(Self::Require),
            Some("verify-ca") => Ok(Self::VerifyCa),
            Some("verify-full") => Ok(Self::VerifyFull),
            Some(_) => Err(Error::invalid("sslmode must be disable, allow, prefer, require, verify-ca or verify-full")),
        }
    }
}

/// The TLS configuration for one server.
#[derive(Clone)]
pub(crate) struct Tls {
    connector: TlsConnector,
    host: ServerName<'static>,
}

impl Tls {
    /// As in libpq, the certificate chain is verified in every mode if there is a CA file.
    pub(crate) fn new(host: &str, mode: SslMode, url: &Url, options: &ConnectOptions) -> Result<Self, Error> {
        #[allow(deprecated, reason = "ring has no post-quantum key exchange, but builds much faster than aws-lc")]
        let provider = Arc::new(ring::default_provider());
        let verifier = Verifier {
            trusted: trusted_certificates(mode, url, options)?,
            checks_name: mode == SslMode::VerifyFull,
            algorithms: provider.signature_verification_algorithms,
        };
        let versions: &[_] = match url.get("ssl_min_protocol_version").map(str::to_ascii_lowercase).as_deref() {
            None | Some("tlsv1" | "tlsv1.1" | "tlsv1.2") => rustls::ALL_VERSIONS,
            Some("tlsv1.3") => &[&version::TLS13],
            Some(_) => return Err(Error::invalid("ssl_min_protocol_version must be TLSv1.2 or TLSv1.3")),
        };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_protocol_versions(versions)
            .map_err(|error| Error::Invalid(format!("cannot configure TLS: {error}")))?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match url.get("sslcert") {
            Some(file) => {
                let identity = client_identity(file, url.get("sslkey").unwrap_or(file), &provider)?;
                builder.with_client_cert_resolver(Arc::new(identity))
            }
            None => builder.with_no_client_auth(),
        };
        config.enable_sni = url.get("sslsni") != Some("0");
        let host = ServerName::try_from(host.to_owned())
            .map_err(|_| Error::invalid("the host must be a host name or an IP address"))?;
        Ok(Self { connector: Arc::new(config).into(), host })
    }

    /// For a scheme that always encrypts. By default, the host name is verified against the system's certificates.
    pub(crate) fn required(host: &str, url: &mut Url, options: &ConnectOptions) -> Result<Self, Error> {
        let mode = SslMode::from_url(url, SslMode::VerifyFull)?;
        if mode < SslMode::Require {
            let scheme = &url.scheme;
            return Err(Error::Invalid(format!("with {scheme}://, sslmode must be require, verify-ca or verify-full")));
        }
        if mode == SslMode::VerifyFull {
            url.set_default("sslrootcert", Some(SYSTEM_ROOTS));
        }
        Self::new(host, mode, url, options)
    }

    /// Returns the encrypted stream.
    pub(crate) async fn handshake(&self, stream: Stream) -> Result<Stream, Error> {
        Ok(Box::new(self.connector.connect(self.host.clone(), stream).await.map_err(|error| explain(&error))?))
    }
}

impl Duplex for TlsStream<Stream> {
    fn certificate_hash(&self) -> Option<Vec<u8>> {
        Certificate::parse(self.get_ref().1.peer_certificates()?.first()?)?.channel_binding()
    }
}

fn trusted_certificates(
    mode: SslMode,
    url: &Url,
    options: &ConnectOptions,
) -> Result<Option<Vec<CertificateDer<'static>>>, Error> {
    let file = match url.get("sslrootcert") {
        None if mode < SslMode::VerifyCa => return Ok(None),
        None => {
            return Err(Error::invalid("this sslmode needs a CA file; pass --cacert FILE, or set sslrootcert=system"));
        }
        // Anyone can obtain a certificate from a public CA, so only the host name proves anything.
        Some(SYSTEM_ROOTS) if mode < SslMode::VerifyFull => {
            return Err(Error::invalid("sslrootcert=system requires sslmode=verify-full"));
        }
        Some(SYSTEM_ROOTS) => options
            .variable("SSL_CERT_FILE")
            .or_else(|| SYSTEM_BUNDLES.into_iter().find(|file| Path::new(file).exists()))
            .ok_or_else(|| Error::invalid("this system has no CA certificates; pass --cacert FILE"))?,
        Some(file) => file,
    };
    read_certificates(file).map(Some)
}

fn client_identity(certificate: &str, key: &str, provider: &CryptoProvider) -> Result<SingleCertAndKey, Error> {
    let chain = read_certificates(certificate)?;
    let der = PrivateKeyDer::from_pem_slice(&read(key)?).ok();
    let signer = der.and_then(|der| provider.key_provider.load_private_key(der).ok());
    let signer =
        signer.ok_or_else(|| Error::Invalid(format!("{key}: sslkey must be an unencrypted PEM private key")))?;
    Ok(CertifiedKey::new(chain, signer).into())
}

fn read_certificates(file: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    match CertificateDer::pem_slice_iter(&read(file)?).collect::<Result<Vec<_>, _>>() {
        Ok(certificates) if !certificates.is_empty() => Ok(certificates),
        _ => Err(Error::Invalid(format!("{file}: expected PEM certificates (-----BEGIN CERTIFICATE-----)"))),
    }
}

/// Reads a PEM file, in which only the ASCII characters matter.
fn read(file: &str) -> Result<Vec<u8>, Error> {
    let content = read_file(Path::new(file), MAX_PEM_BYTES);
    let content = content.map_err(|error| Error::Invalid(format!("cannot read {file}: {error}")))?;
    Ok(decode_lossy(&content).into_owned().into_bytes())
}
