// Finds room for the "Why?" panel. The side panel has none to spare, so there the answer goes below the notebook's
// cells, which make room for it. Everything in the view then stays where it is.

import { html, put } from "../dom.js";

const SHARE = 0.46; // of the cells' height
const HEIGHT = { least: 170, most: 360 }; // px

export class WhySheet {
  constructor(view, panel) {
    this.view = view;
    this.panel = panel;
    this.home = html("div", { class: "cl-whyhome" }, panel);
    this.element = html("div", {
      class: "clusterlab-view cl-dock cl-whysheet",
      onkeydown: (event) => view.key(event, view.stage.selected),
    });
  }

  // Called when the panel opens or closes, and in each frame.
  update() {
    const { dock } = this.view;
    const isWanted = !this.panel.hidden && dock?.place === "side" && !document.fullscreenElement;
    if (isWanted !== this.element.isConnected) {
      const hadFocus = this.panel.contains(document.activeElement);
      (isWanted ? this.element : this.home).append(this.panel);
      if (isWanted) dock.side.after(this.element);
      else this.remove();
      if (hadFocus) this.panel.focus({ preventScroll: true });
    }
    if (!isWanted) return;
    const height = Math.round(Math.max(HEIGHT.least, Math.min(HEIGHT.most, SHARE * dock.side.offsetHeight)));
    put(this.element, "style", `bottom: ${dock.side.style.bottom || 0}; height: ${height}px`);
    dock.notebook.style.setProperty("--clusterlab-answer", `${height}px`);
  }

  remove() {
    this.element.parentElement?.style.removeProperty("--clusterlab-answer");
    this.element.remove();
  }
}
