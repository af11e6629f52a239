//! The operating system that labctl runs on, as a value, so that tests cover every platform's decisions.

use labctl_core::platform;

/// The command that runs labctl's image. It is the same in PowerShell, zsh and bash.
macro_rules! docker_run {
    () => {
        r#"docker run --rm -i --init -v "${PWD}:/lab" -v /var/run/docker.sock:/var/run/docker.sock labctl"#
    };
}
pub(crate) use docker_run;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Host {
    Linux,
    /// Linux under Windows, where the engine usually belongs to Docker Desktop.
    Wsl,
    /// labctl's own executable cannot run in a container here.
    MacOs,
    /// A container of labctl's own image, on any system.
    Image,
}

impl Host {
    pub(crate) fn this() -> Self {
        if !platform::RUNS_IN_CONTAINERS {
            Self::MacOs
        } else if std::env::var_os("LABCTL_IMAGE").is_some_and(|value| !value.is_empty()) {
            Self::Image
        } else if std::env::var_os("WSL_DISTRO_NAME").is_some() {
            Self::Wsl
        } else {
            Self::Linux
        }
    }
}
