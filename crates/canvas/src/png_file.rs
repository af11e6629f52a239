//! Antialiases a bitmap and encodes it as a PNG file.

/// Averages each square of two by two pixels (three bytes each) into one. The width is even.
pub(crate) fn halved(pixels: &[u8], width: usize) -> Vec<u8> {
    /// Most of a plot is white, so rows are examined in blocks and white blocks are skipped.
    const WHITE: [u8; 32 * 6] = [255; 32 * 6];
    let mean = |a: u8, b: u8, c: u8, d: u8| ((u16::from(a) + u16::from(b) + u16::from(c) + u16::from(d) + 2) / 4) as u8;
    let mut out = Vec::with_capacity(pixels.len() / 4);
    for two_rows in pixels.chunks_exact(2 * width * 3) {
        let (upper, lower) = two_rows.split_at(width * 3);
        for (upper, lower) in upper.chunks(WHITE.len()).zip(lower.chunks(WHITE.len())) {
            if upper == WHITE && lower == WHITE {
                out.extend_from_slice(&WHITE[..WHITE.len() / 2]);
                continue;
            }
            for ([r, g, b, r2, g2, b2], [r3, g3, b3, r4, g4, b4]) in
                upper.as_chunks::<6>().0.iter().zip(lower.as_chunks::<6>().0)
            {
                out.extend_from_slice(&[mean(*r, *r2, *r3, *r4), mean(*g, *g2, *g3, *g4), mean(*b, *b2, *b3, *b4)]);
            }
        }
    }
    out
}

/// Flat colours compress best unfiltered.
pub(crate) fn encode(pixels: &[u8], width: usize, height: usize) -> Result<Vec<u8>, png::EncodingError> {
    let mut file = Vec::new();
    let mut encoder = png::Encoder::new(&mut file, width as u32, height as u32);
    encoder.set_color(png::ColorType::Rgb);
    // The default level takes six times as long, for a third fewer bytes. `Compression::Fast` produces far larger files.
    encoder.set_deflate_compression(png::DeflateCompression::Level(1));
    encoder.set_filter(png::Filter::NoFilter);
    encoder.write_header().and_then(|mut image| image.write_image_data(pixels))?;
    Ok(file)
}
