// The things on the board: nodes, envelopes, and the buttons that partition the network.

import { bodyPath, html, leads, messageStyle, put, putAll, putText, roleStyle, svg } from "../dom.js";
import { sign } from "./icons.js";
import { MoveButtons } from "./moves.js";
import { tie } from "./text.js";

const CROSSED_EYES = "M-19 -11l11 11m0 -11l-11 11M8 -11l11 11m0 -11l-11 11";
const CLIENT_STYLES = ["#b39ddb", "#45c29b", "#f2a7c8"].map((color) => ({ color, ink: "#14181d" }));
const MASK = "M-27 -14Q0 -9 27 -14Q30 6 13 5Q0 -2 -13 5Q-30 6 -27 -14";

class Piece {
  constructor(board, kind, openerText) {
    this.buttons = new MoveButtons(board, openerText);
    this.element = html("div", { class: `pl-piece ${kind}`, role: "group", onclick: () => this.buttons.activate() });
    this.box = null; // {x, y, w, h} on the board
  }

  offer(moves, subject) {
    this.buttons.update(moves, subject);
    putAll(this.element, { "data-touchable": moves.length > 0, "aria-label": subject });
  }

  release() {
    this.box = null;
    this.element.style.translate = "";
  }

  moveTo(box) {
    this.box = box;
    this.element.style.translate = `${Math.round(box.x)}px ${Math.round(box.y)}px`;
  }
}

function face(isClient) {
  const eyes = [-1, 1].map((side) => svg("ellipse", { cx: side * 13, cy: -5, rx: 4, ry: 5.5 }));
  return svg(
    "g",
    { class: "pl-face", transform: isClient ? "translate(0 -12) scale(0.62)" : null },
    svg("path", { class: "pl-mask", d: MASK }),
    svg("g", { class: "pl-eyes" }, ...eyes),
    svg("path", { class: "pl-crossed", d: CROSSED_EYES }),
    svg("path", { class: "pl-smile", d: "M-8 11q8 7 16 0" }),
    svg("path", { class: "pl-frown", d: "M-8 16q8 -7 16 0" }),
  );
}

export class NodePiece extends Piece {
  constructor(board, { id, kind }) {
    super(board, `pl-node pl-${kind}`, kind === "client" ? "Act" : "Disrupt");
    this.isClient = kind === "client";
    this.body = svg("path", { class: "pl-body" });
    this.avatar = svg(
      "svg",
      { class: "pl-avatar", viewBox: "-50 -50 100 100", "aria-hidden": "true" },
      this.isClient ? svg("path", { class: "pl-shoulders", d: "M-33 44a33 30 0 0 1 66 0z" }) : null,
      this.body,
      face(this.isClient),
      svg("path", { class: "pl-crown", d: PALETTE.signs.crown, transform: "translate(0 -53) scale(1.7)" }),
    );
    this.name = html("b");
    this.title = html("span");
    this.facts = html("div", { class: "pl-facts" });
    this.says = html("p", { class: "pl-says" });
    const heading = html("p", { class: "pl-name" }, this.name, " ", this.title);
    this.element.append(this.avatar, heading, this.facts, this.says, this.buttons.element);
    this.element.dataset.node = id;
    this.clientNumber = id.charCodeAt(0) - "a".charCodeAt(0); // so that a client has one color in all levels
  }

  update(node) {
    const style = this.isClient ? CLIENT_STYLES.at(this.clientNumber % CLIENT_STYLES.length) : roleStyle(node.role);
    if (this.isClient) put(this.body, "d", "M-24 -13a24 24 0 1 0 48 0a24 24 0 1 0 -48 0");
    else put(this.body, "d", bodyPath(node.down ? PALETTE.noRole : style, style.sides && !node.down ? 41 : 38));
    this.element.style.setProperty("--role", style.color);
    this.element.style.setProperty("--role-ink", style.ink);
    putAll(this.element, {
      "data-down": node.down,
      "data-leads": leads(node.role) && !node.down,
      "data-replaced": node.replaced,
      "data-traitor": node.traitor,
      "data-marked": node.marked,
    });
    const says = tie(node.says);
    putText(this.name, node.label);
    putText(this.title, node.down ? "crashed" : node.title === node.label.toLowerCase() ? "" : node.title);
    if (this.says.textContent !== says) this.says.replaceChildren(html("span", { text: says }));
    this.says.hidden = !node.says;
    this.showFacts(node.facts);
    this.offer(node.moves, node.label);
  }

  // A value that changes gets a new element, whose entrance draws the eye.
  showFacts(facts) {
    const before = new Map([...this.facts.children].map((row) => [row.dataset.fact, row]));
    if ([...before.keys()].join() === facts.map((fact) => JSON.stringify(fact)).join()) return;
    const rows = facts.map(([label, value]) => {
      const key = JSON.stringify([label, value]);
      const isNew = before.size > 0 && !before.has(key);
      const parts = [html("span", { text: label }), " ", html("b", { text: value })];
      return html("p", { "data-fact": key, class: isNew ? "pl-changed" : null }, ...parts);
    });
    this.facts.replaceChildren(...rows);
  }

  // The card keeps the size of its slot, whatever it shows.
  fill(slot) {
    this.element.style.minHeight = `${slot.h}px`;
    this.moveTo(slot);
  }
}

export class Envelope extends Piece {
  constructor(board, { id, type, isDraft }) {
    super(board, isDraft ? "pl-envelope pl-draft" : "pl-envelope", "Intercept");
    this.route = html("span");
    this.text = html("p", { class: "pl-text" });
    this.element.append(
      html("p", { class: "pl-route" }, sign("envelope"), this.route),
      this.text,
      this.buttons.element,
    );
    this.element.dataset.message = id;
    this.color = isDraft ? "var(--cl-bad)" : messageStyle(type).color;
    this.element.style.setProperty("--type", this.color);
  }

  update(message) {
    const { from, to, moves, text, ids } = message;
    const copies = ids.length > 1 ? `, ${ids.length} copies` : "";
    this.message = message;
    putText(this.route, `${from} → ${to}${copies}${message.blocked ? " (blocked)" : ""}`);
    putText(this.text, tie(text));
    putAll(this.element, { "data-blocked": message.blocked, "data-stack": ids.length > 1 });
    this.offer(moves, text ? `“${text}” from ${from} to ${to}` : `From ${from} to ${to}`);
  }
}

// Moves that belong to no node and no message, such as a partition.
export class NetworkPiece extends Piece {
  constructor(board) {
    super(board, "pl-network", "Partition");
    this.element.append(this.buttons.element);
  }

  update({ moves }) {
    this.groups = moves.length === 1 ? moves[0].groups : [];
    this.offer(moves, "The network");
  }
}
