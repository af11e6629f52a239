//! Renders figures as inline SVG and queues their PNG files.

use std::num::NonZero;
use std::thread;

use super::document::Legend;
use crate::ReportError;
use crate::charts::Scene;
use crate::charts::against_quorum::Whiskers;
use crate::layout::document::{Block, Figure, Table};
use labctl_metrics::Interval;

/// The PNG files to draw, in the order of the report.
#[derive(Debug, Default)]
pub struct Figures(Vec<(&'static str, Scene)>);

/// Converts an interval to error bars. Returns `None` if it has neither bound.
pub fn whiskers(Interval { lower, upper }: Interval) -> Option<Whiskers> {
    if lower.is_none() && upper.is_none() { None } else { Some(Whiskers { lower, upper }) }
}

/// Adds a version for phone screens to a figure.
pub(crate) fn with_phone_version(mut block: Block, scene: &Scene) -> Result<Block, ReportError> {
    if let Block::Figure(figure) = &mut block {
        figure.phone_svg = Some(scene.svg(&figure.legend.caption)?);
    }
    Ok(block)
}

impl Figures {
    /// Queues a PNG file.
    pub(crate) fn picture(&mut self, file: &'static str, scene: Scene) {
        self.0.push((file, scene));
    }

    /// Renders `page` as SVG and queues `picture` as a PNG file.
    pub fn add(&mut self, legend: Legend, page: &Scene, picture: Scene, table: Table) -> Result<Block, ReportError> {
        self.picture(legend.file, picture);
        let svg = page.svg(&legend.caption)?;
        Ok(Block::Figure(Figure { legend, svg, width: page.width(), phone_svg: None, table }))
    }

    /// Draws the queued PNG files and returns them in order, with their names. This dominates rendering time, so it
    /// uses one thread per CPU.
    pub fn draw(&self) -> Result<Vec<(&'static str, Vec<u8>)>, ReportError> {
        let threads = thread::available_parallelism().map_or(1, NonZero::get);
        let chunks = self.0.chunks(self.0.len().div_ceil(threads).max(1));
        thread::scope(|scope| {
            let workers: Vec<_> = chunks.map(|scenes| scope.spawn(|| draw_each(scenes))).collect();
            let mut files = Vec::new();
            for worker in workers {
                files.extend(worker.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?);
            }

            fn draw_each(scenes: &[(&'static str, Scene)]) -> Result<Vec<(&'static str, Vec<u8>)>, ReportError> {
                scenes.iter().map(|(name, scene)| Ok((*name, scene.png()?))).collect()
            }
            Ok(files)
        })
    }
}
