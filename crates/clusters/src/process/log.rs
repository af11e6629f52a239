//! A log file that keeps only the first and last MiB of a program's output.
//!
//! The file contains the first MiB, followed by a ring buffer for the last MiB. Once the ring has wrapped, it is
//! followed by the total number of bytes written.

use labctl_core::platform;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

const HEAD_BYTES: u64 = 1024 * 1024;
const TAIL_BYTES: u64 = 1024 * 1024;
/// Space reserved in advance, so that a node that fills the disk can still log the error.
const RESERVED_BYTES: u64 = 256 * 1024;
/// Up to this size, the file is an exact copy of the output.
const HELD_BYTES: u64 = HEAD_BYTES + TAIL_BYTES;

/// One writer and several readers may share the underlying file.
#[derive(Debug)]
pub(super) struct BoundedLog {
    file: File,
}

impl BoundedLog {
    /// Opens a file that is empty or already contains a log.
    pub(super) fn new(file: File) -> Self {
        Self { file }
    }

    /// Preallocates space if the file system supports it.
    pub(super) fn reserve(&self) {
        let _ = platform::preallocate(&self.file, RESERVED_BYTES);
    }

    /// The total number of bytes written, including discarded ones.
    fn printed(&self) -> io::Result<u64> {
        let length = self.file.metadata()?.len();
        if length <= HELD_BYTES {
            return Ok(length);
        }
        let mut total = [0; 8];
        self.file.read_exact_at(&mut total, HELD_BYTES)?;
        Ok(u64::from_le_bytes(total))
    }

    /// Appends output.
    pub(super) fn write(&self, mut bytes: &[u8]) -> io::Result<()> {
        let mut printed = self.printed()?;
        while !bytes.is_empty() {
            let (position, space) = next_position(printed);
            let (now, later) = bytes.split_at(space.min(bytes.len() as u64) as usize);
            self.file.write_all_at(now, position)?;
            printed += now.len() as u64;
            bytes = later;
        }
        if printed > HELD_BYTES { self.file.write_all_at(&printed.to_le_bytes(), HELD_BYTES) } else { Ok(()) }
    }

    /// The retained output, with a marker line where bytes were discarded.
    pub(super) fn read(&self) -> io::Result<Vec<u8>> {
        let printed = self.printed()?;
        if printed <= HELD_BYTES {
            return self.part(0, printed);
        }
        let mut kept = self.part(0, HEAD_BYTES)?;
        let note = format!("\n[labctl: {} bytes of this log were discarded]\n", printed - HELD_BYTES);
        kept.extend(note.into_bytes());
        kept.extend(self.tail(printed)?);
        Ok(kept)
    }

    /// The retained output after the first `seen` bytes, and the total number of bytes written.
    pub(super) fn since(&self, seen: u64) -> io::Result<(Vec<u8>, u64)> {
        let printed = self.printed()?;
        if printed <= HELD_BYTES {
            return Ok((self.part(seen.min(printed), printed.saturating_sub(seen))?, printed));
        }
        let mut kept = self.tail(printed)?;
        let new = usize::try_from(printed.saturating_sub(seen)).map_err(io::Error::other)?;
        Ok((kept.split_off(kept.len().saturating_sub(new)), printed))
    }

    /// The contents of the ring buffer, oldest byte first.
    fn tail(&self, printed: u64) -> io::Result<Vec<u8>> {
        let (oldest, space) = next_position(printed);
        let mut tail = self.part(oldest, space)?;
        tail.extend(self.part(HEAD_BYTES, oldest - HEAD_BYTES)?);
        Ok(tail)
    }

    fn part(&self, position: u64, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
        self.file.read_exact_at(&mut bytes, position)?;
        Ok(bytes)
    }
}

/// The file offset of the next byte after `printed` bytes, and the contiguous space at that offset.
fn next_position(printed: u64) -> (u64, u64) {
    if printed < HELD_BYTES {
        return (printed, HELD_BYTES - printed);
    }
    let offset = (printed - HEAD_BYTES) % TAIL_BYTES;
    (HEAD_BYTES + offset, TAIL_BYTES - offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Test output in which the value of a byte depends on its position.
    fn output(length: u64) -> Vec<u8> {
        (0..length).map(|position| u8::try_from((position + position / 251) % 251).unwrap()).collect()
    }

    /// Writes the output in chunks and reads the log back.
    fn kept(printed: &[u8], piece: usize) -> Vec<u8> {
        let log = BoundedLog::new(tempfile::tempfile().unwrap());
        for piece in printed.chunks(piece) {
            log.write(piece).unwrap();
        }
        log.read().unwrap()
    }

    #[test]
    fn output_within_the_limit_is_kept() {
        for length in [0, 1, 999, HEAD_BYTES, HELD_BYTES - 1, HELD_BYTES] {
            let printed = output(length);
            assert!(kept(&printed, 65_536) == printed, "{length}");
        }
    }

    #[test]
    fn a_long_log_keeps_its_beginning_and_end() {
        for (length, piece) in [
            (HELD_BYTES + 1, 999_983),
            (HELD_BYTES + TAIL_BYTES, 65_536),
            (HELD_BYTES + 3 * TAIL_BYTES + 17, 100_003),
            (6 * HELD_BYTES, usize::try_from(5 * HELD_BYTES).unwrap()),
        ] {
            let printed = output(length);
            let kept = kept(&printed, piece);
            let (head, tail) = (usize::try_from(HEAD_BYTES).unwrap(), usize::try_from(TAIL_BYTES).unwrap());
            assert!(kept[..head] == printed[..head], "{length}");
            assert!(kept[kept.len() - tail..] == printed[printed.len() - tail..], "{length}");
            let note = String::from_utf8(kept[head..kept.len() - tail].to_vec()).unwrap();
            assert_eq!(note, format!("\n[labctl: {} bytes of this log were discarded]\n", length - HELD_BYTES));
        }
    }

    #[test]
    fn a_second_writer_appends() {
        let file = tempfile::tempfile().unwrap();
        BoundedLog::new(file.try_clone().unwrap()).write(b"first\n").unwrap();
        let second = BoundedLog::new(file);
        second.write(b"second\n").unwrap();
        assert_eq!(second.read().unwrap(), b"first\nsecond\n");
    }

    #[test]
    fn incremental_reads_work_after_the_ring_wraps() {
        let log = BoundedLog::new(tempfile::tempfile().unwrap());
        let (mut seen, mut received) = (0, Vec::new());
        let printed = output(2 * HELD_BYTES + 5);
        for piece in printed.chunks(700_001) {
            log.write(piece).unwrap();
            let (new, now) = log.since(seen).unwrap();
            seen = now;
            received.extend(new);
        }
        assert!(received == printed);
        assert_eq!(log.since(seen).unwrap(), (Vec::new(), printed.len() as u64));
        assert_eq!(log.since(0).unwrap().0.len() as u64, TAIL_BYTES);
    }
}
