//! Resolves the targets of links and images as GitHub does, and reads files only within the project's directory.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use labctl_core::input::{MIB, decode_lossy, read_file};
use percent_encoding::{AsciiSet, CONTROLS, percent_decode_str, utf8_percent_encode};

use crate::layout::escape;

const MAX_IMAGE_BYTES: u64 = 25 * MIB;
/// An image counts each time that it is shown, because the page contains a copy for each.
const MAX_TOTAL_BYTES: u64 = 100 * MIB;

/// The characters that could end a URL in Markdown or HTML.
const DELIMITERS: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'(').add(b')').add(b'<').add(b'>').add(b'\\').add(b'`').add(b'|');

/// The destination of a link or an image. URLs and fragments are percent-encoded.
pub(super) enum Target {
    Web(String),
    /// A place on the same page, such as `#leader`.
    Fragment(String),
    /// A path relative to the project's directory, and an optional fragment.
    File(PathBuf, String),
    /// Any other scheme, such as `javascript:`, `file:` or `C:`.
    Unsupported,
}

impl Target {
    pub(super) fn parse(url: &str) -> Self {
        let url = url.trim();
        let (location, fragment) = url.split_at(url.find('#').unwrap_or(url.len()));
        let scheme = location.split_once(':').map(|(scheme, _)| scheme).filter(|scheme| !scheme.contains('/'));
        match scheme.map(str::to_ascii_lowercase).as_deref() {
            Some("http" | "https" | "mailto") => Self::Web(encode(url)),
            Some(_) => Self::Unsupported,
            None if url.starts_with("//") => Self::Web(format!("https:{}", encode(url))),
            None if location.is_empty() => Self::Fragment(encode(fragment)),
            None => {
                let path = location.split_once('?').map_or(location, |(path, _query)| path);
                // Editors on Windows insert backslashes. On GitHub, a leading slash means the top of the project.
                let path = percent_decode_str(path).decode_utf8_lossy().replace('\\', "/");
                Self::File(path.trim_start_matches('/').into(), encode(fragment))
            }
        }
    }
}

/// The fragment that GitHub assigns to a heading, such as `#the-leader`.
pub(super) fn heading_fragment(title: &str) -> String {
    let kept = title.replace(|c: char| !c.is_alphanumeric() && !matches!(c, ' ' | '-' | '_'), "");
    format!("#{}", encode(&kept.to_lowercase().replace(' ', "-")))
}

fn encode(url: &str) -> String {
    utf8_percent_encode(url, DELIMITERS).to_string()
}

pub(super) struct ImageFile {
    /// The image itself, for `report.html`. A browser runs no scripts and loads no resources for an SVG file in this form.
    pub(super) data_url: String,
    /// The file's location, for `report.md`.
    pub(super) url: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Project {
    /// The canonical path of the project's directory.
    pub(super) root: PathBuf,
    from_report: PathBuf,
    image_bytes: u64,
    /// The paths of the images that were requested.
    pub(super) images: BTreeSet<PathBuf>,
    /// The report's own figures, which replace the files at these paths. `None` if the report lacks the figure.
    figures: BTreeMap<PathBuf, Option<Vec<u8>>>,
}

impl Project {
    pub(super) fn new(directory: &Path, from_report: &Path) -> io::Result<Self> {
        let root = Path::new(".").join(directory).canonicalize()?;
        Ok(Self {
            root,
            from_report: from_report.to_owned(),
            image_bytes: 0,
            images: BTreeSet::new(),
            figures: BTreeMap::new(),
        })
    }

    pub(super) fn with_figures(&self, figures: BTreeMap<PathBuf, Option<Vec<u8>>>) -> Self {
        Self { image_bytes: 0, figures, ..self.clone() }
    }

    /// The URL of a project file, relative to the report.
    pub(super) fn url(&self, path: &Path) -> String {
        escape::url(&self.from_report.join(path))
    }

    /// Returns a file's path without symbolic links, relative to the project, and its contents.
    pub(super) fn read(&self, path: &Path, max_bytes: u64) -> io::Result<(PathBuf, Vec<u8>)> {
        let resolved = self.root.join(path).canonicalize()?;
        let Ok(relative) = resolved.strip_prefix(&self.root) else {
            return Err(io::Error::other("the file is outside the project's directory; copy it there"));
        };
        // Opening a pipe could block forever.
        if !resolved.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        Ok((relative.to_owned(), read_file(&resolved, max_bytes)?))
    }

    /// # Errors
    /// [`ErrorKind::InvalidData`] means that a size limit is exceeded.
    pub(super) fn image(&mut self, path: &Path) -> io::Result<ImageFile> {
        self.images.insert(path.to_owned());
        let (path, mut bytes, url) = match self.figures.get(path) {
            Some(Some(png)) => {
                (path.to_owned(), png.clone(), escape::url(Path::new(path.file_name().unwrap_or_default())))
            }
            Some(None) => return Err(io::Error::other("this report has no such figure")),
            None => {
                let (path, bytes) = self.read(path, MAX_IMAGE_BYTES)?;
                let url = self.url(&path);
                (path, bytes, url)
            }
        };
        self.image_bytes += bytes.len() as u64;
        if self.image_bytes > MAX_TOTAL_BYTES {
            let message = format!("the images together exceed the limit of {} MiB", MAX_TOTAL_BYTES / MIB);
            return Err(io::Error::new(ErrorKind::InvalidData, message));
        }
        let format = format(&path, &bytes).ok_or_else(|| io::Error::other("it is not a PNG, JPEG, GIF or SVG file"))?;
        if format == "svg+xml" && str::from_utf8(&bytes).is_ok() {
            // Git may convert the line endings, which must not change the report.
            bytes.retain(|byte| *byte != b'\r');
        }
        let data_url = format!("data:image/{format};base64,{}", BASE64_STANDARD.encode(bytes));
        Ok(ImageFile { data_url, url })
    }
}

/// The media subtype of an image. The contents decide, so that no other file, such as `.env`, can end up in a report.
fn format(path: &Path, bytes: &[u8]) -> Option<&'static str> {
    let is_named_svg = path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("svg"));
    match bytes {
        [0x89, b'P', b'N', b'G', ..] => Some("png"),
        [0xff, 0xd8, 0xff, ..] => Some("jpeg"),
        [b'G', b'I', b'F', b'8', ..] => Some("gif"),
        _ if is_named_svg && decode_lossy(bytes).contains("<svg") => Some("svg+xml"),
        _ => None,
    }
}
