// The text that describes a node: its role, its disk and clock, and a client's latest operation.

import { clockWords, tellsEpoch } from "../run/words.js";

export const fit = (text, length) => (text.length <= length ? text : `${text.slice(0, length - 1)}…`);

// `leader · epoch 3 · isolated`
export function nodeWords(node) {
  if (node.dead) return node.starting ? "starting" : "crashed";
  const words = [];
  if (node.role && !node.client) words.push(node.role);
  if (node.epoch !== null && !node.client && !tellsEpoch(node)) words.push(`epoch ${node.epoch}`);
  if (node.paused) words.push("paused");
  if (node.isolated) words.push("isolated");
  return words.join(" · ");
}

// Describe the node's disk and clock, if there is anything unusual about them.
export function markWordsOf(node) {
  const words = [];
  if (LOOKS.disks[node.disk]) words.push(LOOKS.disks[node.disk].words);
  else if (node.disk === "saved" && node.dead) words.push("disk intact");
  const clock = clockWords(node);
  if (clock) words.push(`clock ${clock}`);
  return words.join(" · ");
}

// A client's current or most recent operation, such as `✓ Put('x', 1)`.
export function operationWords(node) {
  const o = node.asked[node.asked.length - 1] ?? node.last;
  if (!o) return "";
  const sign = o.t1 === null ? "…" : ({ ok: "✓", fail: "✗", info: "?" }[o.outcome] ?? "");
  return `${sign} ${o.text}`;
}
