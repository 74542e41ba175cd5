// The layout for servers that work for other nodes, such as the workers behind a balancer.
// The servers form a column on the right, and each has its data beside it. During a partition, the rows are sorted by
// side and a wall runs between them.

import { NARROW, straightWall } from "./layout.js";
import { FIGURE_HEIGHT } from "./sizes.js";

const ROWS_TOP = 22; // px for a crown
const ROWS_BOTTOM = 28; // px for the key and the corner's buttons
const WALL_GAP = 22;
const PITCH_MAX = 104;
const SIDE_LABEL_MIN_WIDTH = 400; // px; with less room, a row's label goes above its figures
const SIDE_LABEL_WIDTH = 140;
const TIGHT_LABEL_WIDTH = 88;
const STACKED_FROM = 66; // px; a lower row has its label beside its figures, however narrow it is

// `needs.width` is the width that the figures want. Messages get the rest.
export function inRows({ servers, clients, groups }, peers, needs, [width, height]) {
  const narrow = width < NARROW;
  const others = servers.filter((name) => !peers.includes(name));
  const bands = bandsOf(peers, others, clients, groups);
  const units = bands.reduce((sum, band) => sum + band.units, 0);
  const free = height - ROWS_TOP - (needs.isPlain ? 4 : ROWS_BOTTOM) - WALL_GAP * (bands.length - 1);
  const pitch = Math.min(PITCH_MAX, free / units);
  const clientRoom = !clients.length || (narrow && others.length) ? 0 : 100;
  const radius = Math.max(8, Math.min(width < 500 ? 18 : 23, pitch / 2 - (pitch < 46 ? 1 : 8)));
  const hasSideLabels = !needs.hasVoters || pitch < STACKED_FROM; // voters exchange so many messages that the links need the room
  const labelRoom = !narrow && hasSideLabels ? SIDE_LABEL_WIDTH : pitch < STACKED_FROM ? TIGHT_LABEL_WIDTH : 0;
  const wanted = Math.max(210, Math.min(needs.width * (narrow ? 1 : 1.1) + labelRoom, (narrow ? 0.45 : 0.52) * width));
  const left = width - 14 - wanted;
  const columnX = left - radius - 22;
  const otherRoom = columnX - radius - clientRoom;
  const layout = {
    places: new Map(),
    clients: new Map(),
    rows: new Map(),
    walls: [],
    boxes: [],
    words: {},
    bulge: 0,
    fixed: true,
    rowHeight: FIGURE_HEIGHT,
    key: { left, top: height - 20, width: wanted, lines: 1, pitch: 0 },
    radius,
    isCramped: narrow && pitch < STACKED_FROM,
    middle: [width / 2, height / 2],
    ...rowMetrics(left, width - 14, pitch),
  };
  const spare = (free - pitch * units) / 2;
  let top = ROWS_TOP + spare;
  const column = (names, x, from, to, places) =>
    names.forEach((name, i) => places.set(name, [x, from + ((to - from) * (i + 0.5)) / names.length]));
  const otherX = clientRoom + otherRoom * (narrow ? 0.32 : 0.4);
  const placeSide = (band, from, to) => {
    if (clientRoom) column(band.clients, clientRoom / 2 + 2, from, to, layout.clients);
    else
      band.clients.forEach((name, i) =>
        layout.clients.set(name, [40 + 76 * (i % 3), from + 8 + 32 * Math.floor(i / 3)]),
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
      layout.places.set(name, [columnX, y]);
      layout.rows.set(name, { x: layout.figuresX, y, width: width - 14 - layout.figuresX });
    });
    if (bands.length > 1) placeSide(band, top, bottom);
    else placeSide(band, top - spare, bottom + spare);
    const start = !wallX ? 8 : bands.free.others.length ? columnX - radius - 30 : Math.max(clientRoom, 8) + 6;
    if (b) layout.walls.push(straightWall([start, top - WALL_GAP / 2], [width - 8, top - WALL_GAP / 2]));
    top = bottom + WALL_GAP;
  });
  placeSide(bands.free, ROWS_TOP, height - ROWS_BOTTOM);
  layout.reserved = [{ name: "", left: left - 6, top: 0, right: width, bottom: height }];
  return layout;
}

// Where a row's label and figures go, and how much the figures are scaled.
function rowMetrics(left, right, pitch) {
  const roomy = right - left >= SIDE_LABEL_MIN_WIDTH;
  const beside = roomy || pitch < STACKED_FROM;
  const labelWidth = !beside ? right - left : roomy ? SIDE_LABEL_WIDTH : TIGHT_LABEL_WIDTH;
  const scale = Math.min(right - left > 640 ? 1.2 : roomy ? 1.1 : 1, (pitch - (beside ? 4 : 22)) / FIGURE_HEIGHT);
  const bandHeight = Math.min(pitch - 2, FIGURE_HEIGHT * scale + (beside ? 16 : 28));
  const figuresX = beside ? left + labelWidth : left;
  return { labelX: left, labelWidth, beside, figuresX, scale, bandHeight, drop: beside ? 0 : 9 };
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
