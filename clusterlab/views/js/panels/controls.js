// The toolbar, the selected node's action bar, the notice and the status line.

import { button, html, pushButton, put, putText } from "../dom.js";
import { NODE_ACTIONS } from "../topology/menu_items.js";
import { nodeHeadline } from "../topology/node_text.js";
import { PartitionButtons } from "../topology/partition_buttons.js";

const TOOLS = [
  ["kill", "Kill / restart", "Click a node to kill it, or a crashed node to restart it"],
  ["pause", "Pause / resume", "Click a node to pause or resume it"],
  ["isolate", "Isolate", "Click a node to disconnect it from all others. Heal reconnects it."],
  ["cut", "Partition", "Split the network in two"],
  ["select", "Select", "Click a node to select it without changing anything"],
];
const FIRST_TOOLS = ["kill", "cut"];
const PARTITION_PROMPTS = {
  pointer: ["Click the nodes to split off, or drag a line.", "Click more nodes, or press"],
  keys: ["Select nodes with the arrow keys and Space.", "Select more, or press Enter:"],
};
const ANNOUNCE_EVERY_MS = 900;
const ERROR_STAYS_MS = 7000;

// Split the servers into two groups of neighbors on the ring, with the leader in the `majority` or the `minority`.
export function sidesFor(servers, leader, leaderIn) {
  const count = servers.length;
  const minority = Math.floor(count / 2);
  const at = Math.max(0, servers.indexOf(leader));
  const start = leaderIn === "minority" ? at : at + Math.ceil((count - minority + 1) / 2);
  const small = new Set(Array.from({ length: minority }, (_, i) => (start + i) % count));
  return [servers.filter((_, i) => small.has(i)), servers.filter((_, i) => !small.has(i))];
}

export class Toolbar {
  constructor(view) {
    this.view = view;
    this.tools = TOOLS.map(([tool, text, title]) =>
      pushButton({
        "data-tool": tool,
        title,
        text,
        onclick: (event) => {
          if (view.isDetained) view.toPresent();
          this.choose(this.isPlain && this.tool === tool ? "kill" : tool);
          if (this.tool === "cut" && !event.detail) view.stage.nodes.elementOf(view.model.servers[0])?.focus();
        },
      }),
    );
    this.choose("kill");
    this.prompt = html("strong", { class: "cl-prompt", "aria-live": "polite" });
    this.confirm = pushButton({ "data-do": "split", onclick: () => view.stage.pointerInput.partitionSelected() });
    this.request = button("request", "Request", "Request: send the cluster a new request (s)", () =>
      view.command({ do: "request" }),
    );
    this.partitionButtons = new PartitionButtons(view);
    this.element = html(
      "div",
      { class: "cl-toolbar", onkeydown: (event) => view.stage.pointerInput.anyKey(event) },
      html("span", { class: "cl-caption", text: "Tool" }),
      html("div", { class: "cl-segments", role: "group", "aria-label": "tool" }, ...this.tools),
      this.prompt,
      this.confirm,
      this.request,
      html("span", { class: "cl-spring" }),
      this.partitionButtons.element,
    );
  }

  // While a partition is being chosen, say what to do next, in place of the ready-made partitions.
  update(hidesSplits) {
    const { model, stage } = this.view;
    const names = [...stage.pointerInput.marked];
    const isCutting = this.tool === "cut";
    const prompts = PARTITION_PROMPTS[isCutting && stage.element.querySelector(":focus-visible") ? "keys" : "pointer"];
    putText(this.prompt, isCutting ? prompts[names.length ? 1 : 0] : "");
    putText(this.confirm, `Split off ${names.length > 3 ? `${names.length} nodes` : names.join(", ")}`);
    this.confirm.hidden = !names.length;
    this.request.hidden = isCutting || !(this.view.controlsClock && this.view.past.can_request);
    this.partitionButtons.update(model, isCutting || hidesSplits);
  }

  choose(tool) {
    if (this.tool === "cut" && tool !== "cut") this.view.stage.pointerInput.unmark();
    this.tool = tool;
    for (const button of this.tools) put(button, "aria-pressed", button.dataset.tool === tool);
  }

  // Show all tools, or only the basic ones. The plain view has only Partition, which lasts for one use.
  unfold(all, isPlain) {
    this.isPlain = isPlain;
    const basic = isPlain ? ["cut"] : FIRST_TOOLS;
    for (const button of this.tools) button.hidden = !all && !basic.includes(button.dataset.tool);
    if (!all && !FIRST_TOOLS.includes(this.tool)) this.choose("kill");
  }
}

// The actions that apply to the selected node, with their keyboard shortcuts.
export class NodeBar {
  constructor(on) {
    this.buttons = NODE_ACTIONS.map((action) =>
      pushButton(
        { "data-do": action.name, title: action.hint, onclick: () => on(action) },
        action.words,
        html("kbd", { text: action.key }),
      ),
    );
    this.name = html("strong", { class: "cl-chosen" });
    this.words = html("span", { class: "cl-chosenwords" });
    this.idle = html("span", { class: "cl-idle" });
    this.group = html(
      "div",
      { class: "cl-actions", role: "group", "aria-label": "actions for the selected node" },
      ...this.buttons,
    );
    this.element = html(
      "div",
      { class: "cl-bar" },
      this.idle,
      this.name,
      this.words,
      html("span", { class: "cl-spring" }),
      this.group,
    );
  }

  update(model, stage, canAct) {
    const node = model.nodes.get(stage.selected);
    for (const part of [this.name, this.words]) part.hidden = !node;
    this.group.hidden = !node || !canAct;
    this.idle.hidden = Boolean(node);
    putText(
      this.idle,
      canAct
        ? "Select a node with Tab and the arrow keys. Then press k to kill, r to restart, p to pause, i to isolate or h to heal."
        : "Press comma or period to step through the events. Select a node to see its state, or a message in the diagram to see its causes.",
    );
    if (!node) return;
    putText(this.name, node.name);
    const words = [
      nodeHeadline(node),
      node.dead ? "" : stage.data.withoutBareValues(node),
      ...stage.view.processes.describe(node),
    ];
    putText(this.words, words.filter(Boolean).join(" · "));
    for (const [i, action] of NODE_ACTIONS.entries()) this.buttons[i].hidden = !action.can(node);
  }
}

// The notice that says why the cluster, or one of its nodes, no longer runs.
export class Notice {
  constructor(goOn) {
    this.words = html("span", { "aria-live": "polite" });
    this.button = button("go-on", "Continue", "Let the simulation continue", goOn);
    this.element = html("div", { class: "cl-toolbar cl-notice", role: "note", hidden: true }, this.words, this.button);
  }

  update(text, canGoOn, isError) {
    put(this.element, "data-error", isError);
    this.button.hidden = !canGoOn;
    this.element.hidden = !text;
    putText(this.words, text);
  }
}

// The status line below the cluster, which screen readers announce. It changes about once a second at most.
export class Status {
  constructor() {
    this.element = html("div", { class: "cl-status" });
    this.spoken = html("div", { class: "cl-spoken", role: "status" }); // the same, without the changes of role
    this.waiting = new Map();
    this.shown = new Map(); // the announcements on display
    this.announcedAt = -Infinity;
  }

  announce(key, text) {
    this.waiting.delete("asked"); // a command's result replaces its "in progress" message
    this.waiting.delete(key); // a Map keeps insertion order, so this moves the key to the end
    this.waiting.set(key, text);
    while (this.waiting.size > 4) this.waiting.delete(this.waiting.keys().next().value);
  }

  // Replace an announcement that is no longer accurate, whether it is waiting or on display. An empty text removes it.
  revise(key, text) {
    if (this.waiting.has(key)) this.waiting.set(key, text);
    if (this.shown.has(key) && this.shown.get(key) !== text) this.writeAnnouncements(this.shown.set(key, text));
  }

  error(text) {
    this.keep(text, true, ERROR_STAYS_MS);
  }

  // Report a change that the learner mustn't overlook.
  highlight(text, forMs) {
    this.keep(text, false, forMs);
    this.element.classList.add("cl-highlight");
  }

  // Write a text that the announcements of events don't replace for a while.
  keep(text, isError, forMs) {
    this.waiting.clear();
    this.write(text, isError);
    this.announcedAt = performance.now() + forMs - ANNOUNCE_EVERY_MS;
  }

  flush() {
    if (!this.waiting.size || performance.now() - this.announcedAt < ANNOUNCE_EVERY_MS) return;
    this.writeAnnouncements(this.waiting);
    this.waiting = new Map();
    this.announcedAt = performance.now();
  }

  writeAnnouncements(announcements) {
    const text = [...announcements.values()].filter(Boolean).join("; ");
    const spoken = [...announcements].flatMap(([key, words]) => (key.startsWith("role ") ? [] : words)).join("; ");
    this.writeEvents(!text || text.endsWith("…") ? text : `${text}.`, spoken);
    this.shown = announcements;
  }

  // Write a text that is only true of the moment on display.
  writeEvents(text, spoken = text) {
    this.write(text, false, spoken);
    this.isAboutEvents = true;
    put(this.element, "data-reply", false);
  }

  // Called when the view jumps to another moment.
  forgetEvents() {
    this.waiting.clear();
    if (this.isAboutEvents) this.write("", false);
  }

  write(text, isError, spoken = text) {
    if (spoken || !text) putText(this.spoken, spoken);
    this.isAboutEvents = false;
    this.shown = new Map();
    put(this.element, "data-reply", Boolean(text));
    this.element.classList.toggle("cl-error", isError);
    this.element.classList.remove("cl-highlight");
    this.element.textContent = text;
  }
}
