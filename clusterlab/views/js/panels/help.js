// The list of keyboard shortcuts, which "?" opens.

import { button, html, put } from "../dom.js";
import { SEARCH_HELP } from "../run/search.js";

const HELP = [
  ["Space", "pause or resume"],
  ["← →", "step back or forward (also , and .)"],
  ["[", "go back to the previous fault, such as a crash"],
  ["< >", "go to the previous or next step of a guided replay"],
  ["Home End", "go to the start, or to the end or the present"],
  ["c", "in the past: continue from this moment, as any action there does"],
  ["/", "search for an event; n and N go to the next and previous match"],
  ["d, Shift D", "go to the previous or next lost write, stale read or other damage"],
  ["Tab, arrows", "move between nodes and messages; Enter opens a menu"],
  ["Space on nodes, Enter", "select nodes, then partition them from the others"],
  ["Ctrl Z", "undo your last action"],
  ["k r l p i", "kill, restart, restart without its disk, pause or resume, isolate the selected node"],
  ["w, o", "ask why something happened, or why it didn't; ask what can still happen"],
  ["t, s", "make the selected node time out now; send a request"],
  ["Shift M", "turn slow motion on or off"],
  ["h", "heal the network"],
  ["[ ]", "in the diagram: select the previous or next event (with Shift, on the same node); Enter goes to it"],
  ["← → + − 0", "in the diagram: scroll, zoom, or show the whole run"],
  ["f", "fill the screen, for a projector"],
  ["Esc", "skip slow motion; clear the selection; in the diagram, return to the previous time range"],
  ["?", "show or hide this list"],
];

export class Help {
  constructor() {
    this.button = button("help", "?", "Keyboard shortcuts (?)", () => this.toggle());
    put(this.button, "aria-expanded", false);
    this.element = html(
      "section",
      { class: "cl-help", "aria-label": "keyboard shortcuts", hidden: true },
      html(
        "dl",
        {},
        ...HELP.flatMap(([keys, text]) => [html("dt", {}, html("kbd", { text: keys })), html("dd", { text })]),
      ),
      html("p", { text: SEARCH_HELP }),
    );
  }

  get open() {
    return !this.element.hidden;
  }

  toggle(open = !this.open) {
    this.element.hidden = !open;
    put(this.button, "aria-expanded", open);
  }
}
