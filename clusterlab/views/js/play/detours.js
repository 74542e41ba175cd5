// Finds a way for an arrow that would otherwise pass behind a card.

import { between, meanOf } from "./layout.js";

const MARGINS = [16, 8, 2.5]; // px between an arrow and a card. The smallest fits between two compact cards.
const MARGIN_WORTH = 8; // px by which a way may be longer for each px of margin
const STEP = 3; // px between the points of a way

const distance = ([ax, ay], [bx, by]) => Math.hypot(bx - ax, by - ay);
const grown = ({ x, y, w, h }, by) => ({ x: x - by, y: y - by, w: w + 2 * by, h: h + 2 * by });
const cornersOf = ({ x, y, w, h }) => [x, x + w].flatMap((side) => [y, y + h].map((end) => [side, end]));
const isInside = ([px, py], { x, y, w, h }) => px > x && px < x + w && py > y && py < y + h;

// A line crosses a box if the two overlap on both axes, and the box has corners on both sides of the line.
function crosses([ax, ay], [bx, by], box) {
  if (Math.max(ax, bx) < box.x || Math.min(ax, bx) > box.x + box.w) return false;
  if (Math.max(ay, by) < box.y || Math.min(ay, by) > box.y + box.h) return false;
  const sides = cornersOf(box).map(([x, y]) => (bx - ax) * (y - ay) - (by - ay) * (x - ax));
  return Math.min(...sides) < 0 && Math.max(...sides) > 0;
}

// Dijkstra's algorithm over the corners of the boxes. The length is infinite if there is no way.
function shortestWay(from, to, boxes, board, margin) {
  const corners = boxes.flatMap((box) => cornersOf(grown(box, margin))).filter((point) => isInside(point, board));
  const obstacles = boxes.map((box) => grown(box, margin - 0.5));
  const open = [to, ...corners].map((end) => ({ end, turns: [], length: Infinity }));
  let way = { end: from, turns: [from], length: 0 };
  while (way.end !== to) {
    for (const other of open) {
      const length = way.length + distance(way.end, other.end);
      if (length < other.length && !obstacles.some((box) => crosses(way.end, other.end, box)))
        Object.assign(other, { length, turns: [...way.turns, other.end] });
    }
    way = open.sort((a, b) => a.length - b.length).shift();
  }
  return { ...way, margin };
}

// The points along a way. Averaging each with its neighbors rounds the turns, by less than the margin.
function pointsAlong({ turns, margin }) {
  const points = turns.slice(1).flatMap((end, i) => {
    const count = Math.ceil(distance(turns[i], end) / STEP);
    return Array.from({ length: count }, (_, step) => between(turns[i], end, step / count));
  });
  return points.map((_, i) => {
    const reach = Math.min(Math.floor((2 * margin) / STEP), i, points.length - 1 - i);
    return meanOf(points.slice(i - reach, i + reach + 1));
  });
}

// Return the points of a way that visits `stops`, avoids `boxes` and stays on the board, or null if there is none.
export function detour(stops, boxes, { width, height }) {
  const board = { x: 0, y: 0, w: width, h: height };
  const cost = ({ length, margin }) => length - MARGIN_WORTH * margin;
  const legs = stops.slice(1).map((to, i) => {
    const ways = MARGINS.map((margin) => shortestWay(stops[i], to, boxes, board, margin));
    return ways.sort((a, b) => cost(a) - cost(b))[0];
  });
  return legs.some((leg) => leg.length === Infinity) ? null : legs.flatMap(pointsAlong);
}
