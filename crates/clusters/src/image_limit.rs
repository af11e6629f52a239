//! The advice that errors need if labctl runs in its image, where the user's computer is mostly out of reach.

use std::fmt;

use crate::host::Host;

/// Something that labctl's container does not share with the user's computer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ImageLimit {
    Localhost,
    Program,
    Path,
}

impl ImageLimit {
    /// `None` unless labctl runs in its image.
    pub fn if_in_image(self) -> Option<Self> {
        if Host::this() == Host::Image { Some(self) } else { None }
    }

    /// The limit that keeps labctl from reaching an address such as `localhost:6379`, if there is one.
    pub fn of_address(address: &str) -> Option<Self> {
        if is_loopback(address) { Self::Localhost.if_in_image() } else { None }
    }

    /// In the image, adds the explanation to a message.
    pub fn add_to(self, message: String) -> String {
        match self.if_in_image() {
            Some(limit) => format!("{message}\n{limit}"),
            None => message,
        }
    }
}

impl fmt::Display for ImageLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let remedy = match self {
            Self::Localhost => {
                "To reach your computer, replace `localhost` with `host.docker.internal`; on Linux, add `--network host` \
                 after `docker run` instead."
            }
            Self::Program => {
                "Installing the program on your computer does not help. Run the nodes in containers, with a Compose file if \
                 they are your own, or install labctl itself."
            }
            Self::Path => "Run labctl in a directory that contains all the files, and use relative paths.",
        };
        write!(
            f,
            "labctl runs in a container, which sees only the current directory and has its own programs and its own \
             localhost. {remedy}"
        )
    }
}

/// Whether an address, with or without a scheme and a user, refers to this machine.
pub(crate) fn is_loopback(address: &str) -> bool {
    let place = address.split_once("://").map_or(address, |(_, place)| place);
    let host = place.rsplit('@').next().unwrap_or(place);
    ["localhost", "127.", "[::1]"].iter().any(|name| host.starts_with(name))
}
