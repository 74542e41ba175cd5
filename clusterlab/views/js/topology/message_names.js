// Gives the messages that matter an arrow and a name, so that the picture needs no legend. A name stays in one place
// while its message moves, and lingers for long enough to be read. Heartbeats and other repeats get neither.

import { forBackground, put, svg } from "../dom.js";
import { hides } from "../hiding.js";
import { fit } from "./node_text.js";
import { lengthIn, pointOn, routePath, segmentsOf, shared, turnAt, upTo } from "./routes.js";
import { textWidth } from "./text_width.js";

const NAMES_MAX = 4;
const ARROWS_MAX = 6; // for each name
const LINGER_MS = 900; // real time
const RETRY_MS = 200; // real time until a name that found no room tries again
const NAME_HEIGHT = 20;
const TYPE_CHARS = 24;
const PLACES = [0.5, 0.35, 0.65, 0.2, 0.8]; // fractions of an arrow, best first
const GAPS = [9, 20, 34]; // px between an arrow and its name
const GAP_COST = 4; // the cost of each px of that gap, relative to covering a px of another arrow

const isLost = (m) => m.end !== null && m.end !== "deliver";
const linkOf = (m) => `${m.src}\u0000${m.dst}`;

function nameOf(m) {
  const outcome = isLost(m) ? ": lost" : m.answer === undefined ? "" : m.answer ? ": yes" : ": no";
  return fit(m.type, TYPE_CHARS) + outcome;
}

export class MessageNames {
  constructor(stage) {
    this.stage = stage;
    this.arrows = svg("g", { class: "cl-messagearrows" });
    this.element = svg("g", { class: "cl-messagenames", "aria-hidden": "true" });
    this.shown = new Map(); // name -> {type, color, arrows: link -> {element, route, seenAt}, label, box, link, triedAt, since}
  }

  get obstacles() {
    return [...this.stage.nodes.obstacles, ...this.stage.links.labelBoxes];
  }

  clear() {
    if (!this.shown.size) return;
    this.shown.clear();
    this.arrows.replaceChildren();
    this.element.replaceChildren();
  }

  // Update the names after the messages of a frame have been drawn. A still frame names only what is in flight.
  draw(model, theme, isMoving) {
    const { flights, moves } = this.stage;
    if (moves.size || flights.isCrowded(model)) return this.clear();
    const now = performance.now();
    const messages = [...flights.drawn, ...(isMoving ? flights.glows : [])].map(({ m }) => m);
    const mattering = messages.filter((m) => m.src !== m.dst && (!m.again || model.nodes.get(m.src)?.client));
    const current = Map.groupBy(mattering, nameOf);
    for (const name of this.shown.keys()) this.expire(name, current.get(name) ?? [], now, isMoving ? LINGER_MS : 0);
    for (const [name, alike] of current) this.add(name, alike, now, theme);
    for (const [name, entry] of this.shown) {
      if (hides(model.past.hidden, `message ${entry.type}`)) continue;
      const isCovered = entry.box && this.obstacles.some((box) => shared(box, entry.box));
      if (entry.box ? isCovered || !entry.arrows.has(entry.link) : now - entry.triedAt > RETRY_MS)
        this.place(name, entry, now, theme);
    }
  }

  // Remove the arrows whose messages have arrived. The one that has the name lingers.
  expire(name, alike, now, lingerMs) {
    const { arrows, label, link: namedLink } = this.shown.get(name);
    const links = new Set(alike.map(linkOf));
    for (const [link, arrow] of arrows) {
      put(arrow.element, "data-over", !links.has(link));
      if (links.has(link)) arrow.seenAt = now;
      else if (link !== namedLink || now - arrow.seenAt >= lingerMs) {
        arrow.element.remove();
        arrows.delete(link);
      }
    }
    if (arrows.size) return;
    label?.remove();
    this.shown.delete(name);
  }

  add(name, alike, now, theme) {
    if (!this.shown.has(name)) {
      if (this.shown.size >= NAMES_MAX && !this.makeRoom(now)) return;
      const [m] = alike;
      const color = isLost(m) ? theme.bad : m.answer === false ? theme.ink : forBackground(m.appearance.colour, theme);
      this.shown.set(name, { type: m.type, color, arrows: new Map(), triedAt: -Infinity, since: now });
    }
    const { arrows, color } = this.shown.get(name);
    // In a crowd, the oldest messages are about to arrive, so their arrows would be replaced in every frame.
    const ordered = alike.length > ARROWS_MAX ? alike.toSorted((a, b) => b.t0 - a.t0) : alike;
    for (const m of ordered) {
      const whole = arrows.size < ARROWS_MAX && !arrows.has(linkOf(m)) && this.stage.routeOf(m.src, m.dst);
      if (!whole) continue;
      const route = upTo(whole, isLost(m) ? m.stop : (m.limit ?? 1));
      const element = this.arrows.appendChild(arrowAlong(route, color, isLost(m)));
      arrows.set(linkOf(m), { element, route, seenAt: now });
    }
  }

  // Steady traffic must not keep a new kind of message out, so a name that has been read gives way between messages.
  makeRoom(now) {
    const isSpent = ({ arrows, since }) => now - since > LINGER_MS && [...arrows.values()].every((a) => a.seenAt < now);
    const [name] = [...this.shown].find(([, entry]) => isSpent(entry)) ?? [];
    if (name) this.expire(name, [], now, 0);
    return Boolean(name);
  }

  // Put a name beside one of its arrows, where it covers no node and no text. Without such a place, leave it out.
  place(name, entry, now, theme) {
    const { width, height } = this.stage;
    entry.label?.remove();
    Object.assign(entry, { label: null, box: null, triedAt: now });
    const entries = [...this.shown.values()];
    const taken = [...this.obstacles, ...entries.flatMap(({ box }) => box ?? [])];
    const lines = entries.flatMap(({ arrows }) => [...arrows.values()].flatMap(({ route }) => segmentsOf(route)));
    const wide = 12 + textWidth(name, `12px ${theme.font}`);
    let least = Infinity;
    for (const [link, { route }] of entry.arrows) {
      for (const box of boxesBeside(route, wide)) {
        const isInside = box.left > 0 && box.top > 0 && box.right < width && box.bottom < height;
        if (box.cost >= least || !isInside || taken.some((other) => shared(box, other))) continue;
        const stem = [box.anchor, [(box.left + box.right) / 2, (box.top + box.bottom) / 2]];
        if (entries.some((other) => other.box && lengthIn(other.box, stem))) continue;
        const cost = lines.reduce((sum, line) => sum + lengthIn(box, line), box.cost);
        if (cost >= least) continue;
        least = cost;
        Object.assign(entry, { box, link });
      }
    }
    if (entry.box) entry.label = this.element.appendChild(labelIn(entry.box, name, entry.color));
  }
}

function* boxesBeside(route, wide) {
  for (const [rank, part] of PLACES.entries()) {
    const anchor = pointOn(route, part);
    const turn = (turnAt(route, part) * Math.PI) / 180;
    const [across, down] = [-Math.sin(turn), Math.cos(turn)];
    const half = (Math.abs(across) * wide + Math.abs(down) * NAME_HEIGHT) / 2;
    for (const gap of GAPS)
      for (const away of [gap + half, -gap - half]) {
        const [left, top] = [anchor[0] + across * away - wide / 2, anchor[1] + down * away - NAME_HEIGHT / 2];
        yield { left, top, right: left + wide, bottom: top + NAME_HEIGHT, anchor, cost: GAP_COST * gap + rank };
      }
  }
}

function labelIn({ left, top, right, bottom, anchor }, text, color) {
  const nearest = [Math.max(left + 6, Math.min(right - 6, anchor[0])), Math.max(top, Math.min(bottom, anchor[1]))];
  return svg(
    "g",
    { stroke: color },
    svg("path", { d: `M${anchor} L${nearest}` }),
    svg("rect", { x: left, y: top, width: right - left, height: NAME_HEIGHT, rx: 7 }),
    svg("text", { x: (left + right) / 2, y: top + 14, text }),
  );
}

function arrowAlong(route, color, endsInCross) {
  const d = endsInCross ? "M-5 -5 L5 5 M5 -5 L-5 5" : "M-9 -5 L0 0 L-9 5";
  const transform = `translate(${pointOn(route, 1)}) rotate(${turnAt(route, 1)})`;
  return svg("g", { stroke: color }, svg("path", { d: routePath(route) }), svg("path", { d, transform }));
}
