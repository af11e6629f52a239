//! Whether plotted runs were real or simulated. An image must say so, because it is also used outside the report.

use labctl_core::config::ExperimentName;

use crate::ExperimentFigures;

/// The origin of the runs in a plot.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Origin {
    #[default]
    Measured,
    Simulated,
    Mixed,
}

impl Origin {
    /// Each item says whether one run or experiment was simulated.
    pub fn of(are_simulated: impl IntoIterator<Item = bool>) -> Self {
        let origins =
            are_simulated.into_iter().map(|is_simulated| if is_simulated { Self::Simulated } else { Self::Measured });
        origins.reduce(|a, b| if a == b { a } else { Self::Mixed }).unwrap_or_default()
    }

    /// The adjective for the runs, which are drawn as solid lines.
    pub const fn solid(self) -> &'static str {
        match self {
            Self::Measured => "measured",
            Self::Simulated => "simulated",
            Self::Mixed => "real or simulated",
        }
    }

    /// The adjective for the model's dashed lines. "Simulated" distinguishes them only from real runs.
    pub const fn dashed(self) -> &'static str {
        match self {
            Self::Measured => "simulated",
            Self::Simulated | Self::Mixed => "predicted",
        }
    }
}

/// The names of the experiments that have a simulated run.
pub(super) fn simulations<'a>(experiments: impl Iterator<Item = &'a ExperimentFigures>) -> Vec<ExperimentName> {
    experiments
        .filter(|experiment| experiment.runs.iter().any(|run| run.manifest.backend.is_virtual_time()))
        .map(|experiment| experiment.name.clone())
        .collect()
}
