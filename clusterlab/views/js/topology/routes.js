// The routes of messages, from the edge of one node to another. Each is offset to one side to separate the two directions.
// In the line layout, routes are curved so that they don't cross other nodes.

const SIDE_OFFSET = 5;
const BEND_LIMIT = 118; // px: the maximum height of a curve
const CURVATURES = [0, 0.1, -0.1, 0.2, -0.2, 0.32, -0.32];
const CURVE_PARTS = Array.from({ length: 15 }, (_, i) => (i + 1) / 16); // where a curve is cut into straight pieces
const CORNER = 22; // px
const LABELS_AT = [0.36, 0.5, 0.64, 0.22, 0.78]; // fractions of a route at which a label can go
const EDGE = 4; // px between a label and the side of the view
const LABEL_GAPS = [12, 26, 40, 56]; // px between a route and its label, to leave room for messages

// The point that is `far` px from a, in the direction of b.
export function towards([ax, ay], [bx, by], far) {
  const part = far / (Math.hypot(bx - ax, by - ay) || 1);
  return [ax + (bx - ax) * part, ay + (by - ay) * part];
}

// A route from a to b that leaves gaps of `gapA` and `gapB` at its ends. `cx` is null if it is straight.
export function routeBetween(a, b, gapA, gapB, bulge) {
  const length = Math.hypot(b[0] - a[0], b[1] - a[1]) || 1;
  const ux = (b[0] - a[0]) / length;
  const uy = (b[1] - a[1]) / length;
  if (!bulge) {
    const [x1, y1] = towards(a, b, gapA);
    const [x2, y2] = towards(b, a, gapB);
    const [dx, dy] = [-uy * SIDE_OFFSET, ux * SIDE_OFFSET];
    return { x1: x1 + dx, y1: y1 + dy, x2: x2 + dx, y2: y2 + dy, cx: null, cy: null };
  }
  const bend = 2 * Math.min(bulge * length, BEND_LIMIT);
  const [cx, cy] = [(a[0] + b[0]) / 2 - uy * bend, (a[1] + b[1]) / 2 + ux * bend];
  const [x1, y1] = towards(a, [cx, cy], gapA);
  const [x2, y2] = towards(b, [cx, cy], gapB);
  return { x1, y1, x2, y2, cx, cy };
}

// The least curved route that avoids the other nodes, each given as [position, radius].
export function routeAvoiding(a, b, gapA, gapB, others) {
  let best = null;
  let least = Infinity;
  for (const bulge of CURVATURES) {
    const route = routeBetween(a, b, gapA, gapB, bulge);
    const hidden = others.reduce((sum, [[x, y], reach]) => sum + Math.max(0, reach - distanceTo(route, x, y)), 0);
    if (hidden < least - 0.5) [best, least] = [route, hidden];
    if (hidden === 0) break;
  }
  return best;
}

// A route along these points, with rounded corners. Its tag belongs near the point `tagAt`.
export function routeThrough(corners, tagAt) {
  const points = corners.flatMap((at, i) => {
    if (!i || i === corners.length - 1) return [at];
    const far = (other) => Math.min(CORNER, Math.hypot(other[0] - at[0], other[1] - at[1]) / 2);
    const [[x1, y1], [x2, y2]] = [corners[i - 1], corners[i + 1]].map((other) => towards(at, other, far(other)));
    return [0, 0.25, 0.5, 0.75, 1].map((part) => pointOn({ x1, y1, x2, y2, cx: at[0], cy: at[1] }, part));
  });
  let length = 0;
  const lengths = points.map(([x, y], i) => (length += i && Math.hypot(x - points[i - 1][0], y - points[i - 1][1])));
  return { points, parts: lengths.map((far) => far / (length || 1)), tagAt };
}

// The points of a route between two fractions.
function pointsOf(route, from = 0, to = 1) {
  const parts = route.parts ?? (route.cx === null ? [] : CURVE_PARTS);
  return [from, ...parts.filter((part) => part > from && part < to), to].map((part) => pointOn(route, part));
}

export function pointOn(route, part) {
  const { points, parts } = route;
  if (points) {
    const i = Math.max(
      1,
      parts.findIndex((end) => end >= Math.min(1, part)),
    );
    const share = (part - parts[i - 1]) / (parts[i] - parts[i - 1] || 1);
    return [0, 1].map((k) => points[i - 1][k] + (points[i][k] - points[i - 1][k]) * share);
  }
  const { x1, y1, x2, y2, cx, cy } = route;
  if (cx === null) return [x1 + (x2 - x1) * part, y1 + (y2 - y1) * part];
  const rest = 1 - part;
  return [
    rest * rest * x1 + 2 * rest * part * cx + part * part * x2,
    rest * rest * y1 + 2 * rest * part * cy + part * part * y2,
  ];
}

// Add the part of a route between two fractions to a path.
export function addRoutePart(path, route, from, to) {
  for (const [i, point] of pointsOf(route, from, to).entries()) path[i ? "lineTo" : "moveTo"](...point);
}

// The first part of a route, as a route.
export function upTo(route, part) {
  const parts = [0, ...(route.parts ?? CURVE_PARTS).filter((one) => one > 0 && one < part), part];
  if (part === 1) return route;
  return { ...route, points: parts.map((one) => pointOn(route, one)), parts: parts.map((one) => one / part) };
}

export const routePath = (route) => `M${pointsOf(route).join(" L")}`;

// The direction of a route at a fraction of its length, in degrees.
export function turnAt(route, part) {
  const [ax, ay] = pointOn(route, Math.max(0, part - 0.02));
  const [bx, by] = pointOn(route, Math.min(1, part + 0.02));
  return (Math.atan2(by - ay, bx - ax) * 180) / Math.PI;
}

// Find a place for a label of this size: next to the route, clear of its messages and inside the view.
// Try the side to which the route is offset first, so that the labels of the two directions stay apart.
// Choose the first place with the least overlap with the boxes in `taken`, or null if every place is as near to one of
// the routes in `rivals`.
export function labelPositionFor(route, [boxWidth, high], [width, height], taken, rivals) {
  let best = null;
  let least = Infinity;
  for (const clear of LABEL_GAPS) {
    for (const [side, part] of [1, -1].flatMap((one) => LABELS_AT.map((at) => [one, at]))) {
      const [x, y] = pointOn(route, part);
      const turn = (turnAt(route, part) * Math.PI) / 180;
      const over = -Math.sin(turn);
      const down = Math.cos(turn);
      const off = side * (clear + (Math.abs(over) * boxWidth + Math.abs(down) * high) / 2);
      const left = Math.max(EDGE, Math.min(width - boxWidth - EDGE, x + over * off - boxWidth / 2));
      const top = Math.max(0, Math.min(height - high, y + down * off - high / 2));
      const box = { left, top, right: left + boxWidth, bottom: top + high };
      const moved = Math.hypot(left + boxWidth / 2 - x - over * off, top + high / 2 - y - down * off);
      const hidden = moved * boxWidth + taken.reduce((sum, other) => sum + shared(box, other), 0);
      if (hidden < least - 1 && rivals.every((other) => gapBetween(box, other) > gapBetween(box, route) + EDGE))
        [best, least] = [box, hidden];
    }
  }
  return best;
}

// The area in which two boxes overlap.
export function shared(a, b) {
  const boxWidth = Math.min(a.right, b.right) - Math.max(a.left, b.left);
  const high = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
  return Math.max(0, boxWidth) * Math.max(0, high);
}

// A route as line segments, each from [ax, ay] to [bx, by].
export function segmentsOf(route) {
  const points = pointsOf(route);
  return points.slice(1).map((end, i) => [points[i], end]);
}

// The length of the part of a segment that lies inside a box (Liang and Barsky 1984).
export function lengthIn({ left, top, right, bottom }, [[ax, ay], [bx, by]]) {
  let [from, to] = [0, 1];
  for (const [step, room] of [
    [ax - bx, ax - left],
    [bx - ax, right - ax],
    [ay - by, ay - top],
    [by - ay, bottom - ay],
  ]) {
    if (step < 0) from = Math.max(from, room / step);
    else if (step > 0) to = Math.min(to, room / step);
    else if (room < 0) return 0;
  }
  return Math.max(0, to - from) * Math.hypot(bx - ax, by - ay);
}

// The distance from a box to a point.
export const gapToPoint = ({ left, top, right, bottom }, [x, y]) =>
  Math.hypot(Math.max(0, left - x, x - right), Math.max(0, top - y, y - bottom));

// The distance from a box to a route, which is 0 if the route runs through it.
export function gapBetween(box, route) {
  if (segmentsOf(route).some((line) => lengthIn(box, line))) return 0;
  const corners = [box.left, box.right].flatMap((x) => [box.top, box.bottom].map((y) => distanceTo(route, x, y)));
  return Math.min(...corners, ...pointsOf(route).map((point) => gapToPoint(box, point)));
}

// The fraction of a route at which it first crosses one of these polylines, or null.
export function crossing(route, lines) {
  const pieces = segmentsOf(route);
  const lengths = pieces.map(([a, b]) => Math.hypot(b[0] - a[0], b[1] - a[1]));
  const sumUpTo = (count) => lengths.slice(0, count).reduce((sum, length) => sum + length, 0);
  for (const [i, [a, b]] of pieces.entries()) {
    const shares = lines.flatMap((line) => line.slice(1).map((end, k) => intersection(a, b, line[k], end)));
    const first = Math.min(...shares);
    if (first < Infinity)
      return route.points ? (sumUpTo(i) + first * lengths[i]) / sumUpTo() : (i + first) / pieces.length;
  }
  return null;
}

// The fraction of the segment from a to b at which it intersects the segment from p to q, or Infinity.
function intersection(a, b, p, q) {
  const dx = b[0] - a[0];
  const dy = b[1] - a[1];
  const wx = q[0] - p[0];
  const wy = q[1] - p[1];
  const cross = dx * wy - dy * wx || 1e-9;
  const along = ((p[0] - a[0]) * wy - (p[1] - a[1]) * wx) / cross;
  const up = ((p[0] - a[0]) * dy - (p[1] - a[1]) * dx) / cross;
  return up < 0 || up > 1 || along <= 0 || along >= 1 ? Infinity : along;
}

// The distance from a point to a route.
export function distanceTo(route, x, y) {
  const distances = segmentsOf(route).map(([[ax, ay], [bx, by]]) => {
    const [dx, dy] = [bx - ax, by - ay];
    const share = Math.max(0, Math.min(1, ((x - ax) * dx + (y - ay) * dy) / (dx * dx + dy * dy || 1)));
    return Math.hypot(ax + dx * share - x, ay + dy * share - y);
  });
  return Math.min(...distances);
}
