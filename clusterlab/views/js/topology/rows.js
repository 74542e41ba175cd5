// The "rows" layout. Each peer has a row with its data, so that logs and values line up across nodes.
// The nodes still form a ring, because they alternate between its left and right halves.
// During a partition, the rows are sorted by side and a wall runs between them.

import { FIGURE_HEIGHT } from "./figures.js";
import { layOut, NARROW, straightWall } from "./layout.js";

export const ROWS_MAX = 12;
const ROWS_TOP = 26; // px for log indexes, and for a crown
const ROWS_BOTTOM = 28; // px for the key and the corner's buttons
const WALL_GAP = 22;
const PITCH_MAX = 104;
const SIDE_LABEL_MIN_WIDTH = 480; // px; with less room, a row's label goes above its figures
const GRID_ROWS = 25;

export function inRows({ servers, clients, groups }, peers, width, height) {
  const narrow = width < NARROW;
  const others = servers.filter((name) => !peers.includes(name));
  const bands = bandsOf(peers, others, clients, groups);
  const units = bands.reduce((sum, band) => sum + band.units, 0);
  const free = height - ROWS_TOP - ROWS_BOTTOM - WALL_GAP * (bands.length - 1);
  const pitch = Math.min(PITCH_MAX, free / units);
  const clientRoom = !clients.length || (narrow && others.length) ? 0 : narrow ? 52 : others.length ? 84 : 112;
  const otherRoom = others.length ? (narrow ? 146 : Math.min(300, (clients.length ? 0.235 : 0.3) * width)) : 0;
  const radius = Math.max(8, Math.min(narrow ? 18 : 23, pitch / 2 - (pitch < 46 ? 1 : 8)));
  const sway = others.length ? 0 : narrow ? 30 : Math.min(90, 0.075 * width);
  const ringX = 14 + clientRoom + otherRoom + sway + radius + 8;
  const left = ringX + sway + radius + (narrow ? 16 : 22);
  const layout = {
    places: new Map(),
    clients: new Map(),
    rows: new Map(),
    walls: [],
    boxes: [],
    words: {},
    bulge: 0,
    fixed: others.length > 0,
    radius,
    middle: [width / 2, height / 2],
    ...rowMetrics(left, width - 14, pitch),
  };
  const spare = (free - pitch * units) / 2;
  let top = ROWS_TOP + spare;
  const column = (names, x, from, to, places) =>
    names.forEach((name, i) => places.set(name, [x, from + ((to - from) * (i + 0.5)) / names.length]));
  const otherX = clientRoom + otherRoom * (narrow ? 0.5 : 0.45);
  const placeSide = (band, from, to) => {
    if (clientRoom) column(band.clients, clientRoom / 2 + 2, from, to, layout.clients);
    else
      band.clients.forEach((name, i) =>
        layout.clients.set(name, [26 + 42 * (i % 3), from + 8 + 32 * Math.floor(i / 3)]),
      );
    // Leave room below each node for its card.
    const lift = band.others.length > 1 && bands.length === 1 ? 26 : 0;
    column(band.others, otherX, from - lift, to - lift, layout.places);
  };
  const wallX = bands.free.clients.length + bands.free.others.length;
  bands.forEach((band, b) => {
    const bottom = top + band.units * pitch;
    band.peers.forEach((name, i) => {
      const y = top + ((bottom - top) * (i + 0.5)) / band.peers.length;
      const turn = (y - height / 2) / (0.52 * pitch * units + WALL_GAP);
      const side = layout.rows.size % 2 ? 1 : -1;
      const x = ringX + side * sway * Math.sqrt(Math.max(0.1, 1 - turn * turn));
      layout.places.set(name, [x, y]);
      layout.rows.set(name, { x: layout.figuresX, y, width: width - 14 - layout.figuresX });
    });
    if (bands.length > 1) placeSide(band, top, bottom);
    else placeSide(band, top - spare, bottom + spare);
    const start = !wallX ? 8 : bands.free.others.length ? ringX - radius - 30 : Math.max(clientRoom, 8) + 6;
    if (b) layout.walls.push(straightWall([start, top - WALL_GAP / 2], [width - 8, top - WALL_GAP / 2]));
    top = bottom + WALL_GAP;
  });
  placeSide(bands.free, ROWS_TOP, height - ROWS_BOTTOM);
  layout.reserved = [{ name: "", left: left - 6, top: 0, right: width, bottom: height }];
  return layout;
}

// Reorder the peers so that going clockwise around the ring visits them in their original order.
export const clockwiseRows = (peers) => peers.map((_, row) => peers.at(row % 2 ? (row + 1) / 2 : -row / 2));

// Where a row's label and figures go, and how much the figures are scaled.
function rowMetrics(left, right, pitch) {
  const roomy = right - left >= SIDE_LABEL_MIN_WIDTH;
  const beside = roomy || pitch < 54;
  const labelWidth = !beside ? right - left : roomy ? 122 : 72;
  const scale = Math.min(right - left > 640 ? 1.2 : roomy ? 1.1 : 1, (pitch - (beside ? 8 : 22)) / FIGURE_HEIGHT);
  const bandHeight = Math.min(pitch - 4, FIGURE_HEIGHT * scale + (beside ? 16 : 28));
  return { labelX: left, labelWidth, beside, figuresX: beside ? left + labelWidth : left, scale, bandHeight };
}

// One band for each side of a partition. `free` has the nodes that can reach every side.
function bandsOf(peers, others, clients, groups) {
  const among = (belongs) => ({
    peers: peers.filter(belongs),
    others: others.filter(belongs),
    clients: clients.filter(belongs),
  });
  const named = new Set(groups.flat());
  const split = groups.length > 1 && peers.every((name) => named.has(name));
  const bands = (split ? groups.map((group) => among((name) => group.includes(name))) : [among(() => true)])
    .map((band) => ({ ...band, units: Math.max(band.peers.length, band.others.length ? 1.5 : 0.7) }))
    .sort((a, b) => peers.indexOf(a.peers[0]) - peers.indexOf(b.peers[0]));
  return Object.assign(bands, { free: among((name) => split && !named.has(name)) });
}

// With many peers, the topology keeps its layout on the left, and thin rows are listed on the right.
export function besideGrid(cluster, peers, width, height, arrangement) {
  const left = Math.round(0.62 * width);
  const layout = layOut(cluster, left, height, arrangement);
  const columns = Math.ceil(peers.length / GRID_ROWS);
  const count = Math.ceil(peers.length / columns);
  const pitch = (height - ROWS_TOP - ROWS_BOTTOM) / count;
  const boxWidth = (width - left - 8) / columns;
  const rowOf = (i) => ({
    x: left + boxWidth * Math.floor(i / count) + 32,
    y: ROWS_TOP + pitch * ((i % count) + 0.5),
    width: boxWidth - 36,
  });
  return Object.assign(layout, {
    rows: new Map(peers.map((name, i) => [name, rowOf(i)])),
    grid: true,
    beside: true,
    scale: pitch / FIGURE_HEIGHT,
    reserved: [{ name: "", left, top: 0, right: width, bottom: height }],
  });
}
