//! Locates executables and quotes shell arguments.

use std::env;
use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use labctl_text::shown_path;

/// The reason a program cannot be started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoProgram {
    /// The file exists but lacks execute permission.
    #[error("the program {file} is not executable; run `chmod +x {file}`", file = shell_word(&shown_path(.0)))]
    NotExecutable(PathBuf),
    /// The script's shebang line ends in CRLF, so the kernel treats the carriage return as part of the interpreter's
    /// name.
    #[error(
        "the program {file} has Windows line endings, so its interpreter cannot be found; run `sed -i 's/\\r$//' {file}`",
        file = shell_word(&shown_path(.0))
    )]
    WindowsLineEnds(PathBuf),
    /// The file does not exist. The message lists the locations searched.
    #[error("{0}")]
    Missing(String),
}

/// Resolves a program's name or path to an executable file.
///
/// A relative path is resolved against `start_in`, or against the current directory if `start_in` is `None`. A bare
/// name is looked up in `PATH` and then in `start_in`.
pub fn find_program(program: &Path, start_in: Option<&Path>) -> Result<PathBuf, NoProgram> {
    let is_path = is_path(program);
    let folders = env::var_os("PATH").unwrap_or_default();
    // The path must be absolute because the program starts in a different directory.
    let local_path = start_in.map_or_else(|| program.to_owned(), |folder| folder.join(program));
    let local_path = std::path::absolute(&local_path).unwrap_or(local_path);
    let candidates: Vec<PathBuf> = if is_path {
        vec![local_path.clone()]
    } else {
        let on_the_path = env::split_paths(&folders).map(|folder| folder.join(program));
        on_the_path.chain(start_in.map(|_| local_path.clone())).collect()
    };
    let files: Vec<PathBuf> = candidates.into_iter().filter(|file| file.is_file()).collect();
    if let Some(found) = files.iter().find(|file| is_executable(file)) {
        let is_broken = has_windows_line_ends(found);
        return if is_broken { Err(NoProgram::WindowsLineEnds(found.clone())) } else { Ok(found.clone()) };
    }
    Err(match (files.into_iter().next(), is_path) {
        (Some(file), _) => NoProgram::NotExecutable(file),
        (None, true) if start_in.is_some() => NoProgram::Missing(format!(
            "cannot find the program {} at {}; check the path",
            program.display(),
            shown_path(&local_path)
        )),
        (None, true) => NoProgram::Missing(format!("cannot find the program {}; check the path", program.display())),
        (None, false) => NoProgram::Missing(format!(
            "cannot find the program `{}` in PATH{}; install it or set its path in experiments.toml",
            program.display(),
            start_in.map(|_| format!(" or at {}", shown_path(&local_path))).unwrap_or_default()
        )),
    })
}

/// Whether `program` is a path rather than a bare name to look up in `PATH`.
pub fn is_path(program: &Path) -> bool {
    program.components().count() > 1 || program.is_absolute()
}

/// Quotes an argument for a POSIX shell if necessary.
pub fn shell_word(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_./:=,@%+".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

fn is_executable(file: &Path) -> bool {
    file.metadata().is_ok_and(|meta| meta.permissions().mode() & 0o111 != 0)
}

/// Whether the file starts with a shebang line that ends in CRLF.
fn has_windows_line_ends(file: &Path) -> bool {
    let mut first = Vec::new();
    let read = File::open(file).and_then(|file| file.take(MAX_SHEBANG_BYTES).read_to_end(&mut first));
    let line = first.split(|byte| *byte == b'\n').next().unwrap_or_default();
    read.is_ok() && line.len() < first.len() && line.starts_with(b"#!") && line.ends_with(b"\r")
}

/// The kernel's limit on the length of a shebang line (`BINPRM_BUF_SIZE`).
const MAX_SHEBANG_BYTES: u64 = 256;

#[cfg(test)]
mod tests {
    use super::*;

    fn error_message(program: &str) -> String {
        find_program(Path::new(program), None).unwrap_err().to_string()
    }

    #[test]
    fn finds_a_program_by_name_or_path() {
        let sh = find_program(Path::new("sh"), None).unwrap();
        assert!(sh.is_absolute() && sh.ends_with("sh"), "{}", sh.display());
        assert_eq!(find_program(&sh, None).unwrap(), sh);
    }

    #[test]
    fn a_suggested_command_works_outside_the_container() {
        let error = NoProgram::NotExecutable(env::current_dir().unwrap().join("my node"));
        assert!(error.to_string().ends_with("run `chmod +x './my node'`"), "{error}");
    }

    #[test]
    fn errors_suggest_a_fix() {
        assert_eq!(
            error_message("no-such-program"),
            "cannot find the program `no-such-program` in PATH; install it or set its path in experiments.toml"
        );
        assert_eq!(error_message("/no/such"), "cannot find the program /no/such; check the path");
        let file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_str().unwrap();
        assert_eq!(error_message(path), format!("the program {path} is not executable; run `chmod +x {path}`"));
        std::fs::write(path, "#!/bin/sh\r\necho\r\n").unwrap();
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
        assert!(error_message(path).contains("has Windows line endings"), "{}", error_message(path));
        std::fs::write(path, "#!/bin/sh\necho\r\n").unwrap();
        assert_eq!(find_program(file.path(), None).unwrap(), file.path());
        // A directory is not a program, even though its execute bit is set.
        assert!(error_message("/usr").starts_with("cannot find the program /usr"));
    }
}
