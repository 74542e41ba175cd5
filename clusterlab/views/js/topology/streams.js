// Draws a stream as a row of records with their offsets. A bar marks how far its reader has consumed it.
// See figures.js for shapes.

import { captionShape, charsIn, SMALL_CHAR } from "./shape_parts.js";
import { shortenAll } from "./shorten.js";
import { BODY_HEIGHT, BODY_TOP } from "./sizes.js";

const RECORD_WIDTHS = [26, 64]; // px for the narrowest and the widest record
const OFFSET_CHAR = 7.6;
const GAP = 4; // px between records, which leaves room for the bar

const lagOf = ({ end, offset }) => Math.max(0, end - offset);

export function streamShapes([stream], width, { allOf }) {
  const { name, items, first, end, offset, reader } = stream;
  const labels = allOf("stream", name).flatMap((other) => other.items.map((item) => item.label));
  const wanted = Math.max(OFFSET_CHAR * String(end).length, ...labels.map((label) => SMALL_CHAR * label.length));
  const w = Math.max(RECORD_WIDTHS[0], Math.min(RECORD_WIDTHS[1], wanted + 9));
  const short = shortenAll(labels, charsIn(w - 4, SMALL_CHAR));
  const room = charsIn(width + GAP, w + GAP);
  // Most of the room goes to the records that are waiting, if there are enough of them.
  const skipped = Math.max(0, Math.min(offset - first - Math.floor(room / 3), items.length - room));
  const shown = items.slice(skipped, skipped + room);
  const lag = `lag ${lagOf(stream).toLocaleString("en-US")}`;
  const captions = reader === null ? [`no reader · ${lag}`] : [`read by ${reader} · ${lag}`, `${reader} · ${lag}`];
  const shapes = [captionShape(width, ...[...captions, lag].map((text) => `${name} · ${text}`))];
  const box = { y: BODY_TOP, h: BODY_HEIGHT };
  if (!shown.length) return [...shapes, { key: "track", kind: "track", x: 0, w: width, ...box }];
  shown.forEach(({ label, group, shade }, i) => {
    const at = first + skipped + i;
    const texts = [
      [short.get(label), w / 2, 12.5, "name middle"],
      [String(at), w / 2, 25.5, "tiny middle"],
    ];
    const style = { kind: at < offset ? "solid" : "outline", shade, value: `${label} ${group}`, texts };
    shapes.push({ key: `record ${at}`, x: i * (w + GAP), w, ...box, ...style });
  });
  const before = Math.max(0, Math.min(shown.length, offset - first - skipped));
  const bar = { x: before * (w + GAP) - GAP / 2 - 1.25, y: BODY_TOP - 2, w: 2.5, h: BODY_HEIGHT + 3 };
  return [...shapes, { key: "offset", kind: "bar", ...bar }];
}

export function describeStream(stream) {
  const { name, items, first, end, offset, reader } = stream;
  const next = items.slice(Math.max(0, offset - first)).slice(0, 4);
  const parts = [`${name}: ${end} ${end === 1 ? "record" : "records"}`, `offset ${offset}`, `lag ${lagOf(stream)}`];
  if (reader !== null) parts.push(`read by ${reader}`);
  return parts.join(", ") + (next.length ? `; next: ${next.map(({ label }) => label).join(", ")}` : "");
}
