// The damage that the run has done up to the cursor: lost writes, stale reads, duplicates and violations. The kernel
// finds the damage (views/damage), and this panel counts it. It is hidden while there is none.

import { html, msText, pushButton, put, putText } from "../dom.js";
import { firstWhere } from "../run/timeline.js";

export class DamagePanel {
  constructor(view) {
    this.view = view;
    this.marks = [];
    this.rows = new Map(); // kind -> row
    this.lost = new Set(); // the labels of the log entries whose writes are lost at the cursor
    this.harmed = new Map(); // a thing that was granted twice or lost -> {owners, lost}, both sets of names
    this.element = html("div", { class: "cl-damage", role: "group", "aria-label": "damage", hidden: true });
  }

  // Take the marks from number `start` on. They replace any that the panel had from there on.
  add({ start, marks, nouns } = { start: 0, marks: [] }) {
    if (!marks.length && start >= this.marks.length) return;
    this.marks = [...this.marks.slice(0, start), ...marks];
    for (const [kind, names] of Object.entries(nouns ?? {}))
      if (!this.rows.has(kind)) this.rows.set(kind, this.newRow(kind, names));
    this.counted = null;
  }

  // What one lost write is called in this run.
  get lostWords() {
    return this.rows.get("lost")?.names[0] ?? "";
  }

  // The marks behind the counters on display.
  get current() {
    return this.marks.slice(0, this.counted ?? 0).filter(({ kind, amount }) => amount > 0 && this.rows.get(kind).total);
  }

  newRow(kind, names) {
    const count = pushButton({
      class: "cl-button cl-damagecount",
      "data-damage": kind,
      title: "Go to the moment when this happened. Click again for the previous time. (d)",
      onclick: () => this.visit(-1, kind),
    });
    const text = html("span", { class: "cl-damagetext" });
    // Only screen readers get this. In the status line, it would soon contradict the count.
    const alert = html("span", { class: "cl-spoken", role: "alert" });
    const element = html("div", { class: "cl-damagerow", hidden: true }, count, text, alert);
    this.element.append(element);
    return { element, count, text, alert, names, total: 0 };
  }

  // Show the damage up to and including the event `seq`.
  update(seq) {
    const counted = firstWhere(this.marks.length, (i) => this.marks[i].seq > seq);
    if (counted === this.counted) return;
    this.counted = counted;
    this.lost = new Set();
    for (const { amount, labels = [] } of this.marks.slice(0, counted))
      for (const label of labels) this.lost[amount > 0 ? "add" : "delete"](label);
    this.harmed = harmedBy(this.marks.slice(0, counted));
    for (const [kind, row] of this.rows) {
      const marks = this.marks.slice(0, counted).filter((mark) => mark.kind === kind);
      const total = marks.reduce((sum, mark) => sum + mark.amount, 0);
      const headline = `${total.toLocaleString("en-US")} ${row.names[total === 1 ? 0 : 1]}`;
      if (!row.total) putText(row.alert, total && this.view.clock.moving ? headline : "");
      row.total = total;
      row.element.hidden = !total;
      if (!total) continue;
      const latest = marks.findLast((mark) => mark.amount > 0);
      const text = `${latest.amount < total ? "Latest, at" : "At"} ${msText(latest.at_ms)}: ${latest.text}`;
      putText(row.count, headline);
      putText(row.text, text);
      put(row.element, "title", text);
    }
    this.element.hidden = ![...this.rows.values()].some((row) => row.total);
  }

  // Go to the previous (by = -1) or next (by = 1) moment of damage, and wrap around at the ends of the run.
  visit(by, kind) {
    const { view } = this;
    const marks = this.marks.filter((mark) => mark.amount > 0 && (!kind || mark.kind === kind));
    const kept = marks.filter((mark) => mark.seq >= view.timeline.records[0]?.seq);
    if (!kept.length) {
      const why = marks.length ? "That happened before the oldest event in this view." : "No damage has been found.";
      view.status.write(why, false);
      return;
    }
    const before = view.anchor ?? view.cursor.seq + 1;
    const after = view.anchor ?? view.cursor.seq;
    const mark =
      by < 0 ? (kept.findLast((m) => m.seq < before) ?? kept.at(-1)) : (kept.find((m) => m.seq > after) ?? kept[0]);
    view.goTo(mark.seq);
    view.status.write(`${msText(mark.at_ms)}: ${mark.text}`, false);
  }
}

function harmedBy(marks) {
  const harmed = new Map();
  for (const { kind, amount, stakes = [] } of marks)
    for (const [thing, owner] of stakes) {
      const harm = harmed.get(thing) ?? { owners: new Set(), lost: new Set(), isTwice: false };
      harm.owners.add(owner);
      if (kind === "lost") harm.lost[amount > 0 ? "add" : "delete"](owner);
      else harm.isTwice = true;
      if (harm.isTwice || harm.lost.size) harmed.set(thing, harm);
      else harmed.delete(thing);
    }
  return harmed;
}
