// The search box and its query language: kind:deliver node:n3 from:n1 to:n2 type:Ping text:"x = 1", and bare words. An
// event must match every word. Commas separate alternatives, as in kind:kill,restart.

import { button, consumeEvent, html, put, putText } from "../dom.js";
import { describeRecord } from "./descriptions.js";
import { firstWhere } from "./timeline.js";

export const SEARCH_HELP =
  "A search finds the events that match all of its words: kind:deliver, node:n3, from:n1, to:n2, type:MessageClass or " +
  'text:"some words". A bare word matches a message type, a note, a timer or a node. ' +
  "Commas separate alternatives, as in kind:kill,restart. Enter goes to the next match, and Shift+Enter to the previous one.";

const same = (a, b) => String(a ?? "").toLowerCase() === b;
const within = (a, b) =>
  String(a ?? "")
    .toLowerCase()
    .includes(b);
export const ends = (r) => r.kind === "deliver" || r.kind === "drop";
export const begins = (r) => r.kind === "send" || r.kind === "duplicate";

// The test for each key. `r` is a record, and `m` is the send record of its message, if it has one.
const KEYS = {
  kind: (r, m, value) => same(r.kind, value),
  node: (r, m, value) => same(r.node, value),
  from: (r, m, value) => same(begins(r) ? r.node : ends(r) || r.kind === "link" ? r.data.src : null, value),
  to: (r, m, value) => same(begins(r) || r.kind === "link" ? r.data.dst : ends(r) ? r.node : null, value),
  type: (r, m, value) => same(m?.data.type, value),
  text: (r, m, value) => within(describeRecord(r, m), value),
};

function bareWord(r, m, value) {
  const d = r.data;
  return same(r.node, value) || within(m?.data.type, value) || within(r.kind === "note" ? d.name : d.timer, value);
}

// Parse a query into {tests, problem}, where `problem` is an error message or "".
function parseSearch(query) {
  const tests = [];
  const found = (problem) => ({ tests, problem });
  for (const [, key, quoted, plain] of query.matchAll(/(?:([^\s:"]+):)?(?:"([^"]*)"?|(\S+))/g)) {
    const values = (quoted ?? plain)
      .toLowerCase()
      .split(quoted === undefined ? "," : "\u0000")
      .filter(Boolean);
    if (key === undefined && quoted === undefined && /^[a-z]+:$/i.test(plain))
      return found(
        `Add a value after ${plain}, as in ${EXAMPLES[plain.slice(0, -1).toLowerCase()] ?? "kind:deliver"}.`,
      );
    if (key !== undefined && !Object.hasOwn(KEYS, key.toLowerCase())) {
      const [keys, value] = [Object.keys(KEYS), plain ?? `"${quoted}"`];
      return found(`There is no key ${key}. Try ${nearest(key, keys)}:${value}, or one of ${keys.join(", ")}.`);
    }
    const wrong = key?.toLowerCase() === "kind" ? values.find((value) => !PALETTE.kinds.includes(value)) : undefined;
    if (wrong !== undefined)
      return found(
        `There is no kind ${wrong}. Try kind:${nearest(wrong, PALETTE.kinds)}, or one of ${PALETTE.kinds.join(", ")}.`,
      );
    const test = key === undefined ? bareWord : KEYS[key.toLowerCase()];
    if (values.length) tests.push((r, m) => values.some((value) => test(r, m, value)));
  }
  return found("");
}

const EXAMPLES = {
  kind: "kind:deliver",
  node: "node:n1",
  from: "from:n1",
  to: "to:n2",
  type: "type:Hello",
  text: 'text:"two words"',
};

// Return the word in a list with the smallest edit distance (Levenshtein 1966).
function nearest(word, list) {
  const distance = (a, b) => {
    let row = Array.from({ length: b.length + 1 }, (_, i) => i);
    for (let i = 1; i <= a.length; i++) {
      const next = [i];
      for (let j = 1; j <= b.length; j++)
        next[j] = Math.min(row[j] + 1, next[j - 1] + 1, row[j - 1] + (a[i - 1] !== b[j - 1]));
      row = next;
    }
    return row[b.length];
  };
  return list.reduce((best, one) =>
    distance(word.toLowerCase(), one) < distance(word.toLowerCase(), best) ? one : best,
  );
}

// Return the send record of the message that a record refers to, or undefined.
export const messageOf = (timeline, r) =>
  begins(r) ? r : ends(r) && r.cause !== null ? timeline.find(r.cause) : undefined;

// The seqs of a query's matches. New records are searched as they arrive.
export class Search {
  constructor(timeline, query) {
    this.timeline = timeline;
    Object.assign(this, parseSearch(query));
    this.empty = !this.tests.length;
    this.seqs = [];
    this.scanned = timeline.dropped; // the number of records searched so far, including discarded ones
    this.scan();
  }

  scan() {
    if (this.problem || this.empty) return;
    const { records, dropped } = this.timeline;
    for (let i = Math.max(0, this.scanned - dropped); i < records.length; i++) {
      const r = records[i];
      const m = messageOf(this.timeline, r);
      if (this.tests.every((test) => test(r, m))) this.seqs.push(r.seq);
    }
    this.scanned = dropped + records.length;
    const first = records[0]?.seq ?? 0;
    if (this.seqs[0] < first) this.seqs = this.seqs.filter((seq) => seq >= first);
  }

  // Return the next match (by = 1) or the previous one (by = -1), wrapping around at the ends.
  from(seq, by) {
    const { seqs } = this;
    if (!seqs.length) return undefined;
    const at =
      by > 0 ? firstWhere(seqs.length, (i) => seqs[i] > seq) : firstWhere(seqs.length, (i) => seqs[i] >= seq) - 1;
    return seqs[(at + seqs.length) % seqs.length];
  }

  describe(seq) {
    if (this.problem || this.empty) return "";
    const at = this.seqs.indexOf(seq);
    const count = this.seqs.length.toLocaleString("en-US");
    return at < 0 ? `${count} ${this.seqs.length === 1 ? "match" : "matches"}` : `${at + 1} of ${count}`;
  }
}

export class SearchBox {
  constructor(view) {
    this.input = html("input", {
      type: "search",
      class: "cl-speed cl-search",
      placeholder: "Search: kind:deliver node:n3 …",
      "aria-label": "search events",
      title: SEARCH_HELP,
      "aria-description": SEARCH_HELP,
      spellcheck: "false",
      autocomplete: "off",
      oninput: () => {
        const query = this.input.value;
        view.search = query.trim() ? new Search(view.timeline, query) : null;
      },
      onkeydown: (event) => {
        if (event.key === "Enter") view.jump(event.shiftKey ? -1 : 1);
        else if (event.key === "Escape") this.input.blur();
        else return;
        consumeEvent(event);
      },
    });
    this.hops = [
      button("last-hit", "↑", "Previous match (N)", () => view.jump(-1)),
      button("next-hit", "↓", "Next match (n)", () => view.jump(1)),
    ];
    this.count = html("span", { class: "cl-hits", "aria-live": "polite" });
    this.element = html("span", { class: "cl-transport", role: "search" }, this.input, ...this.hops, this.count);
  }

  update(search, seq) {
    for (const hop of this.hops) hop.hidden = !search?.seqs.length;
    putText(this.count, search ? search.problem || search.describe(seq) : "");
    put(this.input, "aria-invalid", Boolean(search?.problem));
  }
}
