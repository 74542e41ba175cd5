// The operating system's processes behind the servers of a running cluster. The trace doesn't record them, so the kernel
// reports the current ones with each batch.

import { hides } from "../hiding.js";

const keyOf = (node) => `${node.name}\u0000${node.startedBy}`;

export class Processes {
  constructor(view) {
    this.view = view;
    this.pids = new Map(); // a node and the event that started it -> its process ID
    this.details = {}; // node -> title -> text
  }

  // Take a report. Its events must already have been added to the view's history.
  add({ pids = {}, details = this.details }) {
    const { model } = this.view.history;
    this.details = details;
    for (const [name, pid] of Object.entries(pids)) {
      const node = model.nodes.get(name);
      if (!node || node.dead || this.pids.get(keyOf(node)) === pid) continue;
      this.pids.set(keyOf(node), pid);
      this.view.model.version++;
    }
  }

  // A stopped cluster shows nothing, because the system may have given its process IDs to other programs.
  get areShown() {
    return this.view.live && !hides(this.view.past.hidden, "PID");
  }

  // `PID 4211`, or "" if the node has no known process at the moment on display.
  labelOf(node) {
    const pid = this.areShown && !node.dead && this.pids.get(keyOf(node));
    return pid ? `PID ${pid}` : "";
  }

  // The process ID and, in the present, the actor, the memory and the files, as lines of text.
  describe(node) {
    const details = (this.areShown && !this.view.isInPast && this.details[node.name]) || {};
    return [this.labelOf(node), ...Object.entries(details).map((pair) => pair.join(": "))].filter(Boolean);
  }
}
