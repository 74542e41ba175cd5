// The Details switch and the collapsible sections of a view. They start closed unless a lab asks for them. What the
// learner opens stays open in later views.

import { pushButton, put } from "../dom.js";

const STORAGE_KEY = "clusterlab.unfolded";
const PARTS = {
  details: ["Details", "Show the legend, every mark and control, and the buttons Diagram, State and More tools"],
  diagram: ["Diagram", "Show the space-time diagram and the search box"],
  state: ["State", "Show the fields of every node"],
  tools: ["More tools", "Pause or isolate nodes, change the layout, or save an image"],
};

function remembered() {
  try {
    return JSON.parse(localStorage.getItem(STORAGE_KEY)) ?? {};
  } catch {
    return {}; // storage may be disabled
  }
}

export class Sections {
  // `asked` lists the sections to open at first. `on` is called when a section opens or closes.
  constructor(asked, on) {
    this.on = on;
    const kept = remembered();
    this.open = new Set(Object.keys(PARTS).filter((name) => kept[name] || asked.includes(name)));
    if (this.has("tools")) this.open.add("details");
    [this.switch, ...this.buttons] = Object.entries(PARTS).map(([name, [text, title]]) =>
      pushButton({
        class: "cl-button cl-small cl-fold",
        "data-unfold": name,
        title,
        text,
        onclick: () => this.set(name, !this.has(name)),
      }),
    );
    this.show();
  }

  has(name) {
    return this.open.has(name);
  }

  set(name, open) {
    if (open === this.has(name)) return;
    if (name === "details" && !open) for (const other of this.open) if (other !== name) this.set(other, false);
    if (name === "tools" && open) this.set("details", true);
    if (open) this.open.add(name);
    else this.open.delete(name);
    try {
      localStorage.setItem(STORAGE_KEY, JSON.stringify({ ...remembered(), [name]: open }));
    } catch {
      // storage may be disabled
    }
    this.show();
    this.on(name);
  }

  show() {
    for (const button of [this.switch, ...this.buttons]) put(button, "aria-expanded", this.has(button.dataset.unfold));
  }
}
