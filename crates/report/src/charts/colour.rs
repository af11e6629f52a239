//! The colours of every figure and of the page around them.

/// A colour by its role. Each has a light and a dark value: PNG files are light, SVG
/// figures follow the page through a CSS variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Colour {
    /// Text and the strongest lines.
    Ink,
    /// Secondary text, axes and ticks.
    Muted,
    /// Grid lines.
    Grid,
    /// The background.
    Paper,
    /// A neutral fill, such as that of a matching cell.
    Surface,
    /// Marks of a series.
    Hue(Hue),
    /// Text in the colour of a series, dark (or light) enough to read.
    Text(Hue),
}

/// The colour-blind-safe palette of Okabe and Ito, "Color Universal Design" (2008). Yellow is omitted because it is too
/// pale for lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hue {
    Blue,
    Sky,
    Green,
    Orange,
    Vermillion,
    Purple,
}

impl Hue {
    const ALL: [Self; 6] = [Self::Blue, Self::Sky, Self::Green, Self::Orange, Self::Vermillion, Self::Purple];

    /// Returns the colour of a quorum, which is the same in every figure. Colours repeat after six quorums, so lines
    /// are also labelled.
    pub(crate) fn of_quorum(quorum: u32) -> Self {
        Self::ALL[(quorum as usize + Self::ALL.len() - 1) % Self::ALL.len()]
    }

    /// Returns the CSS class name.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Blue => "blue",
            Self::Sky => "sky",
            Self::Green => "green",
            Self::Orange => "orange",
            Self::Vermillion => "vermillion",
            Self::Purple => "purple",
        }
    }

    /// Returns the mark and text colours of the light theme, followed by those of the dark theme.
    const fn values(self) -> [u32; 4] {
        match self {
            Self::Blue => [0x0072B2, 0x005F95, 0x3D94D6, 0x6FB3E6],
            Self::Sky => [0x56B4E9, 0x1C74A8, 0x8FD0F5, 0x9FD8F8],
            Self::Green => [0x009E73, 0x007555, 0x2CC295, 0x3FCFA4],
            Self::Orange => [0xE69F00, 0x8C6000, 0xE8A612, 0xF0B432],
            Self::Vermillion => [0xD55E00, 0xA94A00, 0xF07F32, 0xF79450],
            Self::Purple => [0xCC79A7, 0x9C4475, 0xE09BC4, 0xE8AED0],
        }
    }
}

impl Colour {
    fn all() -> impl Iterator<Item = Self> {
        [Self::Ink, Self::Muted, Self::Grid, Self::Paper, Self::Surface]
            .into_iter()
            .chain(Hue::ALL.map(Self::Hue))
            .chain(Hue::ALL.map(Self::Text))
    }

    /// Returns the stem and suffix of the CSS variable, and the light and dark values.
    const fn parts(self) -> ([&'static str; 2], [u32; 2]) {
        match self {
            Self::Ink => (["ink", ""], [0x1A1A1A, 0xE8E8E6]),
            Self::Muted => (["muted", ""], [0x5A5A5A, 0xA8A8A6]),
            Self::Grid => (["grid", ""], [0xE2E2E2, 0x35373A]),
            Self::Paper => (["paper", ""], [0xFFFFFF, 0x15171A]),
            Self::Surface => (["surface", ""], [0xF1F1EF, 0x222529]),
            Self::Hue(hue) => ([hue.name(), ""], [hue.values()[0], hue.values()[2]]),
            Self::Text(hue) => ([hue.name(), "-text"], [hue.values()[1], hue.values()[3]]),
        }
    }

    /// Returns the RGB value in the light theme. Values are unique, so that [`themed`] can recognize each colour.
    pub(super) const fn light(self) -> (u8, u8, u8) {
        rgb(self.parts().1[0])
    }

    const fn dark(self) -> (u8, u8, u8) {
        rgb(self.parts().1[1])
    }

    fn variable(self) -> String {
        format!("--{}", self.parts().0.concat())
    }
}

const fn rgb(value: u32) -> (u8, u8, u8) {
    let [_, red, green, blue] = value.to_be_bytes();
    (red, green, blue)
}

fn hex((red, green, blue): (u8, u8, u8)) -> String {
    format!("#{red:02X}{green:02X}{blue:02X}")
}

/// Replaces the colours in an SVG element with CSS variables, keeping the light values as fallbacks.
pub(super) fn themed(svg: &str) -> String {
    Colour::all().fold(svg.to_owned(), |svg, colour| {
        let plain = hex(colour.light());
        svg.replace(&format!("\"{plain}\""), &format!("\"var({},{plain})\"", colour.variable()))
    })
}

/// Returns the CSS variable declarations for the light and the dark theme.
pub fn variables() -> (String, String) {
    (declarations(Colour::light), declarations(Colour::dark))
}

fn declarations(theme: fn(Colour) -> (u8, u8, u8)) -> String {
    Colour::all().map(|colour| format!("{}:{};", colour.variable(), hex(theme(colour)))).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Relative luminance by WCAG 2.2.
    fn luminance((red, green, blue): (u8, u8, u8)) -> f64 {
        let linear = |channel: u8| {
            let share = f64::from(channel) / 255.0;
            if share <= 0.04045 { share / 12.92 } else { ((share + 0.055) / 1.055).powf(2.4) }
        };
        0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue)
    }

    fn contrast(a: (u8, u8, u8), b: (u8, u8, u8)) -> f64 {
        let (a, b) = (luminance(a), luminance(b));
        (a.max(b) + 0.05) / (a.min(b) + 0.05)
    }

    #[test]
    fn text_has_the_contrast_that_wcag_asks_for() {
        let texts = [Colour::Ink, Colour::Muted].into_iter().chain(Hue::ALL.map(Colour::Text));
        for text in texts {
            for (paper, tone) in [(Colour::Paper, "paper"), (Colour::Surface, "surface")] {
                assert!(contrast(text.light(), paper.light()) >= 4.5, "{text:?} on light {tone}");
                assert!(contrast(text.dark(), paper.dark()) >= 4.5, "{text:?} on dark {tone}");
            }
        }
    }

    #[test]
    fn light_values_are_unique() {
        let values: BTreeSet<_> = Colour::all().map(Colour::light).collect();
        assert_eq!(values.len(), Colour::all().count());
    }

    #[test]
    fn the_first_six_quorums_have_distinct_hues() {
        let hues: BTreeSet<_> = (0..6).map(Hue::of_quorum).collect();
        assert_eq!(hues.len(), 6);
    }

    #[test]
    fn a_known_colour_becomes_a_variable_and_others_stay() {
        let svg = r##"<line stroke="#0072B2"/><line stroke="#123456"/>"##;
        assert_eq!(themed(svg), r##"<line stroke="var(--blue,#0072B2)"/><line stroke="#123456"/>"##);
    }
}
