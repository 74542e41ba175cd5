// Draws what the nodes hold: in aligned rows for peers, and on a card next to any other node.

import { svg } from "../dom.js";
import {
  cellKey,
  describeFigure,
  FIGURE_HEIGHT,
  FIGURES,
  groupFigures,
  heightOfShapes,
  lastIndexOf,
  logWindow,
  valuesKey,
} from "./figures.js";
import { NARROW } from "./layout.js";
import { fit } from "./node_text.js";
import { lengthIn, shared } from "./routes.js";
import { Shapes } from "./shapes.js";
import { CLIENT_RADIUS } from "./sizes.js";

const REPAINT_MS = 45;
const GRID_REPAINT_MS = 250; // repainting fifty rows takes more than one frame
const CROWDED_REPAINT_MS = 1200; // the same while hundreds of messages leave no time to spare
const COLUMN_GAP = 14;
const CARD_PADDING = 7;
const CARD_SCALES = [1, 0.85, 0.7];
const CARDS_MAX = 12;

export class NodeData {
  constructor(stage) {
    this.stage = stage;
    this.shapes = new Shapes();
    this.element = svg("svg", { class: "cl-svg cl-data", "aria-hidden": "true" }, this.shapes.element);
    this.reset(null);
  }

  reset(figureHistory) {
    this.figureHistory = figureHistory;
    this.figures = new Map(); // name -> the figures that are shown
    this.columns = new Map(); // key -> {kind, width}; columns only grow, so that rows don't jitter
    this.cardSizes = new Map(); // name -> [width, height]; cards only grow, too
    this.cards = new Map(); // name -> its box on the stage
    this.layout = null;
    this.paintedAt = -Infinity;
  }

  descriptionOf(name) {
    return describeFigure(this.figures.get(name) ?? []);
  }

  has(name, kind) {
    return this.figures.get(name)?.some((figure) => figure.kind === kind) ?? false;
  }

  // Whether a node's label only says how many requests are busy or waiting, which its queue already shows.
  repeatsLabel({ name, label }) {
    return this.has(name, "queue") && /^([\d,]+ (busy|waiting)(, )?)+$/.test(label);
  }

  // The node whose row or card is at this point, or null.
  nodeAt(x, y) {
    for (const [name, box] of this.cards)
      if (x > box.left && x < box.right && y > box.top && y < box.bottom) return name;
    const half = (FIGURE_HEIGHT * (this.layout?.scale ?? 1)) / 2;
    for (const [name, row] of this.layout?.rows ?? [])
      if (x > row.x && x < row.x + row.width && Math.abs(y - row.y) < half) return name;
    return null;
  }

  // Show the figures after event `seq`. Returns whether they changed.
  update(model, seq, now, reducedMotion) {
    const { layout } = this.stage;
    const fresh = layout !== this.layout;
    const gridPause = this.stage.flights.isCrowded(model) ? CROWDED_REPAINT_MS : GRID_REPAINT_MS;
    const pause = layout.grid && this.stage.view.clock.moving ? gridPause : REPAINT_MS;
    if (!fresh && !reducedMotion && performance.now() - this.paintedAt < pause) return false;
    if (!this.figureHistory.changes.size && !this.shapes.drawn.size) return false;
    const figures = new Map([...model.nodes.keys()].map((name) => [name, this.figureHistory.at(name, seq)]));
    const context = [...model.nodes.values()].map((node) => Number(node.dead)).join("") + this.stage.corner.width;
    const changed =
      fresh || context !== this.context || [...figures].some(([name, own]) => own !== this.figures.get(name));
    const ticking = now !== this.now && [...figures.keys()].some((name) => this.has(name, "lease"));
    if (!changed && !ticking) return false;
    const animate = !reducedMotion && !layout.grid && this.layout !== null && this.width === this.stage.width;
    Object.assign(this, { figures, layout, context, now, width: this.stage.width, paintedAt: performance.now() });
    const groups = new Map([...figures].map(([name, own]) => [name, groupFigures(own)]));
    const common = compareNodes(model, groups);
    const contextOf = (name, inRow) => {
      const { dead, timers } = model.nodes.get(name);
      return { ...common, node: name, dead, timers, now, inRow };
    };
    const shapes = [...this.rowShapes(groups, contextOf), ...this.cardShapes(model, groups, contextOf, fresh)];
    this.shapes.paint([...shapes, ...keyShapes(shapes, layout, this.stage)], animate);
    return changed;
  }

  // --- rows ---

  rowShapes(groups, contextOf) {
    const { rows, scale, grid, beside, bandHeight, places, radius } = this.layout;
    if (!rows) return [];
    const [first] = rows.values();
    const columns = this.fitColumns(
      [...rows.keys()].map((name) => groups.get(name)),
      first.width / scale,
    );
    const shapes = [];
    for (const [name, { x, y, width }] of rows) {
      const context = contextOf(name, true);
      const top = y - (FIGURE_HEIGHT * scale) / 2 + (beside ? 0 : 8);
      if (grid)
        shapes.push({
          key: `name ${name}`,
          kind: "text",
          x: x - 4,
          y: y + 4,
          texts: [[fit(name, 4), 0, 0, "caption end"]],
        });
      else {
        const left = places.get(name)[0] - radius - 12;
        const band = { x: left, y: y - bandHeight / 2, w: x + width + 6 - left, h: bandHeight };
        shapes.push({ key: `band ${name}`, kind: "band", ...band, under: true });
      }
      for (const [key, column] of columns) {
        const group = groups.get(name).get(key);
        const own = group ? FIGURES[column.kind].shapes(group, column.width, context) : [];
        shapes.push(...onStage(own, name, key, x + column.x * scale, top, scale, context.dead));
      }
      const hidden = [...groups.get(name).keys()].filter((key) => !columns.has(key)).length;
      if (hidden && !grid)
        shapes.push({
          key: `more ${name}`,
          kind: "text",
          x: x + width,
          y: y - bandHeight / 2 + 12,
          texts: [[`+${hidden}`, 0, 0, "caption end"]],
        });
    }
    if (!grid) shapes.push(...this.indexShapes(columns, first, contextOf([...rows.keys()][0], true)));
    return shapes;
  }

  // Give each figure a column that is the same in all rows. Columns that don't fit are left out.
  fitColumns(rows, room) {
    const present = new Set();
    for (const [key, group] of rows.flatMap((groups) => [...groups])) {
      const { kind, name } = group[0];
      const width = Math.max(FIGURES[kind].width(group), this.columns.get(key)?.width ?? 0);
      this.columns.set(key, { kind, name, width });
      present.add(key);
    }
    const columns = new Map();
    let used = 0;
    for (const [key, column] of this.columns) {
      if (!present.has(key) && column.kind !== "quorum") continue;
      // Items can be squeezed, and a log needs more than its minimum to be useful.
      const least = column.kind === "items" ? Math.min(column.width, 90) : column.width;
      const logRoom = column.kind === "quorum" && [...columns.values()].some(({ kind }) => kind === "log") ? 60 : 0;
      if (columns.size && (this.layout.grid || used + least + logRoom > room)) continue;
      const width = Math.min(column.width, room - used);
      columns.set(key, { ...column, width });
      used += width + COLUMN_GAP;
    }
    const growing = [...columns.values()].filter(({ kind }) => FIGURES[kind].grows);
    for (const column of growing) column.width += Math.max(0, room - used + COLUMN_GAP) / growing.length;
    let x = 0;
    for (const column of columns.values()) {
      column.x = x;
      x += column.width + COLUMN_GAP;
    }
    return columns;
  }

  // The indexes above the first row's logs.
  indexShapes(columns, row, { newest }) {
    const { scale, bandHeight } = this.layout;
    const shapes = [];
    for (const [key, column] of columns) {
      if (column.kind !== "log") continue;
      const { from, to, x, cell } = logWindow(newest.get(column.name), column.width);
      const step = String(to).length > 4 ? 2 : 1;
      for (let index = from; index <= to; index += step) {
        const place = { x: row.x + (column.x + x(index) + cell / 2) * scale, y: row.y - bandHeight / 2 - 5 };
        shapes.push({
          key: `${key} ${index}`,
          kind: "text",
          ...place,
          texts: [[String(index), 0, 0, "caption middle"]],
        });
      }
    }
    return shapes;
  }

  // --- cards ---

  cardShapes(model, groups, contextOf, fresh) {
    const names = [...groups.keys()].filter((name) => groups.get(name).size && !this.layout.rows?.has(name));
    const widest = this.stage.width < NARROW ? 150 : 204;
    const contents = new Map();
    if (fresh) this.cardSizes.clear();
    let moved = fresh;
    for (const name of names.length > CARDS_MAX ? [] : names) {
      const content = cardContent(groups.get(name), widest, contextOf(name, false));
      const before = this.cardSizes.get(name) ?? [0, 0];
      const size = [Math.max(before[0], content.width), Math.max(before[1], content.height)];
      moved ||= size[0] > before[0] || size[1] > before[1];
      this.cardSizes.set(name, size);
      contents.set(name, content);
    }
    if (moved) this.cards = placeCards(this.cardSizes, this.stage, model);
    return [...contents].flatMap(([name, { parts, height }]) => {
      const { left, top, right, bottom, scale, above } = this.cards.get(name);
      const high = (height + 2 * CARD_PADDING) * scale;
      const y = above ? bottom - high : top;
      const [nodeX, nodeY] = this.stage.targets.get(name);
      const [toX, toY] = [
        Math.max(left + 10, Math.min(right - 10, nodeX)),
        Math.max(y + 10, Math.min(y + high - 10, nodeY)),
      ];
      const { dead } = model.nodes.get(name);
      return [
        {
          key: `stem ${name}`,
          kind: "stem",
          x: nodeX,
          y: nodeY,
          d: `M0 0 L${toX - nodeX} ${toY - nodeY}`,
          under: true,
        },
        { key: `card ${name}`, kind: "card", x: left, y, w: right - left, h: high, under: true },
        ...parts.flatMap(({ key, shapes, dx, dy }) =>
          onStage(shapes, name, key, left + (CARD_PADDING + dx) * scale, y + (CARD_PADDING + dy) * scale, scale, dead),
        ),
      ];
    });
  }
}

// What the figures of different nodes must agree on: where the logs end, and the usual value under each name and index.
function compareNodes(model, groups) {
  const newest = new Map();
  const tallies = new Map(); // name -> value -> how many running nodes have it
  const count = (name, value) => {
    const counts = tallies.get(name) ?? tallies.set(name, new Map()).get(name);
    counts.set(value, (counts.get(value) ?? 0) + 1);
  };
  for (const [node, own] of groups) {
    for (const group of own.values()) {
      const { kind, name, compare, text, cells, first } = group[0];
      if (kind === "log") newest.set(name, Math.max(newest.get(name) ?? 0, lastIndexOf(group[0])));
      if (model.nodes.get(node).dead) continue;
      if (kind === "value" && compare && text !== null) count(name, valuesKey(group));
      if (kind === "log") cells.forEach((cell, i) => cell && count(cellKey(group[0], first + i), String(cell)));
    }
  }
  const usual = new Map();
  for (const [name, counts] of tallies) {
    const [first, second] = [...counts].sort((a, b) => b[1] - a[1]);
    if (first[1] !== second?.[1]) usual.set(name, first[0]);
  }
  const order = [...model.nodes.keys()];
  return { newest, usual, shadeOf: (name) => Math.max(0, order.indexOf(name)) };
}

function onStage(shapes, node, figure, left, top, scale, faded) {
  return shapes.map((shape) => ({
    ...shape,
    key: `${node}\u0000${figure}\u0000${shape.key}`,
    x: left + shape.x * scale,
    y: top + shape.y * scale,
    small: scale < 0.66,
    scale,
    node,
    faded,
  }));
}

// Lay out a card's figures from left to right, wrapping at `widest`.
function cardContent(groups, widest, context) {
  const parts = [];
  let [dx, dy, width, height] = [0, 0, 0, 0];
  for (const [key, group] of [...groups].slice(0, 4)) {
    const figure = FIGURES[group[0].kind];
    const boxWidth = figure.grows ? widest : Math.min(widest, figure.width(group));
    if (dx && dx + boxWidth > widest) [dx, dy] = [0, height + 5];
    const shapes = figure.shapes(group, boxWidth, context);
    parts.push({ key, shapes, dx, dy });
    [width, height] = [Math.max(width, dx + boxWidth), Math.max(height, dy + heightOfShapes(shapes))];
    dx += boxWidth + 8;
  }
  return { parts, width, height };
}

// Put each card on the side of its node where it covers the least, and shrink it if that helps.
function placeCards(sizes, stage, model) {
  const { layout, targets, width, height } = stage;
  const reachOf = (name) => (model.nodes.get(name)?.client ? CLIENT_RADIUS + 6 : layout.radius + 11);
  const around = ([x, y], reach) => ({ left: x - reach, right: x + reach, top: y - reach - 6, bottom: y + reach });
  const taken = [...(layout.reserved ?? []), ...[...targets].map(([name, at]) => around(at, reachOf(name)))];
  const walls = layout.walls.flatMap(({ points }) => points.slice(1).map((end, i) => [points[i], end]));
  const busyRoutes = stage.busyRoutes(model);
  const cards = new Map();
  for (const [name, size] of sizes) {
    if (!targets.has(name)) continue;
    const [x, y] = targets.get(name);
    const gap = reachOf(name) + 5;
    let least = Infinity;
    for (const scale of CARD_SCALES) {
      const [w, h] = size.map((length) => (length + 2 * CARD_PADDING) * scale);
      const sides = [
        [x - gap - w, y - h / 2],
        [x + gap, y - h / 2],
      ];
      if (x > layout.middle[0] - 20) sides.reverse();
      const stacked = [w / 2, w - gap, gap].flatMap((shift) => [
        [x - shift, y + gap],
        [x - shift, y - gap - h - 6],
      ]);
      [...sides, ...stacked].forEach(([wantedX, wantedY], i) => {
        const left = Math.max(4, Math.min(width - 4 - w, wantedX));
        const top = Math.max(4, Math.min(height - 4 - h, wantedY));
        const box = { name: "", left, top, right: left + w, bottom: top + h, scale, above: top + h < y };
        const crossing = (pieces) => pieces.reduce((sum, piece) => sum + lengthIn(box, piece), 0);
        const covered = taken.reduce((sum, other) => sum + shared(box, other), 0);
        const cost = 4 * covered + 40 * crossing(walls) + 2 * crossing(busyRoutes) + 10 * i + 5000 * (1 - scale);
        if (cost < least) [least] = [cost, cards.set(name, box)];
      });
    }
    taken.push(cards.get(name));
  }
  return cards;
}

// A key below the rows explains the marks that are currently visible.
function keyShapes(shapes, layout, { width, height, corner }) {
  if (!layout.rows || layout.grid) return [];
  const any = (test) => shapes.some((shape) => shape.key.includes("\u0000log ") && test(shape));
  const box = { w: 13, h: 11 };
  const entries = [
    [any(({ key }) => key.endsWith("\u0000commit")), "committed", { kind: "neutral", ...box }],
    [any(({ kind }) => kind === "outline"), "uncommitted", { kind: "empty", ...box }],
    [any(({ kind }) => kind === "bar"), "applied", { kind: "bar", w: 13, h: 2.5, dy: 5 }],
    [any(({ kind }) => kind === "overwritten"), "overwritten", { kind: "overwritten", ...box, d: "M1 10 L12 1" }],
    [any(({ kind }) => kind === "lost"), "lost", { kind: "lost", ...box, d: "M2 2 L11 9 M11 2 L2 9" }],
    [shapes.some(({ kind }) => kind === "alert"), "≠ differs from other nodes", null],
  ].filter(([shown]) => shown);
  const widthOf = (text) => 30 + 6.2 * text.length;
  const total = () => entries.reduce((sum, [, text]) => sum + widthOf(text), 0);
  const room = width - corner.width;
  while (entries.length && total() > room) entries.shift();
  let x = Math.max(8, Math.min(layout.figuresX, room - total()));
  return entries.flatMap(([, text, sample]) => {
    const [left, y] = [x, height - 20];
    x += widthOf(text);
    const words = {
      key: `key ${text}`,
      kind: "text",
      x: left + (sample ? 18 : 0),
      y: y + 9.5,
      texts: [[text, 0, 0, "caption"]],
    };
    return sample ? [{ key: `sample ${text}`, ...sample, x: left, y: y + (sample.dy ?? 0) }, words] : [words];
  });
}
