//! Locates the installed PostgreSQL programs.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::settings::PostgresSettings;
use crate::server_program::version_output;
use labctl_core::programs::find_program;

pub(super) const SERVER: &str = "postgres";
pub(super) const INITDB: &str = "initdb";
pub(super) const PG_BASEBACKUP: &str = "pg_basebackup";
pub(super) const PG_ISREADY: &str = "pg_isready";
/// The first major version with `wal_keep_size`.
const MIN_VERSION: u64 = 13;
const VERSION_TIMEOUT: Duration = Duration::from_secs(10);
/// The parent directory and name prefix of versioned installations on Debian, Red Hat, and Homebrew for Apple silicon
/// and Intel.
const INSTALL_ROOTS: [(&str, &str); 4] = [
    ("/usr/lib/postgresql", ""),
    ("/usr", "pgsql-"),
    ("/opt/homebrew/opt", "postgresql@"),
    ("/usr/local/opt", "postgresql@"),
];

/// The configured program directory, or else that of the newest installed version.
pub(super) fn folder(settings: &PostgresSettings) -> Option<PathBuf> {
    match &settings.programs {
        Some(folder) => Some(folder.as_str().into()),
        None => newest(&INSTALL_ROOTS).or_else(on_the_path),
    }
}

/// The `bin` directory of the newest version under `places`.
fn newest(places: &[(&str, &str)]) -> Option<PathBuf> {
    let versions = places.iter().flat_map(|(place, prefix)| {
        let entries = fs::read_dir(place).into_iter().flatten().flatten();
        entries.filter_map(move |entry| {
            let version: u64 = entry.file_name().to_str()?.strip_prefix(prefix)?.parse().ok()?;
            let programs = entry.path().join("bin");
            programs.join(SERVER).is_file().then_some((version, programs))
        })
    });
    versions.max().map(|(_, programs)| programs)
}

/// The directory of the `initdb` on `PATH`, after resolving symbolic links.
fn on_the_path() -> Option<PathBuf> {
    let found = find_program(Path::new(INITDB), None).ok()?;
    Some(found.canonicalize().ok()?.parent()?.to_owned())
}

/// Checks that all programs exist in a supported version, and describes the installation.
pub(super) fn find(settings: &PostgresSettings) -> Result<String, String> {
    let folder = folder(settings).ok_or("no PostgreSQL installation was found")?;
    let needed = [SERVER, INITDB, PG_BASEBACKUP, PG_ISREADY];
    if let Some(absent) = needed.into_iter().find(|program| !folder.join(program).is_file()) {
        return Err(format!("there is no {}", folder.join(absent).display()));
    }
    let server = folder.join(SERVER);
    let output = version_output(&server.to_string_lossy(), "--version", VERSION_TIMEOUT)?;
    match parse_version(&output) {
        Some((major, version)) if major >= MIN_VERSION => Ok(format!("{version} in {}", folder.display())),
        Some((_, version)) => {
            Err(format!("{} is {version}, but labctl requires {MIN_VERSION} or later", server.display()))
        }
        None => {
            let first = output.lines().next().unwrap_or_default();
            Err(format!("{} is not a PostgreSQL server: --version printed {first:?}", server.display()))
        }
    }
}

/// Parses `postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)` into 15 and `PostgreSQL 15.18`.
fn parse_version(output: &str) -> Option<(u64, String)> {
    let (product, rest) = output.strip_prefix("postgres (")?.split_once(") ")?;
    let version = rest.split_whitespace().next()?;
    let major = version.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()?;
    Some((major, format!("{product} {version}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_output_is_parsed() {
        let debian = "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)\n";
        assert_eq!(parse_version(debian), Some((15, "PostgreSQL 15.18".to_owned())));
        assert_eq!(parse_version("postgres (PostgreSQL) 18beta1\n"), Some((18, "PostgreSQL 18beta1".to_owned())));
        assert_eq!(parse_version("postgres (PostgreSQL)"), None);
        assert_eq!(parse_version("bash: 1.0"), None);
    }

    #[test]
    fn the_newest_version_is_the_one_with_the_greatest_number() {
        let place = tempfile::tempdir().unwrap();
        for folder in ["v9/bin", "v13/bin", "v17/lib", "vx/bin", "18/bin"] {
            fs::create_dir_all(place.path().join(folder)).unwrap();
        }
        for program in ["v9/bin/postgres", "v13/bin/postgres", "vx/bin/postgres", "18/bin/postgres"] {
            fs::write(place.path().join(program), "").unwrap();
        }
        let in_place = |prefix| newest(&[(place.path().to_str().unwrap(), prefix)]);
        assert_eq!(in_place("v"), Some(place.path().join("v13/bin")));
        assert_eq!(in_place(""), Some(place.path().join("18/bin")));
        assert_eq!(in_place("w"), None);
    }
}
