// A guided replay: one caption at a time, with buttons that move to the next or previous chapter.
// A counterexample is a guided replay whose last chapter is the violation. If the run ends in a loop, the
// chapters from `finding.loop_from` on are its last repetition.

import { html, msText, pushButton, put, putText } from "../dom.js";

const TRAVEL_MIN_MS = 300; // real time for the animation from one chapter to the next
const TRAVEL_MAX_MS = 1500;
const HEAD_START = 0.35; // how far along their paths new messages are when a chapter stops

// Return the chapters of a run as [{seq, text}], each with its evidence. The list is empty if there are none.
export function chaptersOf({ chapters = [], finding }) {
  if (!finding) return chapters;
  const why = finding.explanation ? `: ${finding.explanation}` : "";
  const text = finding.end || `${finding.property} is violated${why}`;
  const verdict = { ...finding.evidence, seq: finding.seq, text, violation: true };
  return [...(chapters.length ? chapters : finding.sentences), verdict];
}

export class ChapterPanel {
  constructor(view, chapters) {
    this.view = view;
    this.chapters = chapters;
    this.index = -1; // the current chapter, or -1 before the first one
    this.travel = null; // the running animation
    const { finding } = view;
    this.back = pushButton({
      "data-do": "previous-chapter",
      text: "‹ Back",
      title: "Previous step (<)",
      onclick: () => this.step(-1),
    });
    this.next = pushButton({ class: "cl-button cl-primary", "data-do": "next-chapter", onclick: () => this.step(1) });
    this.counter = html("span", { class: "cl-counter" });
    this.caption = html("p", { class: "cl-chaptertext", "aria-live": "polite" });
    this.items = chapters.map(({ text, violation }, index) =>
      pushButton({
        class: violation ? "cl-sentence cl-verdict" : "cl-sentence",
        text,
        onclick: () => this.open(index),
      }),
    );
    this.list = html("ol", { class: "cl-sentences", hidden: true }, ...this.items.map((item) => html("li", {}, item)));
    this.toggle = pushButton({
      class: "cl-button cl-fold",
      "data-do": "all-chapters",
      "aria-expanded": "false",
      text: "All steps",
      onclick: () => {
        this.list.hidden = !this.list.hidden;
        put(this.toggle, "aria-expanded", !this.list.hidden);
      },
    });
    this.loopStart = chapters.findIndex(({ seq }) => seq >= (finding?.loop_from ?? Infinity));
    this.loop = pushButton({
      class: "cl-button cl-loop",
      "data-do": "repeat-loop",
      hidden: true,
      text: "↻ Endless loop",
      title: "Go back to the first step of the loop",
      onclick: () => this.open(this.loopStart),
    });
    for (const [index, item] of this.items.entries())
      put(item, "data-loop", this.isInLoop(index) && !chapters[index].violation);
    this.state = finding ? stateTable(finding) : null;
    this.element = html(
      "section",
      { class: "cl-chapters", "aria-label": "guided replay" },
      html(
        "div",
        { class: "cl-transport" },
        this.back,
        this.next,
        this.counter,
        this.loop,
        finding ? html("strong", { class: "cl-storyhead", text: `Violated: ${finding.property}` }) : null,
        html("span", { class: "cl-spring" }),
        view.source.create(),
        this.toggle,
      ),
      this.list,
      this.caption,
    );
  }

  isInLoop(index) {
    return this.loopStart >= 0 && index >= this.loopStart;
  }

  // Go to the next chapter (by = 1) or the previous one (by = -1). The first chapter follows the last.
  step(by) {
    const index = this.index + by;
    if (index >= this.chapters.length) this.open(0);
    else if (index >= 0) this.open(index, by > 0 && !this.view.motion.matches);
  }

  // Show a chapter. With `animate`, play the events that lead up to it.
  open(index, animate = false) {
    const { timeline, clock, model, loader } = this.view;
    const { seq } = this.chapters[index];
    if (!loader.has(seq)) return loader.postpone(seq, () => this.open(index));
    const count = this.countOf(index);
    const at = timeline.due[count - 1] ?? timeline.from;
    // Stop a little after the event, so that the messages it sent are clear of their sender.
    const to = Math.min(at + HEAD_START * model.typicalMs, ((timeline.due[count] ?? at) + at) / 2);
    const duration = Math.max(TRAVEL_MIN_MS, Math.min(TRAVEL_MAX_MS, (to - clock.shown) / clock.replay));
    this.index = index;
    this.travel =
      animate && to > clock.shown ? { from: clock.shown, to, count, duration, began: performance.now() } : null;
    if (this.travel) this.moveTo(clock.shown, timeline.count);
    else this.moveTo(to, count);
  }

  // Return the number of records in the frame that a chapter describes.
  countOf(index) {
    const { timeline } = this.view;
    return timeline.endOfStep(timeline.seek(this.chapters[index].seq));
  }

  moveTo(atMs, count) {
    const { view } = this;
    view.clock.hold(atMs);
    view.show(view.clock.shown, count, false);
    view.anchor = null;
    view.spaceTime.edge = null;
    this.position = this.cursorKey();
  }

  cursorKey() {
    return `${this.view.clock.shown} ${this.view.timeline.count}`;
  }

  // Called in each frame: continue the animation, or follow the cursor if another control has moved it.
  update() {
    const { timeline, loader } = this.view;
    if (this.position !== this.cursorKey()) {
      this.travel = null;
      this.position = this.cursorKey();
      this.index = this.chapters.findLastIndex(({ seq }) => loader.has(seq) && timeline.seek(seq) <= timeline.count);
    } else if (this.travel) {
      const { from, to, count, duration, began } = this.travel;
      const done = Math.min(1, (performance.now() - began) / duration);
      const atMs = from + (to - from) * done;
      this.moveTo(atMs, done === 1 ? count : Math.max(timeline.count, Math.min(count, timeline.countAt(atMs))));
      if (done === 1) this.travel = null;
    }
  }

  // The chapter whose frame is on display, or null.
  get current() {
    const isShown = this.index >= 0 && !this.travel && this.view.timeline.count === this.countOf(this.index);
    return isShown ? this.chapters[this.index] : null;
  }

  // Logs and the table of a decision show a violation better than a table of fields does.
  get drawsEvidence() {
    const { decision, model, stage } = this.view;
    return Boolean(decision.table) || model.servers.some((name) => stage.data.has(name, "log"));
  }

  draw() {
    const { index, chapters, view } = this;
    // A caption describes one frame. It isn't shown before that frame, and afterward it says when it was true.
    const count = index < 0 ? view.timeline.count : this.countOf(index);
    const tense = this.travel ? "future" : view.timeline.count > count ? "past" : "present";
    const violated = Boolean(chapters[index]?.violation) && tense === "present";
    if (view.finding)
      for (const [name, parts] of view.stage.nodes.parts) {
        put(parts.group, "data-contradicts", violated && view.finding.nodes.includes(name));
        put(parts.group, "data-led", violated && Boolean(view.finding.former_leaders?.includes(name)));
      }
    if (this.state) this.state.hidden = !violated || (this.drawsEvidence && !view.finding.has_suspects);
    if (`${index} ${tense}` === this.drawn) return;
    this.drawn = `${index} ${tense}`;
    const last = index === chapters.length - 1;
    const when = tense === "past" ? `Earlier, at ${msText(view.timeline.due[count - 1] ?? 0)}: ` : "";
    putText(this.caption, tense === "future" ? "…" : when + (chapters[index]?.text ?? "The run starts here."));
    put(this.caption, "data-tense", tense);
    this.loop.hidden = !this.isInLoop(index);
    putText(this.counter, index < 0 ? "" : `${index + 1} of ${chapters.length}`);
    putText(this.next, last ? "Replay step by step" : "Next ›");
    put(this.next, "title", last ? "Go to the first step (>)" : "Next step (>)");
    put(this.back, "aria-disabled", index <= 0); // a disabled button would lose the keyboard focus
    put(this.element, "data-violated", violated);
    for (const [i, item] of this.items.entries()) put(item, "aria-current", i === index ? "step" : "false");
  }
}

// Build a table of the fields that violate the property, or return null if they aren't known.
function stateTable({ state = {}, property }) {
  const rows = Object.entries(state);
  const fields = [...new Set(rows.flatMap(([, values]) => Object.keys(values)))];
  if (!fields.length) return null;
  const cells = (tag, texts, scope) => texts.map((text) => html(tag, { scope, text }));
  return html(
    "table",
    { class: "cl-violating", "aria-label": `the state that violates ${property}` },
    html("tr", {}, ...cells("th", ["node", ...fields], "col")),
    ...rows.map(([node, values]) =>
      html(
        "tr",
        {},
        ...cells("th", [node], "row"),
        ...cells(
          "td",
          fields.map((field) => values[field] ?? ""),
        ),
      ),
    ),
  );
}
