// The badge in the header that says what the view shows: real processes, a simulation or a recording.

import { html, put, putText } from "../dom.js";

export class SourceBadges {
  constructor(view) {
    this.view = view;
    this.badges = [];
  }

  // Return a badge. A view has several headers, of which only one is visible at a time.
  create() {
    this.badges.push(html("span", { class: "cl-source" }));
    return this.badges.at(-1);
  }

  update() {
    const { past, game, canAct, lost } = this.view;
    const isRunning = Boolean(game) || (canAct && !lost);
    for (const badge of this.badges) {
      putText(badge, past.source?.[isRunning ? "running" : "recorded"] ?? "");
      put(badge, "data-running", isRunning);
    }
  }
}
