// The buttons that partition and heal the network, shared by the toolbar and the docked view.

import { html, pushButton, putAll } from "../dom.js";

export class PartitionButtons {
  constructor(view) {
    const cut = (side) => pushButton({ "data-do": "partition", "data-side": side, onclick: () => view.cut(side) });
    this.partitionButtons = { majority: cut("majority"), minority: cut("minority") };
    const title = "Heal all network faults (h)";
    const heal = pushButton({ "data-do": "heal", title, text: "Heal", onclick: () => view.command({ do: "heal" }) });
    this.both = html(
      "div",
      { class: "cl-segments", role: "group", "aria-label": "partition the network in two" },
      this.partitionButtons.majority,
      this.partitionButtons.minority,
    );
    this.element = html("div", { class: "cl-actions" }, this.both, heal);
  }

  // With `healOnly`, another control offers the partition.
  update(model, healOnly = false) {
    const servers = model.servers;
    const leader = model.leader();
    const small = Math.floor(servers.length / 2);
    const large = servers.length - small;
    const key = `${small} ${large} ${Boolean(leader)}`;
    this.both.hidden = healOnly || servers.length < 2;
    this.led ||= Boolean(leader);
    this.partitionButtons.minority.hidden = !this.led || large === 1; // otherwise both buttons would do the same thing
    if (key === this.key) return;
    this.key = key;
    const { majority, minority } = this.partitionButtons;
    majority.textContent = `Split off ${small} ${small === 1 ? "node" : "nodes"}`;
    // During an election, the button keeps the role of the previous leader.
    this.role = leader?.role ?? this.role;
    minority.textContent = `Split off ${this.role}${small > 1 ? ` + ${small - 1}` : ""}`;
    const where = leader ? "the leader is on the side with" : "neighboring nodes form a group of";
    for (const [side, size] of Object.entries({ majority: large, minority: small })) {
      const title = `Partition the network into ${small} and ${large} nodes: ${where} ${size}`;
      putAll(this.partitionButtons[side], {
        title,
        "aria-label": `${this.partitionButtons[side].textContent}: ${title}`,
      });
    }
  }
}
