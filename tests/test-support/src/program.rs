//! Locates the labctl binary under test.

use std::env;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The value of `LABCTL_PROGRAM` if it is set, and otherwise the binary that Cargo built for the tests.
pub fn labctl() -> &'static str {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
        let program = env::var_os("LABCTL_PROGRAM").or_else(|| env::var_os("CARGO_BIN_EXE_labctl"));
        let program =
            PathBuf::from(program.unwrap_or_else(|| panic!("run this test with Cargo, or set LABCTL_PROGRAM")));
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

/// The path of a file in the repository's `scripts` directory.
pub fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts").join(name)
}
