// What the marks in the rows mean. Tooltips say it, and so does a key below the rows if Details is on.

import { hidesInLog } from "../hiding.js";
import { MATCH_MARK, NEXT_MARK } from "./logs.js";
import { textShape } from "./shape_parts.js";
import { textWidth } from "./text_width.js";

export const UNHEARD = "committed, but this node doesn't know";
export const RETRY = "retry: both copies count as one";
export const ERASED_BY_CRASH = "lost in a crash";
const BOX = { w: 13, h: 12 };
const inLog = (test) => (shape) => shape.key.includes("\u0000log ") && test(shape);
const ofKind = (wanted) => inLog(({ kind }) => kind === wanted);
const named = (name) => inLog(({ key }) => key.endsWith(`\u0000${name}`));
const pointer = (d) => ({ kind: "pointer", d, dx: 8, dy: 6 });

// Each entry is [which shapes it explains, its text, a sample]. If there is no room, the first ones are left out.
const entriesFor = ({ epochWord, lostWords, commits }) => [
  [
    inLog(({ tab }) => tab),
    `entry's ${epochWord}`,
    { kind: "neutral", ...BOX, texts: [["1", 6.5, 10.5, "tiny middle"]] },
  ],
  [named("applied"), "applied up to here", { kind: "bar", w: 2.5, h: 13, dx: 8, dy: -1 }],
  [named("match"), "matchIndex", pointer(MATCH_MARK)],
  [named("next"), "nextIndex", pointer(NEXT_MARK)],
  [(shape) => commits && ofKind("solid")(shape), "committed", { kind: "neutral", ...BOX }],
  [ofKind("unheard"), UNHEARD, { kind: "unheard", ...BOX, color: "#8a9199" }],
  [ofKind("outline"), "uncommitted", { kind: "empty", ...BOX }],
  [ofKind("refused"), "refused", { kind: "refused", ...BOX, texts: [["–", 6.5, 9, "tiny middle"]] }],
  [ofKind("overwritten"), "discarded", { kind: "overwritten", ...BOX, d: "M2 5.5 H11" }],
  [ofKind("lost"), ERASED_BY_CRASH, { kind: "lost", ...BOX, d: "M2 5.5 H11" }],
  [ofKind("gone"), lostWords, { kind: "gone", ...BOX }],
  [inLog(({ isRetry }) => isRetry), RETRY, { kind: "text", texts: [["↻", 7, 10.5, "name middle"]] }],
  [({ kind }) => kind === "alert", "differs", { kind: "alert", w: 12, h: 12, texts: [["≠", 6, 10, "tiny middle"]] }],
];

// What one shape means, or "" if it needs no explanation.
export function meaningOf(shape, words) {
  const [, ...marks] = entriesFor(words);
  return [shape.about, marks.find(([explains]) => explains(shape))?.[1]].filter(Boolean).join(": ");
}

// `area` is {left, top, width, lines, pitch, font}.
// `seen` remembers the states of entries that have occurred. They come and go too fast for the key to follow.
// With `only`, the key is limited to those texts.
export function keyShapes(shapes, area, words, seen, only) {
  const wanted = entriesFor(words).filter(
    ([, text]) => (!only || only.includes(text)) && !hidesInLog(words.hidden, text),
  );
  const entries = wanted.filter(([explains, text]) => seen.has(text) || shapes.some(explains));
  for (const [, text] of entries) if (/committed|refused/.test(text)) seen.add(text);
  while (entries.length && flow(entries, area).at(-1).line >= Math.max(1, area.lines)) entries.shift();
  return flow(entries, area).flatMap(({ x, line }, i) => {
    const [, text, { dx = 0, dy = 0, ...sample }] = entries[i];
    const y = area.top + line * area.pitch;
    return [
      { key: `sample ${text}`, ...sample, x: x + dx, y: y + dy },
      textShape(`key ${text}`, text, x + 17, y + 10.5, "caption"),
    ];
  });
}

// Place the entries from left to right, and wrap them like words.
function flow(entries, { left, width, font }) {
  let [x, line] = [0, 0];
  return entries.map(([, text]) => {
    const needed = 17 + textWidth(text, `12px ${font}`);
    if (x && x + needed > width) [x, line] = [0, line + 1];
    const place = { x: left + x, line };
    x += needed + 10;
    return place;
  });
}
