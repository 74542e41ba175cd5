// Small shapes that several kinds of figures use. See figures.js for what a shape is.

import { fit } from "./node_text.js";

export const CAPTION_CHAR = 6.9; // px per character
export const SMALL_CHAR = 7.3;

export const charsIn = (width, char) => Math.max(1, Math.floor(width / char));
export const textShape = (key, text, x, y, style) => ({ key, kind: "text", x, y, texts: [[text, 0, 0, style]] });

// The first of these captions that fits.
export function captionShape(width, ...texts) {
  const chars = charsIn(width + 8, CAPTION_CHAR - 0.3);
  return textShape("caption", texts.find((text) => text.length <= chars) ?? fit(texts.at(-1), chars), 0, 10, "caption");
}

export const differsShape = (x, y) => ({
  key: "differs",
  kind: "alert",
  x,
  y,
  w: 14,
  h: 14,
  texts: [["≠", 7, 11.2, "name middle"]],
  over: true,
});

// The mark of the client with this number, as {d, color}. It appears on the client and on the entries that it wrote.
export function writerMark(number) {
  const { color, corners } = PALETTE.writers[number % PALETTE.writers.length];
  const points = corners.map(([x, y]) => `${3.2 * x} ${3.2 * y}`);
  return { d: points.length ? `M${points.join(" L")} Z` : "M-3.2 0 a3.2 3.2 0 1 0 6.4 0 a3.2 3.2 0 1 0 -6.4 0", color };
}

export const writerShape = (key, number, x, y) => ({ key, kind: "writer", x, y, ...writerMark(number), over: true });
