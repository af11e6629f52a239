//! Readers for the files that users supply.
//!
//! Such files come from editors, spreadsheets and terminals, so their encoding, line endings and separators vary. [`Table`]
//! streams the rows of a delimited file, [`read_text`] loads any other text within a size limit, and [`excerpt()`] makes a
//! piece of the input safe to quote in an error message.

mod command;
mod credentials;
mod decoder;
mod dockerfile;
mod dotenv;
mod excerpt;
mod file;
mod harmless;
mod history;
mod lines;
mod listing;
mod number;
mod references;
mod table;
#[cfg(test)]
mod tests;

pub(crate) use command::hidden_arguments;
pub(crate) use credentials::{Credential, MASK, credentials, is_switch};
pub use credentials::{credentials_in_line, is_secret_name, without_passwords};
pub(crate) use decoder::Decoder;
pub use decoder::{NotText, decode, decode_lossy, read_text, text_of, with_line_feeds};
pub use dockerfile::{Dockerfile, ImageSettings};
pub(crate) use dotenv::dotenv_readings;
pub use dotenv::{dotenv, harmless_dotenv};
pub use excerpt::excerpt;
pub use file::{MIB, read_file};
pub(crate) use harmless::{is_harmless, is_path, is_prose};
pub use history::{HistoryFileError, MAX_HISTORY_BYTES, read_history};
pub use listing::masked_listing;
pub use number::{NumberError, NumberFormat};
pub use table::{Header, Row, Rows, Table, TableError};
