// The text that describes a node: its role, its disk and clock, and a client's latest operation.

import { describeSkew, labelHasEpoch } from "../run/descriptions.js";

const OUTCOMES = { ok: "done", fail: "failed", info: "unconfirmed" };

export const fit = (text, length) => (text.length <= length ? text : `${text.slice(0, length - 1)}…`);

// `leader · epoch 3 · isolated`
export function nodeHeadline(node) {
  if (node.dead) return node.starting ? "starting" : "crashed";
  const text = [];
  if (node.role && !node.client) text.push(node.role);
  if (node.epoch !== null && !node.client && !node.hidesEpoch && !labelHasEpoch(node))
    text.push(`${node.epochName ?? "epoch"} ${node.epoch}`);
  if (node.paused) text.push("paused");
  if (node.isolated) text.push("isolated");
  return text.join(" · ");
}

// Describe the node's disk and clock, if there is anything unusual about them.
export function describeMarks(node) {
  const text = [];
  if (PALETTE.disks[node.disk]) text.push(PALETTE.disks[node.disk].words);
  else if (node.disk === "saved" && node.dead) text.push("disk intact");
  const clock = describeSkew(node);
  if (clock) text.push(`clock ${clock}`);
  return text.join(" · ");
}

// A client's current or most recent operation, such as `done: Put('x', 1)`. claims.py uses the same words.
export function describeOperation(node) {
  const o = node.asked[node.asked.length - 1] ?? node.last;
  if (!o) return "";
  return `${o.t1 === null ? "waiting" : OUTCOMES[o.outcome]}: ${o.text}`;
}
