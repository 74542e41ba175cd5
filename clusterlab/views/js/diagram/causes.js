// The happens-before relation (Lamport 1978): an event follows its cause and all earlier events on its node. These are
// the same two traversals as in core/trace.py.

import { drawPath, forBackground } from "../dom.js";
import { begins, ends } from "../run/search.js";
import { placeOf } from "../run/timeline.js";
import { AXIS, GUTTER, TOP } from "./margins.js";

const PAST_COLOR = "#0072B2";
const FUTURE_COLOR = "#E69F00";

const isNodeEvent = (r) => r.node !== null && r.kind !== "drop" && r.kind !== "duplicate"; // drops and duplicates are network events

// Return the seqs of the events that happened before an event.
function causalPast(records, seq) {
  const wanted = new Set([seq]);
  const nodes = new Set();
  const past = new Set();
  for (let i = Math.min(placeOf(records, seq), records.length - 1); i >= 0; i--) {
    const r = records[i];
    if (!wanted.has(r.seq) && !(isNodeEvent(r) && nodes.has(r.node))) continue;
    past.add(r.seq);
    if (isNodeEvent(r)) nodes.add(r.node);
    if (r.cause !== null) wanted.add(r.cause);
  }
  past.delete(seq);
  return past;
}

// Return the seqs of the events that an event happened before.
function causalFuture(records, seq) {
  const start = placeOf(records, seq);
  const first = records[start];
  const reached = new Set([seq]);
  const nodes = new Set(first && isNodeEvent(first) ? [first.node] : []);
  const future = new Set();
  for (let i = start + 1; i < records.length; i++) {
    const r = records[i];
    if (!reached.has(r.cause) && !(isNodeEvent(r) && nodes.has(r.node))) continue;
    future.add(r.seq);
    reached.add(r.seq);
    if (isNodeEvent(r)) nodes.add(r.node);
  }
  return future;
}

// Return an event's causal past and future, both as events (`past`, `future`) and as messages (`before`, `after`).
export function lightCone(records, record) {
  const past = causalPast(records, record.seq);
  const future = causalFuture(records, record.seq);
  const message = begins(record) ? record.seq : ends(record) ? record.cause : null;
  const before = new Set();
  const after = new Set();
  for (const r of records) {
    if (r.kind === "deliver" && r.cause !== null && past.has(r.seq)) before.add(r.cause);
    else if (begins(r) && future.has(r.seq)) after.add(r.seq);
  }
  return { seq: record.seq, record, message, past, future, before, after };
}

// --- in the space-time diagram ---

// Draw the selected event with its causes (solid, filled) and consequences (dashed, hollow), and fade everything else.
export function drawSelected(view, tiles) {
  const { c, history, theme, width, height, chosen } = view;
  if (!chosen) return;
  c.beginPath();
  c.rect(GUTTER, TOP, width - GUTTER, height - TOP - AXIS);
  drawPath(c, null, { fill: theme.ground, alpha: 0.78 });
  const lines = { before: view.path(), after: view.path(), self: view.path() };
  for (const m of tiles.overlapping(history, view.left, view.right)) {
    const path =
      m.seq === chosen.message
        ? lines.self
        : chosen.before.has(m.seq)
          ? lines.before
          : chosen.after.has(m.seq)
            ? lines.after
            : null;
    const line = path && tiles.lineOf(view, m);
    if (!line) continue;
    path.moveTo(line.x1, line.y1);
    path.lineTo(line.x2, line.y2);
  }
  drawPath(c, lines.before, { line: forBackground(PAST_COLOR, theme), width: 2, cap: "round" });
  drawPath(c, lines.after, { line: forBackground(FUTURE_COLOR, theme), width: 2, dash: [6, 5], cap: "round" });
  drawPath(c, lines.self, { line: theme.ink, width: 3, cap: "round" });
  drawCone(view, chosen);
}

function drawCone(view, chosen) {
  const { c, theme, records } = view;
  const dots = { past: view.path(), future: view.path() };
  for (const r of records) {
    const path = chosen.past.has(r.seq) ? dots.past : chosen.future.has(r.seq) ? dots.future : null;
    const at = path && view.placeOf(r);
    if (!at) continue;
    path.moveTo(at[0] + 2.5, at[1]);
    path.arc(...at, 2.5, 0, 7);
  }
  drawPath(c, dots.past, { fill: forBackground(PAST_COLOR, theme) });
  drawPath(c, dots.future, { fill: theme.ground, line: forBackground(FUTURE_COLOR, theme), width: 1.5 });
  const at = view.placeOf(chosen.record);
  if (!at) return;
  c.beginPath();
  c.arc(...at, 6, 0, 7);
  drawPath(c, null, { line: theme.ink, width: 2.5 });
}
