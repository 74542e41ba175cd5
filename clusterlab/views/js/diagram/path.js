// Highlights a chain of events, such as a request's critical path, with the duration of each hop (see views/paths.py).

import { drawPath, forBackground, writeText } from "../dom.js";
import { AXIS, GUTTER, TOP } from "./margins.js";

const COLOR = "#7B4FA8";
const SHORTEST_WAIT_MS = 0.05; // a shorter wait would be labeled 0.0 ms
const LINE_HEIGHT = 15;

const duration = (ms) => `${ms.toFixed(1)} ms`;
const isLabeled = (hop) => hop.name !== "wait" || hop.to[1] - hop.from[1] >= SHORTEST_WAIT_MS;
const totalMs = (hops) => hops.at(-1).to[1] - hops[0].from[1];

// Return the time range that shows a whole path, with a margin for its labels.
export function rangeOf(hops) {
  const margin = 0.08 * totalMs(hops) || 1;
  return [hops[0].from[1] - margin, hops.at(-1).to[1] + margin];
}

export function describePath(hops) {
  const parts = hops.filter(isLabeled).map(({ name, from, to }) => `${name} ${duration(to[1] - from[1])}`);
  return `The highlighted path takes ${duration(totalMs(hops))}: ${parts.join(", ")}.`;
}

export function drawHops({ c, hops, chosen, theme, x, y, width, height }) {
  if (!hops || chosen) return;
  c.beginPath();
  c.rect(GUTTER, TOP, width - GUTTER, height - TOP - AXIS);
  drawPath(c, null, { fill: theme.ground, alpha: 0.3 });
  const place = ([node, ms]) => [x(ms), y.get(node) ?? TOP];
  c.beginPath();
  c.moveTo(...place(hops[0].from));
  for (const hop of hops) c.lineTo(...place(hop.to));
  drawPath(c, null, { line: forBackground(COLOR, theme), width: 4, cap: "round" });
  for (const point of [hops[0].from, ...hops.map((hop) => hop.to)]) {
    c.beginPath();
    c.arc(...place(point), 6, 0, 7);
    drawPath(c, null, { fill: forBackground(COLOR, theme) });
  }

  c.font = `600 13px ${theme.font}`;
  const middle = x(hops[0].from[1] + totalMs(hops) / 2);
  writeText(c, `Total: ${duration(totalMs(hops))}`, middle, 16, theme.ink, "center", theme.ground);
  let taken = -Infinity; // the right edge of the previous label
  for (const { name, from, to } of hops.filter(isLabeled)) {
    const [[x1, y1], [x2, y2]] = [place(from), place(to)];
    const lines = [duration(to[1] - from[1])];
    if (c.measureText(name).width + 6 < x2 - x1) lines.unshift(name);
    const half = Math.max(...lines.map((text) => c.measureText(text).width)) / 2 + 3;
    const [center, top] = [(x1 + x2) / 2, (y1 + y2 - lines.length * LINE_HEIGHT) / 2];
    if (center - half < taken) continue; // zooming in makes room
    taken = center + half;
    c.beginPath();
    c.roundRect(center - half, top - 1, 2 * half, lines.length * LINE_HEIGHT + 2, 4);
    drawPath(c, null, { fill: theme.ground, line: forBackground(COLOR, theme) });
    for (const [i, text] of lines.entries())
      writeText(c, text, center, top + 12 + i * LINE_HEIGHT, theme.ink, "center");
  }
}
