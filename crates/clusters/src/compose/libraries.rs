//! Finds the files that a dynamically linked Linux executable needs in an otherwise empty image.

use labctl_core::collections::CollectBTree as _;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Libraries that glibc loads on the first host name lookup. Newer versions have them built in.
const RESOLVER_LIBRARIES: [&str; 3] = ["libnss_files.so.2", "libnss_dns.so.2", "libresolv.so.2"];

/// The dynamic loader (`PT_INTERP`) of a 64-bit ELF file, or `None` if the file is statically linked.
pub(super) fn loader(elf: &[u8]) -> Option<PathBuf> {
    /// Positions of `e_phoff`, `e_phentsize` and `e_phnum` in the ELF header.
    const OFFSET: usize = 32;
    const SIZE: usize = 54;
    const NUMBER: usize = 56;
    const PT_INTERP: u32 = 3;
    let short = |at: usize| Some(usize::from(u16::from_le_bytes(elf.get(at..at + 2)?.try_into().ok()?)));
    let long = |at: usize| usize::try_from(u64::from_le_bytes(elf.get(at..at + 8)?.try_into().ok()?)).ok();
    let (first, size, number) = (long(OFFSET)?, short(SIZE)?, short(NUMBER)?);
    let mut headers = (0..number).filter_map(|index| first.checked_add(index * size));
    let header = headers.find(|at| elf.get(*at..at + 4).is_some_and(|kind| kind == PT_INTERP.to_le_bytes()))?;
    let (from, length) = (long(header + 8)?, long(header + 32)?);
    let name = elf.get(from..from.checked_add(length)?)?.split(|byte| *byte == 0).next()?;
    Some(PathBuf::from(String::from_utf8_lossy(name).into_owned()))
}

/// The libraries that `loader` loads for `program`, and those that the C library may load later.
///
/// Each path ends with the name that the loader searches for, such as `libgcc_s.so.1`. On Fedora and with older versions
/// of glibc, that is a link to a file with another name, which is the only name that `/proc/self/maps` shows.
pub(super) fn needed(loader: &Path, program: &Path) -> io::Result<BTreeSet<PathBuf>> {
    // The program is passed as standard input, because the loader would resolve `/proc/self/exe` to itself.
    let mut command = Command::new(loader);
    let output = command.args(["--list", "/proc/self/fd/0"]).stdin(File::open(program)?).output()?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("cannot list the libraries of labctl: {}", reason.trim())));
    }
    let mut libraries = listed(&String::from_utf8_lossy(&output.stdout));
    let folders: BTreeSet<PathBuf> =
        libraries.iter().filter_map(|file| file.parent().map(Path::to_owned)).collect_btree();
    for folder in folders {
        libraries.extend(RESOLVER_LIBRARIES.iter().map(|name| folder.join(name)).filter(|file| file.is_file()));
    }
    Ok(libraries)
}

/// Extracts the paths from lines such as `libc.so.6 => /lib64/libc.so.6 (0x7f12)`.
fn listed(output: &str) -> BTreeSet<PathBuf> {
    output.lines().filter_map(|line| Some(line.split_once(" => ")?.1.rsplit_once(" (0x")?.0.into())).collect_btree()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An ELF file with program headers of the given types, all pointing to the string at the end of the file.
    fn elf(types: &[u8], named: &[u8]) -> Vec<u8> {
        let mut file = vec![0; 64];
        (file[32], file[54], file[56]) = (64, 56, u8::try_from(types.len()).unwrap());
        let end = u8::try_from(64 + 56 * types.len()).unwrap();
        for kind in types {
            let mut header = [0; 56];
            (header[0], header[8], header[32]) = (*kind, end, u8::try_from(named.len()).unwrap());
            file.extend(header);
        }
        file.extend(named);
        file
    }

    #[test]
    fn a_program_names_its_loader_if_it_has_one() {
        assert_eq!(loader(&elf(&[6, 3], b"/lib64/ld.so.2\0")), Some("/lib64/ld.so.2".into()));
        assert_eq!(loader(&elf(&[1, 1], b"/lib64/ld.so.2\0")), None);
        assert_eq!(loader(b"#!/bin/sh\n"), None);
    }

    #[test]
    fn only_libraries_with_a_path_are_listed() {
        let output = "\tlinux-vdso.so.1 (0x00007ffd)\n\
                      \tlibgcc_s.so.1 => /opt/my libs/libgcc_s.so.1 (0x00007f01)\n\
                      \t/lib64/ld-linux-x86-64.so.2 (0x00007f02)\n";
        assert_eq!(listed(output), ["/opt/my libs/libgcc_s.so.1".into()].into());
    }

    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu", not(target_feature = "crt-static")))]
    fn the_running_program_needs_the_c_library_under_its_link_name() {
        let program = Path::new("/proc/self/exe");
        let libraries = needed(&loader(&std::fs::read(program).unwrap()).unwrap(), program).unwrap();
        assert!(libraries.iter().any(|file| file.ends_with("libc.so.6")), "{libraries:?}");
    }
}
