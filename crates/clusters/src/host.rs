//! The operating system that labctl runs on, as a value, so that tests cover every platform's decisions.

use labctl_core::platform;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Host {
    Linux,
    /// Linux under Windows, where the engine usually belongs to Docker Desktop.
    Wsl,
    /// labctl's own executable cannot run in a container here.
    MacOs,
}

impl Host {
    pub(crate) fn this() -> Self {
        if !platform::RUNS_IN_CONTAINERS {
            Self::MacOs
        } else if std::env::var_os("WSL_DISTRO_NAME").is_some() {
            Self::Wsl
        } else {
            Self::Linux
        }
    }
}
