//! Keeps the released names of renamed types.

/// Declares each former name as a deprecated alias of the current one.
#[doc(hidden)]
#[macro_export]
macro_rules! former_names {
    ($($former:ident $(<$lifetime:lifetime>)? = $current:ident;)+) => {$(
        #[doc = concat!("The former name of [`", stringify!($current), "`].")]
        #[deprecated(note = "renamed; the documentation of this alias gives the new name")]
        pub type $former $(<$lifetime>)? = $current $(<$lifetime>)?;
    )+};
}
