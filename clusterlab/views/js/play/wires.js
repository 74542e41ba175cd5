// The lines below the pieces: links between nodes, an arrow through each envelope, and the walls of a partition.

import { put, svg } from "../dom.js";
import { voronoi } from "../topology/layout.js";
import { pointOn } from "../topology/routes.js";
import { detour } from "./detours.js";
import { between, centerOf, isTwoTier } from "./layout.js";
import { laneOf } from "./plan.js";

const ARROW_POINTS = 80;
const ARROW_GAP = 7; // px between an arrow and its receiver
const NARROW_LANE = 7; // px between a link and an arrow whose envelope is in the tray

// Whether a point is on a node's card, or on the figure that stands on the card's top edge.
function touches({ slots, figure, isCompact }, id, [x, y]) {
  const box = slots.get(id);
  const radius = isCompact ? 0 : figure / 2;
  const at = [box.x + box.w / 2, box.y + radius * 1.3];
  const isOnCard = x > box.x - ARROW_GAP && x < box.x + box.w + ARROW_GAP && y < box.y + box.h + ARROW_GAP;
  return (isOnCard && y > at[1] - ARROW_GAP) || Math.hypot(x - at[0], y - at[1]) < radius + ARROW_GAP;
}

// The points of a curve from the sender through the envelope to the receiver, around the other nodes.
function curveOf(envelope, messages, plan) {
  const { line } = laneOf(
    envelope.message,
    messages,
    (id) => plan.anchorOf(id),
    plan.hasTray ? NARROW_LANE : undefined,
  );
  const [[x1, y1], [x2, y2]] = line;
  const [x, y] = envelope.box ? centerOf(envelope.box) : between(...line, 0.5);
  const route = { x1, y1, x2, y2, cx: 2 * x - (x1 + x2) / 2, cy: 2 * y - (y1 + y2) / 2 };
  const curve = Array.from({ length: ARROW_POINTS + 1 }, (_, i) => pointOn(route, i / ARROW_POINTS));
  const others = [...plan.slots.keys()].filter((id) => id !== envelope.message.src && id !== envelope.message.dst);
  if (!others.some((id) => curve.some((point) => touches(plan, id, point)))) return curve;
  const stops = envelope.box ? [line[0], [x, y], line[1]] : line;
  const boxes = others.map((id) => plan.slots.get(id));
  return detour(stops, boxes, plan) ?? curve;
}

// A message's line, which ends at the edge of the receiver, and its head.
function arrow(envelope, messages, plan) {
  const curve = curveOf(envelope, messages, plan);
  const end = curve.findIndex((point, i) => i > curve.length / 2 && touches(plan, envelope.message.dst, point));
  const points = end < 0 ? curve : curve.slice(0, end);
  const [[ax, ay], [bx, by]] = points.slice(-2);
  const turn = (Math.atan2(by - ay, bx - ax) * 180) / Math.PI;
  const group = (path) =>
    svg(
      "g",
      {
        class: "pl-arrow",
        style: `--type: ${envelope.color}`,
        "data-ends": `${envelope.message.src} ${envelope.message.dst}`,
        "data-blocked": String(envelope.message.blocked),
        "data-draft": String(Boolean(envelope.message.isDraft)),
      },
      svg("path", path),
    );
  return {
    line: group({ d: `M${points.join("L")}` }),
    head: group({ d: "M-10 -7L0 0L-10 7", transform: `translate(${bx} ${by}) rotate(${turn})` }),
  };
}

export class Wires {
  constructor(board) {
    this.board = board;
    this.links = svg("g");
    this.arrows = svg("g");
    this.wall = svg("path", { class: "pl-wall" });
    this.planned = svg("path", { class: "pl-wall pl-planned" });
    const layers = [this.links, this.planned, this.wall, this.arrows];
    this.element = svg("svg", { class: "pl-wires", "aria-hidden": "true" }, ...layers);
  }

  draw({ nodes, partition }) {
    const pieces = this.board.nodes;
    const sideOf = (id) => partition.findIndex((group) => group.includes(id));
    const servers = nodes.filter((node) => node.kind === "server").map((node) => node.id);
    const clients = nodes.filter((node) => node.kind === "client");
    const pairs = isTwoTier(nodes)
      ? clients.flatMap((client) => servers.map((server) => [client.id, server]))
      : servers.flatMap((a, i) => servers.slice(i + 1).map((b) => [a, b]));
    pairs.push(...clients.filter((node) => pieces.has(node.home)).map((node) => [node.id, node.home]));
    const envelopes = [...this.board.envelopes.values()];
    const hasArrow = (pair) =>
      envelopes.some(({ message }) => pair.includes(message.src) && pair.includes(message.dst));
    put(this.links, "class", this.board.envelopes.size > 1 ? "pl-faint" : ""); // so that the arrows stand out
    this.links.replaceChildren(
      ...pairs
        .filter((pair) => !hasArrow(pair))
        .map(([a, b]) => {
          const isCut = sideOf(a) !== sideOf(b) && sideOf(a) >= 0 && sideOf(b) >= 0;
          const d = `M${this.board.anchorOf(a)}L${this.board.anchorOf(b)}`;
          return svg("path", { class: "pl-link", d, "data-cut": String(isCut) });
        }),
    );
    const messages = envelopes.map((one) => one.message);
    const arrows = envelopes.map((one) => arrow(one, messages, this.board.plan));
    this.arrows.replaceChildren(...arrows.flatMap(({ line, head }) => [line, head]));
    this.drawWall(partition);
  }

  drawWall(groups) {
    put(this.wall, "d", this.wallPath(groups));
    put(this.wall, "data-shown", groups.length > 0);
  }

  // Show where a partition would go.
  preview(groups) {
    put(this.planned, "d", this.wallPath(groups));
  }

  wallPath(groups) {
    const { width, height, slots, gap } = this.board.plan;
    // In a large cluster, a wall across the board would also cross links that still work.
    const alone = groups.some((group) => group.length > 4) && groups.find((group) => group.length === 1);
    if (alone) {
      const { x, y, w, h } = slots.get(alone[0]);
      const room = Math.min(9, gap / 2);
      return `M${x - room} ${y - room}H${x + w + room}V${y + h + room}H${x - room}Z`;
    }
    return voronoi(this.board.places(), groups, width, height)
      .map((wall) => wall.d)
      .join(" ");
  }
}
