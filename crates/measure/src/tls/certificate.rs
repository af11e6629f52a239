//! The properties of an X.509 certificate that webpki does not expose.

use sha2::{Digest, Sha256, Sha384, Sha512};
use tokio_rustls::rustls::pki_types::UnixTime;
use x509_cert::certificate::{CertificateInner, Raw, TbsCertificateInner, Version};
use x509_cert::der::oid::AssociatedOid;
use x509_cert::der::oid::db::{rfc4519, rfc5912};
use x509_cert::der::{self, Decode as _, DecodeOwned, Encode as _};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{BasicConstraints, KeyUsage, NameConstraints, SubjectAltName};

pub(super) struct Certificate<'a> {
    pub(super) der: &'a [u8],
    parsed: CertificateInner<Raw>,
    pub(super) signed_data: Vec<u8>,
    pub(super) public_key: Vec<u8>,
}

struct Constraints {
    is_ca: bool,
    path_length: Option<u32>,
}

impl<'a> Certificate<'a> {
    pub(super) fn parse(der: &'a [u8]) -> Option<Self> {
        let parsed = CertificateInner::<Raw>::from_der(der).ok()?;
        let signed_data = parsed.tbs_certificate().to_der().ok()?;
        let public_key = parsed.tbs_certificate().subject_public_key_info().to_der().ok()?;
        Some(Self { der, parsed, signed_data, public_key })
    }

    fn fields(&self) -> &TbsCertificateInner<Raw> {
        self.parsed.tbs_certificate()
    }

    /// Fails if the extension is malformed or repeated.
    fn extension<T: DecodeOwned<Error = der::Error> + AssociatedOid>(&self) -> der::Result<Option<T>> {
        Ok(self.fields().get_extension()?.map(|(_, extension)| extension))
    }

    /// The parser's own type limits the path length to 255, which real roots exceed.
    fn basic_constraints(&self) -> der::Result<Option<Constraints>> {
        let mut extensions = self.fields().extensions().into_iter().flatten();
        let Some(extension) = extensions.find(|extension| extension.extn_id == BasicConstraints::OID) else {
            return Ok(None);
        };
        let sequence = der::AnyRef::from_der(extension.extn_value.as_bytes())?;
        sequence.sequence(|fields| {
            let is_ca = Option::<bool>::decode(fields)?.unwrap_or(false);
            Ok(Some(Constraints { is_ca, path_length: Option::<u32>::decode(fields)? }))
        })
    }

    pub(super) fn is_version_1(&self) -> bool {
        self.fields().version() == Version::V1
    }

    pub(super) fn signature(&self) -> &[u8] {
        self.parsed.signature().raw_bytes()
    }

    /// Whether the signature algorithm has this identifier, which is encoded without its enclosing sequence.
    pub(super) fn is_signed_with(&self, identifier: &[u8]) -> bool {
        der::Any::encode_from(self.parsed.signature_algorithm()).is_ok_and(|algorithm| algorithm.value() == identifier)
    }

    /// Compares only the names, not the signature.
    pub(super) fn names_as_issuer(&self, other: &Self) -> bool {
        self.fields().issuer() == other.fields().subject()
    }

    pub(super) fn is_self_issued(&self) -> bool {
        self.names_as_issuer(self)
    }

    pub(super) fn has_name_constraints(&self) -> bool {
        !matches!(self.extension::<NameConstraints>(), Ok(None))
    }

    /// Whether this certificate may issue others. Like OpenSSL, this accepts roots that predate basic constraints.
    pub(super) fn is_ca(&self) -> bool {
        let (Ok(usage), Ok(constraints)) = (self.extension::<KeyUsage>(), self.basic_constraints()) else {
            return false;
        };
        let may_sign = usage.map(|usage| usage.key_cert_sign());
        match constraints {
            Some(Constraints { is_ca, .. }) => is_ca && may_sign != Some(false),
            None => self.is_self_issued() && may_sign.unwrap_or(self.is_version_1()),
        }
    }

    /// The number of intermediate CAs that may follow this one, if it is limited.
    pub(super) fn path_length(&self) -> Option<usize> {
        self.basic_constraints().ok()??.path_length.map(|length| length as usize)
    }

    /// `None` if the names are malformed.
    pub(super) fn alternative_names(&self) -> Option<Vec<GeneralName>> {
        Some(self.extension::<SubjectAltName>().ok()?.unwrap_or_default().0)
    }

    pub(super) fn common_name(&self) -> Option<&[u8]> {
        Some(self.fields().subject().iter().find(|attribute| attribute.oid == rfc4519::COMMON_NAME)?.value.value())
    }

    pub(super) fn is_valid_at(&self, time: UnixTime) -> bool {
        let validity = self.fields().validity();
        let [start, end] = [validity.not_before, validity.not_after].map(|bound| bound.to_unix_duration().as_secs());
        (start..=end).contains(&time.as_secs())
    }

    /// The `tls-server-end-point` value of RFC 5929. `None` for a signature algorithm other than PKCS #1 RSA and ECDSA.
    pub(super) fn channel_binding(&self) -> Option<Vec<u8>> {
        match self.parsed.signature_algorithm().oid {
            rfc5912::MD_5_WITH_RSA_ENCRYPTION
            | rfc5912::SHA_1_WITH_RSA_ENCRYPTION
            | rfc5912::SHA_256_WITH_RSA_ENCRYPTION
            | rfc5912::ECDSA_WITH_SHA_256 => Some(Sha256::digest(self.der).to_vec()),
            rfc5912::SHA_384_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_384 => {
                Some(Sha384::digest(self.der).to_vec())
            }
            rfc5912::SHA_512_WITH_RSA_ENCRYPTION | rfc5912::ECDSA_WITH_SHA_512 => {
                Some(Sha512::digest(self.der).to_vec())
            }
            _ => None,
        }
    }
}
