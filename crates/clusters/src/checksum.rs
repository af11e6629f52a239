//! Computes the SHA-256 of a node's executable, which every manifest records.

use ring::digest::{SHA256, digest};

/// Returns the SHA-256 of an executable in hexadecimal.
///
/// Executables have tens of megabytes. On CPUs without SHA instructions, `ring` hashes them faster than
/// [`labctl_core::model::sha256`] does.
pub(crate) fn executable_sha256(contents: &[u8]) -> String {
    digest(&SHA256, contents).as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn both_implementations_give_the_same_checksum() {
        let contents: Vec<u8> = (0..=250).cycle().take(600_000).collect();
        assert_eq!(super::executable_sha256(&contents), labctl_core::model::sha256(&contents));
    }
}
