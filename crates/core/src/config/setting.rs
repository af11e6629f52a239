//! The [`Setting`] trait, and the macros that declare the keys of `experiments.toml`.

use std::fmt;
use std::path::PathBuf;

use serde::de::{DeserializeOwned, IntoDeserializer};
use toml::de::DeValue;

use super::reader::{Fields, Problems};
use crate::model::{Accepted, Millis, accepts};

/// A type that a key of `experiments.toml` can have.
pub trait Setting: Sized {
    /// Reads the value of `key`, or returns `default` if the key is absent. An invalid value is reported and replaced
    /// by `default`, so that validation can continue.
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self;
}

/// Declares one table of `experiments.toml`: a struct with all its settings.
///
/// Each field declares a setting's documentation, key, type and default. The type defines the accepted values. These
/// options may follow the default, in this order:
///
/// - `key "..."`: its key in TOML, if that is not the field's name;
/// - `read_by f`: a function instead of [`Setting::read`];
/// - `words "{} writes"`: its phrase in the experiment's one-line summary;
/// - `words_if_changed "..."`: a phrase used only if the value differs from the default;
/// - `words_if_given "..."`: a phrase used only if an optional setting has a value.
///
/// A new setting needs `#[serde(default, skip_serializing_if = "is_default")]`, so that old manifests remain readable
/// and configurations that do not use it keep their SHA-256.
#[macro_export]
macro_rules! settings {
    (
        $(#[$table:meta])*
        $visibility:vis struct $name:ident {
            $(
                $(#[$($attribute:tt)*])*
                $field:ident: $type:ty = $default:expr
                    $(, key $key:literal)?
                    $(, read_by $reader:path)?
                    $(, words $words:literal)?
                    $(, words_if_changed $words_if_changed:literal)?
                    $(, words_if_given $words_if_given:literal)?;
            )+
        }
    ) => {
        $(#[$table])*
        $visibility struct $name {
            $($(#[$($attribute)*])* pub $field: $type,)+
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default,)+ }
            }
        }

        impl $name {
            /// Reads the known keys of a table. The caller reports unknown keys.
            pub(crate) fn read_from(
                fields: &mut $crate::config::Fields<'_>,
                default: Self,
                problems: &mut $crate::config::Problems<'_>,
            ) -> Self {
                Self {
                    $($field: settings!(@reader $($reader)?)(
                        fields, settings!(@key $field $($key)?), default.$field, problems,
                    ),)+
                }
            }

            /// Each key with its documentation and the source text of its default.
            #[allow(dead_code, reason = "not every table has generated documentation")]
            pub fn help() -> Vec<(&'static str, String, &'static str)> {
                vec![$((
                    settings!(@key $field $($key)?),
                    String::new() $(+ settings!(@help $($attribute)*))*,
                    stringify!($default),
                ),)+]
            }

            /// The phrases declared with the `words` options.
            #[allow(dead_code, reason = "system tables use `SystemConfig::in_words` instead")]
            $visibility fn in_words(&self) -> Vec<String> {
                #[allow(unused_mut, unused_variables, reason = "a table may have no setting with words")]
                let (mut parts, default) = (Vec::new(), Self::default());
                $(
                    $(parts.push(format!($words, self.$field));)?
                    $(if self.$field != default.$field {
                        parts.push(format!($words_if_changed, self.$field));
                    })?
                    $(if let Some(value) = &self.$field {
                        parts.push(format!($words_if_given, value));
                    })?
                )+
                parts
            }
        }

        impl $crate::config::Setting for $name {
            fn read(
                fields: &mut $crate::config::Fields<'_>,
                key: &'static str,
                default: Self,
                problems: &mut $crate::config::Problems<'_>,
            ) -> Self {
                let mut table = fields.table(key, problems);
                let read = Self::read_from(&mut table, default, problems);
                table.finish(problems);
                read
            }
        }
    };
    (@reader) => { $crate::config::Setting::read };
    (@reader $reader:path) => { $reader };
    (@help doc = $help:literal) => { $help };
    (@help $($other:tt)*) => { "" };
    (@key $field:ident) => { stringify!($field) };
    (@key $field:ident $key:literal) => { $key };
}
pub use settings;

/// Whether a setting can be omitted from a manifest.
pub fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// Implements `Accepted` and `Display` for an enum, using its `clap::ValueEnum` names.
#[macro_export]
macro_rules! choice {
    ($name:ident) => {
        $crate::model::accepts!($name: {
            let words = <Self as clap::ValueEnum>::value_variants().iter().map(ToString::to_string);
            $crate::model::one_of(&words.collect::<Vec<_>>())
        });

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                let value = clap::ValueEnum::to_possible_value(self);
                f.pad(value.as_ref().map_or("", |value| value.get_name()))
            }
        }
    };
}
pub use choice;

impl<T: Accepted + DeserializeOwned> Setting for T {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        fields.located(key, default, problems).value
    }
}

/// An optional setting.
impl<T: Accepted + DeserializeOwned> Setting for Option<T> {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        fields.optional(key, problems).value.or(default)
    }
}

/// A list of distinct values. It may be empty only if its default is empty.
impl<T: Accepted + DeserializeOwned + PartialEq + fmt::Display> Setting for Vec<T> {
    fn read(fields: &mut Fields<'_>, key: &'static str, default: Self, problems: &mut Problems<'_>) -> Self {
        let Some(list) = fields.take(key) else {
            return default;
        };
        let (span, path) = (list.span(), format!("{}{key}", fields.path));
        problems.record(path.clone(), span.clone());
        let DeValue::Array(items) = list.into_inner() else {
            problems.refuse(span, &path, &format!("a list in brackets, each value {}", T::accepted()));
            problems.mark_wrong(path);
            return default;
        };
        if items.is_empty() && !default.is_empty() {
            problems.add(span, format!("{path} must have at least one value"));
        }
        let mut read = Self::new();
        for item in items {
            let span = item.span();
            match T::deserialize(item.into_deserializer()) {
                Ok(value) if read.contains(&value) => problems.add(span, format!("{path} lists {value} twice")),
                Ok(value) => {
                    problems.record(format!("{path}[{}]", read.len()), span);
                    read.push(value);
                }
                Err(_) => {
                    problems.refuse(span, &format!("{path}: each value"), &T::accepted());
                    problems.mark_wrong(path.clone());
                }
            }
        }
        read
    }
}

accepts!(Millis: format!("a number of milliseconds from {} to {}", Self::MIN, Self::MAX));
accepts!(u64: format!("a whole number from 0 to {}", i64::MAX));
accepts!(i64: "a whole number");
accepts!(bool: "true or false");
accepts!(String: "a string in quotes");
accepts!(PathBuf: "the path of a file, in quotes");
