// The clients that a run lists as `people` have a face, and their label is a speech bubble.

import { put, putAll, svg } from "../dom.js";
import { straightWall } from "./layout.js";
import { routeBetween } from "./routes.js";
import { inRows } from "./rows.js";
import { cellStyle } from "./shapes.js";
import { textWidth } from "./text_width.js";

const FIGURE = "M-22 25a22 20 0 0 1 44 0zM-15 -11a15 15 0 1 0 30 0a15 15 0 1 0 -30 0";
const MOUTHS = { calm: "M-5 -4h10", glad: "M-6 -6q6 7 12 0", upset: "M-6 -2q6 -7 12 0" };
const SLIM = 520; // px
const BAND = 44; // px for a row of small people

export class Person {
  constructor(parent, name) {
    const eyes = [-5, 5].map((cx) => svg("ellipse", { cx, cy: -14, rx: 1.8, ry: 2.5 }));
    this.mouth = svg("path", { class: "cl-mouth" });
    this.figure = svg("g", {}, svg("path", { class: "cl-figure", d: FIGURE }), ...eyes, this.mouth);
    this.name = svg("text", { class: "cl-personname", text: name });
    this.bubble = svg("g", { class: "cl-bubble" });
    const style = `--cl-shade: ${cellStyle(0, name).color}`;
    this.element = parent.appendChild(svg("g", { class: "cl-person", style }, this.figure, this.name, this.bubble));
  }

  // The name is below the figure, and the bubble above it. In a row, both are to its right. Returns their boxes.
  update(node, { view: { damage, timeline }, layout, targets, width }) {
    const isHarmed = damage.current.some((mark) => mark.operations.some((at) => timeline.find(at)?.node === node.name));
    const outcome = node.asked.length ? null : node.last?.outcome;
    const mood = !outcome ? "calm" : outcome === "ok" && !isHarmed ? "glad" : "upset";
    const [x, y] = targets.get(node.name);
    const isInRow = layout.words[node.name] === "right";
    const scale = isInRow ? 0.78 : width < SLIM ? 1 : 1.45;
    put(this.element, "data-harmed", isHarmed);
    put(this.mouth, "d", MOUTHS[mood]);
    put(this.figure, "transform", `scale(${scale})`);
    putAll(this.name, isInRow ? { x: 37, y: 5 } : { x: 0, y: 25 * scale + 17 });

    const size = width < SLIM ? 13 : 16;
    const widthOf = (text) => textWidth(text, `600 ${size}px ${layout.font}`) + 16;
    const room = isInRow ? (width < SLIM ? Math.min(110, width - x - 66) : width) : 8.5 * size;
    const lines = [];
    for (const word of node.label.split(" ").filter(Boolean))
      lines.push(lines.length && widthOf(`${lines.at(-1)} ${word}`) <= room ? `${lines.pop()} ${word}` : word);
    const [w, h] = [Math.max(0, ...lines.map(widthOf)), lines.length * (size + 2) + 9];
    const left = isInRow ? 64 : Math.max(2 - x, Math.min(width - 2 - x - w, -w / 2));
    const top = isInRow ? -h / 2 : -26 * scale - 9 - h;
    const tip = isInRow ? `M${left + 2} -6l-9 6l9 6z` : `M-7 ${top + h - 1}l7 8l7 -8z`;
    const texts = lines.map((text, i) => svg("text", { x: left + w / 2, y: top + 1 + (i + 1) * (size + 2), text }));
    const shapes = [svg("rect", { x: left, y: top, width: w, height: h, rx: 11 }), svg("path", { d: tip }), ...texts];
    put(this.bubble, "font-size", size);
    this.bubble.replaceChildren(...(lines.length ? shapes : []));
    const bottom = y + 25 * scale + (isInRow ? 0 : 20);
    return [
      { left: x - 22 * scale, right: x + 22 * scale, top: y - 26 * scale, bottom },
      { left: x + left, right: x + left + w, top: y + top, bottom: y + top + h },
    ];
  }
}

// The layout for two people, each next to the server that they talk to, and at most one more server or a few voters.
export function besidePeople(cluster, peers, needs, [width, height], isLinked) {
  const { servers, clients, groups } = cluster;
  const homes = clients.map((name) => servers.find((server) => isLinked(name, server)));
  const isSlim = width < SLIM;
  if (needs.hasVoters) {
    const layout = inRows({ ...cluster, clients: [] }, peers, needs, [width, height - (isSlim ? BAND : 0)]);
    for (const place of isSlim ? layout.places.values() : []) place[1] += BAND;
    if (!isSlim && height > 350) Object.assign(layout, { scale: 1.4, bandHeight: 94 });
    for (const [i, name] of clients.entries()) {
      const [x, y] = layout.places.get(homes[i]);
      layout.clients.set(name, isSlim ? [22 + (i * width) / 2, BAND / 2] : [Math.max(70, x - 220), y + (i ? 40 : -20)]);
      if (isSlim) layout.words[name] = "right";
    }
    return layout;
  }
  // A third server is on the side of the one that is listed before it. Positions are fractions of the view.
  const [third] = servers.filter((name) => !homes.includes(name));
  const side = third && +(servers.indexOf(third) > servers.indexOf(homes[1]));
  const at = (x, y) => [x * width, y * height];
  const border = !third ? 0.5 : side ? 0.35 : 0.64;
  const rows = !isSlim ? Array(2).fill(third ? 0.55 : 0.38) : third ? [0.15, 0.88] : [0.24, 0.8];
  const pair = (names, slimX, wideX) =>
    names.map((name, i) => [name, at(isSlim ? slimX : i ? 1 - wideX : wideX, rows[i])]);
  const others = third ? [[third, isSlim ? at(side ? 0.4 : 0.31, 0.49) : at(side ? 0.68 : 0.32, 0.1)]] : [];
  const places = new Map([...pair(homes, 0.67, 0.32), ...others]);
  const gap = isSlim ? 31 : 43;
  // The two directions between the third server and its neighbor bend apart, to make room for two tags.
  const bends = (...ends) =>
    third && [third, homes[side]].every((name) => ends.map(String).includes(`${places.get(name)}`));
  const wall = isSlim ? straightWall(at(0.02, border), at(0.98, border)) : straightWall(at(0.5, 0.02), at(0.5, 0.98));
  return {
    places,
    clients: new Map(pair(clients, 0.1, 0.075)),
    walls: groups.length > 1 ? [wall] : [],
    boxes: [],
    words: Object.fromEntries(
      servers.map((name) => [
        name,
        !isSlim && name === third ? "left" : isSlim && name === homes[0] ? "above" : "below",
      ]),
    ),
    cardGaps: isSlim ? null : new Map(homes.map((name) => [name, 34])),
    cardScale: isSlim ? 1.15 : 1.5,
    fixed: true,
    radius: isSlim ? 25 : 33,
    middle: at(0.5, 0.5),
    fan: (a, b) => routeBetween(a, b, gap, gap, bends(a, b) ? 0.22 : 0),
  };
}
