//! The fields of an X.509 certificate (RFC 5280, section 4.1) that webpki does not expose.
//!
//! A parser crate would add more than 2% to the time of the first build.

use sha2::{Digest, Sha256, Sha384, Sha512};

const VERSION_TAG: u8 = 0xa0;
const EXTENSIONS_TAG: u8 = 0xa3;
const BOOLEAN_TAG: u8 = 0x01;
const INTEGER_TAG: u8 = 0x02;
const DNS_NAME_TAG: u8 = 0x82;
const IP_ADDRESS_TAG: u8 = 0x87;
/// The `keyCertSign` bit in the first byte of a key usage.
const CERTIFICATE_SIGNING: u8 = 0x04;
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x0f];
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];
const SUBJECT_ALT_NAME: &[u8] = &[0x55, 0x1d, 0x11];
pub(super) const NAME_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x1e];
/// The object identifiers under which the RSA and ECDSA signature algorithms are numbered.
const RSA: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01];
const ECDSA: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03];

pub(super) enum AlternativeName<'a> {
    Dns(&'a [u8]),
    Ip(&'a [u8]),
}

/// Slices of a DER-encoded certificate.
pub(super) struct Certificate<'a> {
    der: &'a [u8],
    pub(super) is_version_1: bool,
    pub(super) signed_data: &'a [u8],
    pub(super) signature_algorithm: &'a [u8],
    pub(super) signature: &'a [u8],
    pub(super) issuer: &'a [u8],
    pub(super) subject: &'a [u8],
    pub(super) public_key: &'a [u8],
    validity: &'a [u8],
    extensions: &'a [u8],
}

impl<'a> Certificate<'a> {
    pub(super) fn parse(der: &'a [u8]) -> Option<Self> {
        let mut parts = elements(first_content(der)?);
        let (signed, algorithm, signature) = (parts.next()?, parts.next()?, parts.next()?);
        let mut fields = elements(signed.content).peekable();
        let is_version_1 = fields.next_if(|field| field.tag == VERSION_TAG).is_none();
        // The serial number and a copy of the signature algorithm precede the issuer.
        let (issuer, validity, subject, public_key) = (fields.nth(2)?, fields.next()?, fields.next()?, fields.next()?);
        let extensions = fields.find(|field| field.tag == EXTENSIONS_TAG);
        Some(Self {
            der,
            is_version_1,
            signed_data: signed.encoded,
            signature_algorithm: algorithm.content,
            signature: signature.content.strip_prefix(&[0])?,
            issuer: issuer.content,
            subject: subject.content,
            public_key: public_key.encoded,
            validity: validity.content,
            extensions: extensions.map_or(Some(&[][..]), |field| first_content(field.content))?,
        })
    }

    /// The content of the element that an extension wraps. It is empty if the extension is malformed.
    pub(super) fn extension(&self, id: &[u8]) -> Option<&'a [u8]> {
        let extension = elements(self.extensions).find(|extension| first_content(extension.content) == Some(id))?;
        Some(elements(extension.content).last().and_then(|value| first_content(value.content)).unwrap_or_default())
    }

    pub(super) fn is_self_issued(&self) -> bool {
        self.subject == self.issuer
    }

    /// Whether this certificate may issue others. Like OpenSSL, this accepts roots that predate basic constraints.
    pub(super) fn is_ca(&self) -> bool {
        let may_sign =
            self.extension(KEY_USAGE).map(|bits| bits.get(1).is_some_and(|byte| byte & CERTIFICATE_SIGNING != 0));
        let Some(constraints) = self.extension(BASIC_CONSTRAINTS) else {
            return self.is_self_issued() && may_sign.unwrap_or(self.is_version_1);
        };
        may_sign != Some(false) && elements(constraints).any(|field| field.tag == BOOLEAN_TAG && field.content != [0])
    }

    /// The number of intermediate CAs that may follow this one, if it is limited.
    pub(super) fn path_length(&self) -> Option<usize> {
        let limit = elements(self.extension(BASIC_CONSTRAINTS)?).find(|field| field.tag == INTEGER_TAG)?;
        Some(limit.content.iter().fold(0, |value: usize, byte| value.saturating_mul(256) | usize::from(*byte)))
    }

    pub(super) fn alternative_names(&self) -> impl Iterator<Item = AlternativeName<'a>> {
        elements(self.extension(SUBJECT_ALT_NAME).unwrap_or_default()).filter_map(|name| match name.tag {
            DNS_NAME_TAG => Some(AlternativeName::Dns(name.content)),
            IP_ADDRESS_TAG => Some(AlternativeName::Ip(name.content)),
            _ => None,
        })
    }

    pub(super) fn common_name(&self) -> Option<&'a str> {
        let mut attributes = elements(self.subject).flat_map(|set| elements(set.content));
        let name = attributes.find(|attribute| first_content(attribute.content) == Some(COMMON_NAME))?;
        str::from_utf8(elements(name.content).nth(1)?.content).ok()
    }

    pub(super) fn is_valid_at(&self, time: jiff::Timestamp) -> bool {
        let now = time.strftime("%Y%m%d%H%M%SZ").to_string().into_bytes();
        let bounds: Vec<_> = elements(self.validity).map(|bound| with_century(bound.content)).collect();
        matches!(&bounds[..], [start, end] if (start..=end).contains(&&now))
    }

    /// The `tls-server-end-point` value of RFC 5929. `None` for a signature algorithm other than PKCS #1 RSA and ECDSA.
    pub(super) fn channel_binding(&self) -> Option<Vec<u8>> {
        match first_content(self.signature_algorithm)?.split_last()? {
            (4 | 5 | 11, RSA) | (2, ECDSA) => Some(Sha256::digest(self.der).to_vec()),
            (12, RSA) | (3, ECDSA) => Some(Sha384::digest(self.der).to_vec()),
            (13, RSA) | (4, ECDSA) => Some(Sha512::digest(self.der).to_vec()),
            _ => None,
        }
    }
}

/// Certificates abbreviate the years 1950 to 2049 to two digits.
fn with_century(time: &[u8]) -> Vec<u8> {
    let century = match time {
        _ if time.len() != "YYMMDDHHMMSSZ".len() => "",
        [b'0'..=b'4', ..] => "20",
        _ => "19",
    };
    [century.as_bytes(), time].concat()
}

struct Element<'a> {
    tag: u8,
    content: &'a [u8],
    /// The tag, the length and the content.
    encoded: &'a [u8],
}

/// Iterates over consecutive DER elements, and stops at the first malformed one.
fn elements(mut input: &[u8]) -> impl Iterator<Item = Element<'_>> {
    std::iter::from_fn(move || {
        let (tag, header, length) = match *input {
            [tag, length @ 0..=0x7f, ..] => (tag, 2, usize::from(length)),
            [tag, 0x81, length, ..] => (tag, 3, usize::from(length)),
            [tag, 0x82, high, low, ..] => (tag, 4, usize::from(u16::from_be_bytes([high, low]))),
            _ => return None,
        };
        let (encoded, rest) = input.split_at_checked(header + length)?;
        input = rest;
        Some(Element { tag, content: &encoded[header..], encoded })
    })
}

fn first_content(input: &[u8]) -> Option<&[u8]> {
    Some(elements(input).next()?.content)
}
