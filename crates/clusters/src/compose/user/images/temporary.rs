//! Removes the images that were built for one submission, even if labctl is killed in between.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use super::names::{built_images, prefix, remove_images};
use crate::folder::OwnedFolder;

/// Has the prefix of the images' names, and then each image that already existed, one per line.
const RECORD: &str = "temporary-images";

/// The images that are built from a Compose file while this value exists. Dropping it removes them, which blocks.
#[derive(Debug)]
pub struct TemporaryImages(OwnedFolder);

impl TemporaryImages {
    /// # Errors
    /// If the temporary directory is not writable.
    pub fn of(compose_file: &Path) -> io::Result<Self> {
        let folder = OwnedFolder::new()?;
        let lines: Vec<String> = [prefix(compose_file)].into_iter().chain(built_images()).collect();
        // A part of the record would make existing images look new.
        let staged = folder.path().join("staged");
        fs::write(&staged, lines.join("\n"))?;
        fs::rename(staged, folder.path().join(RECORD))?;
        Ok(Self(folder))
    }
}

impl Drop for TemporaryImages {
    fn drop(&mut self) {
        remove_images(new_images(self.0.path()).iter());
    }
}

/// Removes the images of the record in `folder`, if it has one. Returns false if a container still uses an image.
pub(crate) fn remove_recorded_images(folder: &Path) -> bool {
    remove_images(new_images(folder).iter());
    new_images(folder).is_empty()
}

fn new_images(folder: &Path) -> BTreeSet<String> {
    let Ok(record) = fs::read_to_string(folder.join(RECORD)) else { return BTreeSet::new() };
    let prefix = record.lines().next().unwrap_or(RECORD);
    let mut images = built_images();
    images.retain(|image| image.starts_with(prefix) && record.lines().all(|existing| existing != image));
    images
}
