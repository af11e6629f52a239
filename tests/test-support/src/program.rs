//! Locates the labctl binary under test.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The value of `LABCTL_PROGRAM` if it is set, and otherwise the binary that Cargo built for the tests.
pub fn labctl() -> &'static str {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
        let program = env::var_os("LABCTL_PROGRAM").map_or_else(built_by_cargo, PathBuf::from);
        assert!(program.is_absolute(), "LABCTL_PROGRAM must be an absolute path, not {}", program.display());
        assert!(program.is_file(), "{} does not exist; build labctl or set LABCTL_PROGRAM", program.display());
        program
    });
    PROGRAM.to_str().unwrap()
}

/// The path of the binary as a quoted string for `start.command`. TOML accepts the escapes of JSON.
pub fn labctl_in_toml() -> String {
    serde_json::to_string(labctl()).unwrap()
}

/// Recent versions of Cargo pass the path at run time. With older ones, labctl is next to the `deps` directory that
/// contains the test binary.
fn built_by_cargo() -> PathBuf {
    env::var_os("CARGO_BIN_EXE_labctl")
        .map_or_else(|| env::current_exe().unwrap().parent().unwrap().with_file_name("labctl"), PathBuf::from)
}

/// The path of a file in the repository's `scripts` directory.
pub fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts").join(name)
}
