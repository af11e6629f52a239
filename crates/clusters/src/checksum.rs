//! Computes the SHA-256 of a node's executable, which every manifest records.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use ring::digest::{Context, SHA256};

/// Returns the SHA-256 of an executable or library in hexadecimal.
///
/// Executables have tens of megabytes, so they are read in parts. On CPUs without SHA instructions, `ring` hashes them faster
/// than [`labctl_core::model::sha256`] does.
pub(crate) fn executable_sha256(file: &Path) -> io::Result<String> {
    let mut reader = BufReader::with_capacity(1 << 16, File::open(file)?);
    let mut context = Context::new(&SHA256);
    while let part @ [_, ..] = reader.fill_buf()? {
        context.update(part);
        let length = part.len();
        reader.consume(length);
    }
    Ok(context.finish().as_ref().iter().map(|byte| format!("{byte:02x}")).collect())
}

#[cfg(test)]
mod tests {
    #[test]
    fn both_implementations_give_the_same_checksum() {
        let contents: Vec<u8> = (0..=250).cycle().take(600_000).collect();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, &contents).unwrap();
        assert_eq!(super::executable_sha256(file.path()).unwrap(), labctl_core::model::sha256(&contents));
    }
}
