//! The arguments of `labctl check-history`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use labctl_core::config::Guarantee;

use super::Format;

/// `labctl check-history`.
#[derive(Debug, Args)]
pub struct CheckHistory {
    /// A CSV file with the columns session,op,key,value,start_us,end_us,outcome, or a Jepsen register history in EDN
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Guarantees whose violation causes exit status 1, separated by commas [default: all]
    #[arg(long, value_name = "GUARANTEE", value_delimiter = ',', value_parser = guarantee_parser())]
    pub require: Vec<Guarantee>,
    /// Draw each counterexample as a timeline in DIR/GUARANTEE.svg
    #[arg(long, value_name = "DIR")]
    pub timelines: Option<PathBuf>,
    /// Also save the history in Jepsen's EDN format
    #[arg(long, value_name = "FILE")]
    pub export_jepsen: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    pub format: Format,
}

fn guarantee_parser() -> impl TypedValueParser<Value = Guarantee> {
    PossibleValuesParser::new(Guarantee::ALL.map(Guarantee::name)).try_map(|name| name.parse::<Guarantee>())
}
