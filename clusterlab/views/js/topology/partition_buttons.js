// The buttons that partition and heal the network, shared by the toolbar and the docked view.

import { html, icon, pushButton, putAll, svg } from "../dom.js";

export class PartitionButtons {
  constructor(view) {
    const cut = (side) => pushButton({ "data-do": "partition", "data-side": side, onclick: () => view.cut(side) });
    this.partitionButtons = { majority: cut("majority"), minority: cut("minority") };
    const title = "Heal all network faults (h)";
    const heal = pushButton({ "data-do": "heal", title, text: "Heal", onclick: () => view.command({ do: "heal" }) });
    this.both = [
      html("span", { class: "cl-caption", text: "Partition" }),
      html(
        "div",
        { class: "cl-segments", role: "group", "aria-label": "partition the network in two" },
        this.partitionButtons.majority,
        this.partitionButtons.minority,
      ),
    ];
    this.element = html("div", { class: "cl-actions" }, ...this.both, heal);
  }

  update(model) {
    const servers = model.servers;
    const leader = model.leader();
    const small = Math.floor(servers.length / 2);
    const large = servers.length - small;
    const key = `${small} ${large} ${Boolean(leader)}`;
    for (const part of this.both) part.hidden = servers.length < 2;
    this.led ||= Boolean(leader);
    this.partitionButtons.minority.hidden = !this.led; // without a leader, both buttons would do the same thing
    if (key === this.key) return;
    this.key = key;
    const crown = () => (leader ? icon([-13, -10, 26, 18], 15, 11, svg("path", { d: PALETTE.signs.crown })) : "");
    // During an election, there is no crown to tell the buttons apart.
    const [first, second] = this.led && !leader ? [large, small] : [small, large];
    this.partitionButtons.majority.replaceChildren(`${first} | `, crown(), `${second}`);
    this.partitionButtons.minority.replaceChildren(crown(), `${small} | ${large}`);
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
