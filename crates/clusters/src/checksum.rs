//! Computes the SHA-256 of a node's executable, which every manifest records.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::path::Path;

use ring::digest::{Context, SHA256};

/// Returns the SHA-256 of a file in hexadecimal, without loading the whole file.
///
/// Executables have tens of megabytes. On CPUs without SHA instructions, `ring` hashes them more than twice as fast as
/// the portable code behind [`labctl_core::model::sha256`].
pub(crate) fn file_sha256(path: &Path) -> io::Result<String> {
    let mut file = BufReader::with_capacity(1 << 18, File::open(path)?);
    let mut context = Context::new(&SHA256);
    loop {
        let block = file.fill_buf()?;
        if block.is_empty() {
            return Ok(context.finish().as_ref().iter().map(|byte| format!("{byte:02x}")).collect());
        }
        context.update(block);
        let length = block.len();
        file.consume(length);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_of_several_blocks_has_the_checksum_of_its_contents() -> io::Result<()> {
        let contents: Vec<u8> = (0..=250).cycle().take(600_000).collect();
        let file = tempfile::NamedTempFile::new()?;
        std::fs::write(&file, &contents)?;
        assert_eq!(file_sha256(file.path())?, labctl_core::model::sha256(&contents));
        Ok(())
    }
}
