// Places the nodes' labels so that they overlap as little as possible.

import { leads } from "../dom.js";
import { describeSkew } from "../run/descriptions.js";
import { describeHarm, describeOperation, fit, isOutdated, nodeHeadline } from "./node_text.js";
import { lengthIn, shared } from "./routes.js";
import {
  CLIENT_CHARS,
  CLIENT_RADIUS,
  clientHalfWidth,
  LABELED_NODES_MAX,
  LINE_HEIGHT,
  MIN_NAMED_RADIUS,
  nameChars,
} from "./sizes.js";
import { textWidth } from "./text_width.js";

const ROW_LINES_MAX = 8; // a longer label is an essay, which the tooltip has in full
const SHORT_LINE_CHARS = 15; // characters in a shortened line
const CLIENT_LINE_CHARS = [26, 17, 11];
const DIAGONALS = ["left up", "right up", "left down", "right down"];
const LABEL_GAP = 6; // px between two labels on one line
const NODE_GAP = 16; // px from the edge of a node
const WRAPPING_COST = 30; // px²: the cost of each step of wrapping or shortening a label
const LOSS_COST = 40; // px²: the cost of each character that is left out
const SIDE_COST = 6; // px²: the cost of each less preferred side
const MOVE_COST = 40; // px²: the cost of moving a label to another side
const OVERLAP_WEIGHT = 25; // the weight of overlapping a static element, relative to overlapping a route
const ROUTE_MARGIN = 5; // px on either side of a route that messages cover
const CROSSING_COST = 2; // px²: the cost of each px of a route that crosses a label
const CROSSING_COST_MAX = 300; // px²: any number of routes costs less than leaving out a few words
const CLEAR_MARGIN = 20; // px: a label clearly belongs to its node if every other node is this much farther away
const NAMING_COST = 60; // px²: the cost of a place where a label must name its node
const TOUCH_AREA = 20; // px²: labels that overlap by less than this only touch

const lettersIn = (lines) => lines.join("").replace(/[ ·]/g, "").length;

// `items` are {name, head, label, x, y, radius, crown, sides, was, within}, in order of priority. `taken` has boxes
// {left, top, right, bottom, name}, and `busyRoutes` has route segments. Returns each label's lines, position and side.
function placeLabels(items, taken, busyRoutes) {
  const placed = new Map();
  const covered = [...taken];
  for (const item of items) {
    let best = null;
    let least = Infinity;
    const versions = shortenedLabels(item);
    for (const [shorter, lines] of versions.entries()) {
      const less = shorter * WRAPPING_COST + LOSS_COST * (lettersIn(versions[0]) - lettersIn(lines));
      for (const [k, side] of item.sides.entries()) {
        const text = clearLabelAt(item, lines, side, items);
        const moved = item.was && item.was !== side ? MOVE_COST : 0;
        const awkward = k * SIDE_COST + moved + (text.lines === lines ? 0 : NAMING_COST);
        const cost = coveredArea(text.box, covered, item) + crossed(text.box, busyRoutes) + less + awkward;
        if (cost < least) [best, least] = [text, cost];
      }
      if (least < (shorter + 1) * WRAPPING_COST) break;
    }
    placed.set(item.name, best);
    if (best.lines.length)
      covered.push({
        ...best.box,
        left: best.box.left - LABEL_GAP,
        right: best.box.right + LABEL_GAP,
        name: item.name,
      });
  }
  // Clients choose first, but a client's label gives way to a label that has found no other place.
  const solid = [...placed].flatMap(([name, { box, lines }]) => (lines.length ? { ...box, name } : []));
  for (const { name } of items.filter(({ client }) => client)) {
    const text = placed.get(name);
    if (solid.some((other) => other.name !== name && shared(text.box, other) > TOUCH_AREA)) text.lines = [];
  }
  return placed;
}

// A crashed node's label says "n3 crashed" where it could be taken for another node's.
function clearLabelAt(item, lines, side, items) {
  const text = labelBoxAt(item, lines, side);
  if (!item.dead || !lines.length || lines[0].startsWith(item.name)) return text;
  const { left, top, right, bottom } = text.box;
  const gapTo = ({ x, y, radius, wider, client }) =>
    Math.hypot(Math.max(0, left - x - wider, x - wider - right), Math.max(0, top - y, y - bottom)) -
    (client ? CLIENT_RADIUS : radius);
  const isClear = items.every((other) => other === item || gapTo(other) >= gapTo(item) + CLEAR_MARGIN);
  return isClear ? text : labelBoxAt(item, [`${item.name} ${lines[0]}`, ...lines.slice(1)], side);
}

// Increasingly short versions of a node's label.
function shortenedLabels({ head, label, client, pid }) {
  const parts = label.split(" · ");
  const versions = [[head, label]];
  if (client) {
    // The outcome of an operation gets its own line, so that the rest doesn't move when the outcome changes.
    const [outcome, ...call] = parts[0].split(/(?<=:) /);
    const wrapped = (chars) => [outcome, call.join(" "), ...parts.slice(1)].flatMap((part) => wrapText(part, chars));
    versions.push([head, ...parts], ...CLIENT_LINE_CHARS.map((chars) => [head, ...wrapped(chars).slice(0, 5)]));
    // A result implies the outcome.
    versions.push([head, ...[outcome, call.join(" ").replaceAll("'", ""), ...parts.slice(1)].slice(-2)], []);
  } else {
    if (parts.length > 1) versions.push([head, ...parts]);
    // Leave out whole parts, because half a part may mislead.
    const wrapped = [...head.split(" · "), ...parts].filter(Boolean).map((part) => wrapText(part, SHORT_LINE_CHARS));
    versions.push(...[4, 3, 2, 1].map((count) => wrapped.slice(0, count).flat()));
  }
  // The process ID stays for as long as there is room for two other parts, such as the role and the epoch.
  if (pid)
    versions.splice(0, Infinity, ...versions.slice(0, -1).map((lines) => [...lines, pid]), ...versions.slice(-2));
  return versions.map((lines) => lines.filter(Boolean));
}

// Wrap text at spaces into lines of at most `maxChars` characters. A longer word gets its own line.
function wrapText(text, maxChars) {
  const lines = [""];
  for (const word of text.split(" ")) {
    const line = lines[lines.length - 1];
    if (!line) lines[lines.length - 1] = word;
    else if (line.length + 1 + word.length <= maxChars) lines[lines.length - 1] += ` ${word}`;
    else lines.push(word);
  }
  return lines;
}

function labelBoxAt({ x, y, radius, wider, crown, client, aside, within, letters, font }, lines, place) {
  const [side, lean] = place.split(" ");
  const shift = { up: -radius - 4, down: radius + 4 }[lean] ?? aside;
  const styleOf = (i) => (client ? "13px" : i ? "12px" : "600 14px"); // must match drawing.css
  const boxWidth = letters * Math.max(0, ...lines.map((line, i) => 2 + textWidth(line, `${styleOf(i)} ${font}`)));
  const high = 2 + LINE_HEIGHT * lines.length;
  const away = radius + wider + NODE_GAP;
  const over = crown ? 12 : 0;
  const top = {
    left: -high / 2 + shift,
    right: -high / 2 + shift,
    below: radius + 12,
    above: -radius - 12 - over - high,
  }[side];
  let left = { left: -away - boxWidth, right: away }[side] ?? -boxWidth / 2;
  // A label above or below a node shifts sideways to stay inside the view.
  if (side === "below" || side === "above")
    left = Math.max(within.left - x, Math.min(within.right - x - boxWidth, left));
  const box = { left: x + left, right: x + left + boxWidth, top: y + top, bottom: y + top + high };
  const anchor = { left: "end", right: "start" }[side] ?? "middle";
  return {
    side: place,
    lines,
    box,
    anchor,
    dx: { left: -away, right: away }[side] ?? left + boxWidth / 2,
    dy: top + 12.5,
  };
}

// The area of a box, in px², that overlaps something else or lies outside its region.
function coveredArea(box, taken, { name, within }) {
  const area = (box.right - box.left) * (box.bottom - box.top);
  let sum = 2 * OVERLAP_WEIGHT * (area - shared(box, within));
  for (const other of taken) if (other.name !== name) sum += OVERLAP_WEIGHT * shared(box, other);
  return sum;
}

// The cost of the messages that fly through a box.
function crossed({ left, top, right, bottom }, busyRoutes) {
  if (right - left < 1) return 0;
  const near = {
    left: left - ROUTE_MARGIN,
    top: top - ROUTE_MARGIN,
    right: right + ROUTE_MARGIN,
    bottom: bottom + ROUTE_MARGIN,
  };
  const cost = busyRoutes.reduce((sum, piece) => sum + CROSSING_COST * lengthIn(near, piece), 0);
  return (CROSSING_COST_MAX * cost) / (CROSSING_COST_MAX + cost);
}

// Returns the `labels` of all nodes, as name -> {lines, dx, dy, anchor, side, box}, and the boxes that were `taken`
// before them. `sides` has the labels' current sides.
export function nodeLabels({ model, layout, targets, width, corner, data, view, evidence }, sides, busyRoutes) {
  const coveredArea = layout.radius < MIN_NAMED_RADIUS; // names don't fit inside the nodes
  const items = [];
  const outside = new Map();
  const written = [];
  // Crashed nodes get their labels first. Names that don't fit are still available as tooltips.
  for (const state of [...model.nodes.values()].sort((a, b) => b.dead - a.dead)) {
    const node = {
      ...state,
      harm: describeHarm(state, view.damage.harmed),
      isOutdated: isOutdated(state, model),
      remark: evidence.remarkOn(state),
      pid: view.showsDetail("PID") ? view.processes.labelOf(state) : "",
    };
    if (layout.route && layout.rows.has(node.name)) outside.set(node.name, rowLabel(node, layout, targets, data));
    else if (coveredArea && !node.client) outside.set(node.name, nameOutside(node, layout, targets, written));
    else items.push(itemOf({ ...node, label: labelOf(node, data) }, layout, targets, width, sides));
  }
  const above = [...(layout.reserved ?? [])];
  if (corner.width && !layout.route)
    above.push({ name: "", left: width - corner.width, top: 0, right: width, bottom: 38 });
  items.sort((a, b) => b.client - a.client);
  const taken = [...occupiedAreas(model, layout, targets), ...above];
  return { labels: new Map([...outside, ...placeLabels(items, taken, busyRoutes)]), taken };
}

// The words below a node's role: how it has just taken over, what is wrong with its disk, and its own label if it is running.
const labelOf = (node, data) =>
  [node.remark, PALETTE.disks[node.disk]?.words, node.dead ? "" : data.labelOf(node)].filter(Boolean).join(" · ");

// Fill lines of `room` px with a label's parts. A part is split only if it is too long for a line of its own.
function packParts(parts, room, widthOf) {
  const lines = [];
  const add = (text, joint) => {
    if (lines.length && joint && widthOf(lines.at(-1) + joint + text) <= room) lines[lines.length - 1] += joint + text;
    else lines.push(text);
  };
  for (const part of parts) {
    if (widthOf(part) <= room) add(part, " · ");
    else
      for (const [i, word] of part
        .split(/(?<=,) /)
        .flatMap(wordsIfWider)
        .entries())
        add(word, i ? " " : "");
  }
  return lines;

  function wordsIfWider(clause) {
    return widthOf(clause) <= room ? [clause] : clause.split(" ");
  }
}

// In the rows layout, a node's label is above its figures, or else beside the node. It wraps, and `extra` says by how
// many lines its row has to grow.
function rowLabel(node, layout, targets, data) {
  const { labelX, labelWidth, radius, isSlim, isStacked, font, letters } = layout;
  const name = !node.client && node.name.length > nameChars(radius) && node.name !== node.role ? node.name : "";
  const label = node.client
    ? describeOperation(node) + node.harm || taskOf(node)
    : labelOf({ ...node, remark: "" }, data);
  const [title, ...states] = nodeHeadline(node).split(" · ");
  const skew = describeSkew(node) && `clock set ${describeSkew(node)}`;
  const parts = [name, title, node.remark, skew, ...states, node.pid, label].join(" · ").split(" · ").filter(Boolean);
  const widthIn = (style) => (text) => letters * textWidth(text, `${style} ${font}`); // must match drawing.css
  const [x, y] = targets.get(node.name);
  // A node that has stepped forward takes its label along, if its badge leaves room for that.
  const badge = data.badgeBoxes.find(({ top, bottom }) => top < y && y < bottom);
  const inLane = (badge?.left ?? labelX) - (x + radius + 28) - 4;
  const hasStepped = !isSlim && !(badge && node.remark) && inLane > textWidth(parts[0] ?? "", `600 14px ${font}`);
  if (!hasStepped && !isStacked && data.drawnOf(node.name).length) {
    const lines = packParts(parts, labelWidth, widthIn("600 12px")).slice(0, ROW_LINES_MAX);
    const extra = Math.max(0, lines.length - 1);
    const top = Math.max(layout.rows.get(node.name).band.y + 12, data.topOf(node.name) - 7 - LINE_HEIGHT * extra);
    return { dx: labelX - x, dy: top - y, anchor: "start", lines, small: "row", extra };
  }
  const left = hasStepped ? x + radius + 28 : labelX;
  const room = hasStepped ? inLane : labelWidth;
  const [head = "", ...more] = packParts(parts.slice(0, 1), room, widthIn("600 14px"));
  const lines = [head, ...more, ...packParts(parts.slice(1), room, widthIn("12px"))].slice(0, ROW_LINES_MAX);
  const right = left + Math.max(...lines.map((line, i) => widthIn(i ? "12px" : "600 14px")(line)));
  const half = (LINE_HEIGHT * lines.length) / 2;
  return {
    dx: left - x,
    dy: 12.5 - half,
    anchor: "start",
    lines,
    box: { left, right, top: y - half, bottom: y + half },
    extra: lines.length - (isStacked ? 2 : 3),
  };
}

function itemOf(node, layout, targets, width, sides) {
  const { name, client } = node;
  const [x, y] = targets.get(name);
  // In a tight ring, only the nodes that stand out are labeled.
  const standsOut = leads(node.role) || node.dead || node.paused || node.isolated || PALETTE.disks[node.disk];
  const crowd = layout.places.size > LABELED_NODES_MAX || (layout.tight && !standsOut);
  const tellsName = name.length > (client ? CLIENT_CHARS : nameChars(layout.radius)) && name !== node.role;
  const text = client || !crowd ? nodeHeadline(node) : "";
  const operation = node.isOutdated && !node.harm ? "" : describeOperation(node) + node.harm;
  const isIn = (box) => x > box.x && x < box.x + box.width && y > box.y && y < box.y + box.height;
  const within = layout.boxes.find(isIn) ?? { x: 4, y: 0, width: width - 8, height: layout.height };
  return {
    name,
    client,
    dead: node.dead,
    letters: layout.letters,
    font: layout.font,
    x,
    y,
    radius: (client ? CLIENT_RADIUS - 9 : layout.radius) + (node.isolated ? (client ? 18 : 10) : 0),
    wider: client ? clientHalfWidth(name) - CLIENT_RADIUS : 0,
    crown: leads(node.role) && !node.dead,
    head: [tellsName ? name : "", client ? "" : text].filter(Boolean).join(" · "),
    label: client ? text || operation || taskOf(node) : crowd ? "" : node.label,
    pid: crowd ? "" : node.pid,
    sides: labelSides(name, client, x, layout),
    was: sides.get(name),
    // At the top and bottom of a ring, shift the label out of the route to the next node.
    aside: !client && !layout.fixed && Math.abs(x - layout.middle[0]) < 20 ? 9 * Math.sign(y - layout.middle[1]) : 0,
    within: { left: within.x, top: within.y, right: within.x + within.width, bottom: within.y + within.height },
  };
}

// The label of a client that performs a task of its own, such as moving shards.
const taskOf = (node) => (node.role === "client" ? "" : (node.label ?? ""));

// The sides on which a node's label can go, best first.
function labelSides(name, client, x, layout) {
  const outwards = x < layout.middle[0] - 20 ? ["left", "right"] : ["right", "left"];
  if (client && layout.route) return ["right"];
  if (client && layout.labelsAbove) return ["above", "below", outwards[0]];
  // Between two clients, a label could belong to either.
  const inwards = [...layout.clients.values()].every(([other]) => other <= x) && x < layout.middle[0] ? ["right"] : [];
  if (client)
    return layout.clientsOnTop ? [outwards[0], "above", "below", ...inwards] : ["below", "above", ...outwards];
  if (!layout.fixed) return [outwards[0], "below", "above", outwards[1], ...DIAGONALS];
  const first = layout.words[name] ?? (isOdd(name, layout) ? "above" : "below");
  return [first, ...["below", "right", "left", "above"].filter((side) => side !== first), ...DIAGONALS];
}

// In the line layout, labels alternate between above and below. Returns whether this one goes above.
const isOdd = (name, { bulge, places }) => bulge && [...places.keys()].indexOf(name) % 2;

// The areas that labels must avoid: nodes, crowns, walls and region names.
function occupiedAreas(model, layout, targets) {
  const boxes = [];
  const add = (name, x, y, reach, above = 0, wide = reach) =>
    boxes.push({ name, left: x - wide, top: y - reach - above, right: x + wide, bottom: y + reach });
  for (const node of model.nodes.values()) {
    const reach = (node.client ? CLIENT_RADIUS + 2 : layout.radius + 9) + (node.isolated ? 10 : 0);
    const wide = node.client ? clientHalfWidth(node.name) + 5 : reach;
    add(node.name, ...targets.get(node.name), reach, leads(node.role) && !node.dead ? 15 : 0, wide);
  }
  for (const { points } of layout.walls) {
    for (let i = 1; i < points.length; i++) {
      const [[ax, ay], [bx, by]] = [points[i - 1], points[i]];
      const pieces = Math.ceil(Math.hypot(bx - ax, by - ay) / 16);
      for (let k = 0; k <= pieces; k++) {
        add("", ax + ((bx - ax) * k) / pieces, ay + ((by - ay) * k) / pieces, 8);
        boxes.at(-1).isWall = true;
      }
    }
  }
  for (const { x, y, name } of layout.boxes) {
    boxes.push({ name: "", left: x, top: y, right: x + 20 + 8 * name.length, bottom: y + 24 });
  }
  return boxes;
}

// With many nodes, only the name is shown, outside the node. `written` has the boxes of the names placed so far.
function nameOutside({ name, role }, layout, targets, written) {
  const { radius, middle, fixed } = layout;
  const [x, y] = targets.get(name);
  const turn = Math.atan2((y - middle[1]) * 1.6, x - middle[0]);
  const across = Math.cos(turn);
  const away = radius + 11;
  const at = fixed
    ? { dx: 0, dy: isOdd(name, layout) ? -radius - 9 : radius + 15, anchor: "middle" }
    : {
        dx: across * away,
        dy: Math.sin(turn) * away * 1.15 + 3.5,
        anchor: across > 0.4 ? "start" : across < -0.4 ? "end" : "middle",
      };
  if (leads(role) && at.dy < 0) at.dy = Math.min(at.dy, -radius - 20); // above the crown
  const text = fit(name, fixed ? 8 : SHORT_LINE_CHARS + 1);
  const boxWidth = 2 + textWidth(text, `600 12px ${layout.font}`);
  const left = x + at.dx - { start: 0, middle: boxWidth / 2, end: boxWidth }[at.anchor];
  const box = { left, right: left + boxWidth, top: y + at.dy - 10, bottom: y + at.dy + 2 };
  if (written.some((other) => shared(box, other))) return { ...at, lines: [], small: true };
  written.push(box);
  return { ...at, lines: [text], small: true, box };
}
