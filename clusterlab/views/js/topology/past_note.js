// The note that is shown while a live view is in the past. It says whether the learner can change that past.

import { button, html, putAll, putText } from "../dom.js";

const REWIND = ["rewind", "Continue from here", "Continue from here, and discard the rest of the run (c)"];
const PRESENT = ["present", "Back to live", "Back to live (End)"];

export class PastNote {
  constructor(view) {
    this.view = view;
    this.words = html("span", { class: "cl-pastwords" });
    this.button = button(...this.offer, () => (this.offer === REWIND ? view.command({ do: "rewind" }) : view.toEnd()));
    this.element = html("div", { class: "cl-past", role: "note" }, this.words, this.button);
    this.update(false);
  }

  update(isWanted = true) {
    const isShown = isWanted && this.view.isInPast;
    if (!isShown && document.activeElement === this.button) this.view.root.focus({ preventScroll: true });
    for (const part of [this.element, this.words, this.button]) part.hidden = !isShown;
    if (!isShown) return;
    putText(this.words, this.text);
    const [action, text, title] = this.offer;
    putAll(this.button, { "data-do": action, title, "aria-label": title });
    putText(this.button, text);
  }

  get offer() {
    return this.view.past.can_rewind && !this.view.obstacle ? REWIND : PRESENT;
  }

  get text() {
    const { past, why, controlsClock, obstacle } = this.view;
    const state = controlsClock ? "The cluster is paused." : "The cluster runs on.";
    if (why.isOpen) return `Ask about this moment. ${state}`;
    if (obstacle) return obstacle;
    return past.can_rewind
      ? "This is the past. Act here to change what happens next."
      : `This is only a replay of the past. ${state}`;
  }
}
