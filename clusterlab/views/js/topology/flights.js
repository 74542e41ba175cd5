// Draws everything that moves on one canvas: messages, crosses where they were lost, and the nodes' timers.
// A message's shape shows its type. A duplicate has a shadow, a reordered message has a ring,
// a held message has bars on both sides, and a lost message is hollow and ends in a cross.
// A reply that says yes has a check mark, and one that says no is dark and has an X.

import { addCross, addShape, drawPath, fitCanvas, forBackground, html, msText, writeText } from "../dom.js";
import { LOSSES } from "../run/descriptions.js";
import { diskPlace } from "./nodes.js";
import { addRoutePart, pointOn } from "./routes.js";
import { MIN_NAMED_RADIUS } from "./sizes.js";

const CROSS_MS = 900;
const GLOW_MS = 260;
const SHORT_MS = 130; // a message that takes less real time is too fast to see, so its route glows instead
const FLASH_MS = 320; // how long a disk lights up after a write
const MESSAGE_SIZE = 5.5;
const ANSWER_SIZE = 8;
const QUIET_SIZE = 3.25;
const TAIL = 0.22;
const BITMAP_THRESHOLD = 600; // from this many messages on, tails are omitted and shapes are copied from a bitmap
const STAMP_SIZE = 18; // px, including the shape's outline
const WAITING_SHOWN = 8; // how many messages are drawn waiting at a paused node; the rest are only counted
export const isHeld = (m) => m.held !== null && m.held !== undefined;

export class MessageLayer {
  constructor(stage) {
    this.stage = stage;
    this.canvas = html("canvas", { class: "cl-canvas", "aria-hidden": "true" });
    this.crosses = [];
    this.glows = [];
    this.drawn = []; // {m, part, x, y} for each message in this frame
    this.saves = new Map(); // name -> [cluster time of its last write, when it was first drawn]
    this.time = 0; // real ms of animation so far
    this.diskPath = new Path2D(PALETTE.signs.disk);
    this.stamps = new Map(); // look and theme -> bitmap of the shape
  }

  // Draw one frame. `now` is the cluster time shown, and `dt` is the real time since the last frame, in ms.
  draw(model, now, dt, theme, reducedMotion) {
    this.time += dt;
    this.glows = this.glows.filter((glow) => this.time - glow.born < GLOW_MS);
    const c = fitCanvas(this.canvas, this.stage.width, this.stage.height);
    c.clearRect(0, 0, this.stage.width, this.stage.height);
    if (!reducedMotion && dt) this.drawSaves(c, model, theme);
    if (!reducedMotion) this.drawGlows(c, theme);
    this.drawTimers(c, model, now, theme, () => new Path2D());
    this.drawMessages(c, model, now, theme, reducedMotion, () => new Path2D(), this.isCrowded(model));
    this.drawCrosses(c, theme);
  }

  isCrowded(model) {
    return model.flying.size + model.falling.length >= BITMAP_THRESHOLD;
  }

  // Draw only timers and messages, without fading effects, on any canvas. `path` creates its paths.
  drawOn(c, model, now, theme, reducedMotion, path) {
    this.drawTimers(c, model, now, theme, path);
    this.drawMessages(c, model, now, theme, reducedMotion, path, false);
  }

  // The fraction of its route that a message has covered. Walls and holds stop it.
  partOf(m, model, now) {
    if (isHeld(m)) return m.held;
    let part = (now - m.t0) / m.duration;
    if (m.rest) part = m.rest.part + ((1 - m.rest.part) * (now - m.rest.at)) / Math.max(m.rest.due - m.rest.at, 0.01);
    part = Math.max(0, Math.min(m.stop, part));
    return m.end === null ? Math.min(part, this.stage.limitOf(m, model, part)) : part;
  }

  drawMessages(c, model, now, theme, reducedMotion, path, stamping) {
    const byLook = new Map();
    const waiting = new Map();
    const rings = path();
    const bars = path();
    const [refusals, yes, no] = [path(), path(), path()];
    this.drawn = [];
    const few = !this.isCrowded(model);
    const roomy = this.stage.layout.radius >= MIN_NAMED_RADIUS;
    const each = (m) => {
      if (now < m.t0) return;
      if (model.nodes.get(m.dst)?.paused && now > m.t0 + m.duration) {
        const count = (waiting.get(m.dst) ?? 0) + 1;
        waiting.set(m.dst, count);
        if (count > WAITING_SHOWN) return;
      }
      const route = this.stage.routeOf(m.src, m.dst);
      if (!route) return;
      // After a jump in time, the wall is placed later than the message was lost.
      if (m.end === "partition" && m.until > m.t1 && m.stopsIn !== this.stage.layout)
        Object.assign(m, { stop: this.stage.atWall(m) ?? m.stop, stopsIn: this.stage.layout });
      const part = this.partOf(m, model, now);
      const [x, y] = pointOn(route, reducedMotion ? Math.min(0.5, m.stop) : part);
      this.drawn.push({ m, part, x, y });
      const { appearance: style } = m;
      // Repeated messages, such as heartbeats, are small and pale.
      const quiet = m.again && m.end === null && !isHeld(m) && m.answer !== false;
      const key = style.id * 2 + quiet;
      const group = byLook.get(key) ?? byLook.set(key, newGroup(style, quiet, path)).get(key);
      if (m.copy) addShape(group.shadows, style, x + 4, y - 4, MESSAGE_SIZE);
      if (m.end && m.end !== "deliver") addShape(group.hollow, style, x, y, MESSAGE_SIZE);
      else if (stamping) group.stamped.push(x, y);
      else if (quiet || m.answer === undefined || !roomy)
        addShape(group.shapes, style, x, y, quiet ? QUIET_SIZE : MESSAGE_SIZE);
      else {
        addShape(group.shapes, style, x, y, ANSWER_SIZE);
        if (m.answer) addCheck(yes, x, y);
        else {
          addShape(refusals, style, x, y, ANSWER_SIZE - 1.5);
          addCross(no, x, y, 2.4);
        }
      }
      if (reducedMotion && !quiet) addRoutePart(group.tails, route, 0, Math.min(0.5, m.stop));
      else if (part > 0 && few && !quiet) addRoutePart(group.tails, route, Math.max(0, part - TAIL), part);
      if (m.late) {
        rings.moveTo(x + 10, y);
        rings.arc(x, y, 10, 0, 7);
      }
      if (isHeld(m)) {
        bars.rect(x - 12, y - 8, 3, 16);
        bars.rect(x + 9, y - 8, 3, 16);
      }
    };
    for (const m of model.flying.values()) each(m);
    for (const m of model.falling) each(m);
    for (const group of [...byLook.values()].sort((a, b) => b.quiet - a.quiet)) {
      this.paint(c, forBackground(group.appearance.colour, theme), group, theme);
      if (group.stamped.length) this.stampAll(c, group.appearance, group.stamped, theme);
    }
    drawPath(c, refusals, { fill: theme.ink });
    drawPath(c, yes, { line: "#ffffff", width: 2, cap: "round" });
    drawPath(c, no, { line: theme.ground, width: 1.75, cap: "round" });
    drawPath(c, rings, { line: theme.ink, width: 1.5, dash: [3, 3] });
    drawPath(c, bars, { fill: theme.ink });
    this.drawWaiting(c, waiting, theme);
  }

  // Draw all messages of one type with a few canvas calls.
  paint(c, color, { shapes, hollow, shadows, tails, quiet }, theme) {
    drawPath(c, tails, { line: color, width: 2, alpha: 0.4 });
    drawPath(c, shadows, { fill: theme.ground, line: color, width: 1.5 });
    drawPath(c, shapes, { line: theme.ground, width: 2.5 });
    drawPath(c, shapes, { fill: color, alpha: quiet ? 0.55 : 1 });
    drawPath(c, hollow, { fill: theme.ground, line: color, width: 1.75 });
  }

  // Copy a bitmap for each message, because filling a thousand paths would take most of a frame.
  stampAll(c, style, places, theme) {
    const { ratio, picture } = this.stampOf(style, theme);
    for (let i = 0; i < places.length; i += 2) {
      // Round to device pixels, which is faster to draw.
      const x = Math.round((places[i] - STAMP_SIZE / 2) * ratio) / ratio;
      const y = Math.round((places[i + 1] - STAMP_SIZE / 2) * ratio) / ratio;
      c.drawImage(picture, x, y, STAMP_SIZE, STAMP_SIZE);
    }
  }

  stampOf(style, theme) {
    const ratio = Math.min(window.devicePixelRatio || 1, 2);
    const color = forBackground(style.colour, theme);
    const key = [style.shape, color, theme.key, ratio].join(" ");
    let stamp = this.stamps.get(key);
    if (!stamp) {
      const canvas = new OffscreenCanvas(Math.round(STAMP_SIZE * ratio), Math.round(STAMP_SIZE * ratio));
      const c = canvas.getContext("2d");
      c.setTransform(ratio, 0, 0, ratio, 0, 0);
      const shapes = new Path2D();
      const none = new Path2D();
      addShape(shapes, style, STAMP_SIZE / 2, STAMP_SIZE / 2, MESSAGE_SIZE);
      this.paint(c, color, { shapes, hollow: none, shadows: none, tails: none }, theme);
      this.stamps.set(key, (stamp = { ratio, picture: canvas.transferToImageBitmap() }));
    }
    return stamp;
  }

  // The message nearest to a point, if one is within `reach`.
  nearest(x, y, reach) {
    let found = null;
    let nearest = reach;
    for (const one of this.drawn) {
      const distance = Math.hypot(one.x - x, one.y - y);
      if (distance < nearest) [nearest, found] = [distance, one];
    }
    return found;
  }

  find(seq) {
    return this.drawn.find(({ m }) => m.seq === seq) ?? null;
  }

  // The visible messages, in the order in which they were sent.
  list() {
    return this.drawn
      .map(({ m }) => m)
      .filter((m) => m.end === null)
      .sort((a, b) => a.seq - b.seq);
  }

  // Show how many messages are waiting for each paused node.
  drawWaiting(c, waiting, theme) {
    if (!waiting.size) return; // setting a font makes the browser recalculate the page's styles
    c.font = `12px ${theme.font}`;
    for (const [name, count] of waiting) {
      const [x, y] = this.stage.places.get(name);
      writeText(c, `${count} waiting`, x, y + this.stage.layout.radius + 25, theme.muted, "center", theme.ground);
    }
  }

  // Record that a message has arrived. `rate` is ms of cluster time per ms of real time.
  arrived(m, rate) {
    if (rate > 0 && (m.t1 - m.t0) / rate < SHORT_MS) this.glows.push({ m, born: this.time });
    if (this.glows.length > 600) this.glows.shift();
  }

  // Clear the fading effects after a jump to another moment.
  clearEffects() {
    this.crosses = [];
    this.glows = [];
    this.stage.names.clear();
  }

  // Draw the fading routes of messages that were too fast to see.
  drawGlows(c, theme) {
    if (!this.glows.length) return;
    const groups = new Map(); // by type and age, to save canvas calls
    for (const { m, born } of this.glows) {
      const route = this.stage.routeOf(m.src, m.dst);
      if (!route) continue;
      const age = Math.floor((4 * (this.time - born)) / GLOW_MS);
      const key = (m.appearance.id * 4 + age) * 2 + m.again;
      if (!groups.has(key)) groups.set(key, { routes: new Set(), age, appearance: m.appearance, again: m.again });
      groups.get(key).routes.add(route);
    }
    for (const { routes, age, appearance: style, again } of groups.values()) {
      const path = new Path2D();
      for (const route of routes) addRoutePart(path, route, 0, 1);
      drawPath(c, path, {
        line: forBackground(style.colour, theme),
        width: 2,
        alpha: (again ? 0.2 : 0.45) * (1 - age / 4),
      });
    }
  }

  // Draw each node's longest pending timer as a shrinking arc, clockwise from the top.
  drawTimers(c, model, now, theme, path) {
    const track = path();
    const arcs = path();
    const small = this.stage.layout.radius < 13;
    const radius = this.stage.layout.radius + (small ? 3 : 6.5);
    for (const node of model.nodes.values()) {
      const timer = node.client || node.dead ? null : model.longestTimer(node);
      if (!timer) continue;
      const [x, y] = this.stage.places.get(node.name);
      const left = Math.max(0, Math.min(1, (timer.from + timer.after - now) / Math.max(timer.after, 1e-9)));
      track.moveTo(x + radius, y);
      track.arc(x, y, radius, 0, 7);
      if (left <= 0) continue;
      arcs.moveTo(x, y - radius);
      arcs.arc(x, y, radius, -Math.PI / 2, -Math.PI / 2 + 2 * Math.PI * left);
    }
    const width = small ? 1.75 : 3.5;
    drawPath(c, track, { line: theme.line, width });
    drawPath(c, arcs, { line: theme.muted, width });
  }

  // Light up a disk briefly after each write.
  drawSaves(c, model, theme) {
    if (this.stage.layout.radius < 13 || this.stage.nodes.hidesDisks) return;
    for (const node of model.nodes.values()) {
      if (node.savedAt === null || node.savedAt === undefined || node.client) continue;
      const seen = this.saves.get(node.name);
      if (seen?.[0] !== node.savedAt) this.saves.set(node.name, [node.savedAt, this.time]);
      const age = (this.time - this.saves.get(node.name)[1]) / FLASH_MS;
      if (age >= 1) continue;
      const [x, y] = this.stage.places.get(node.name);
      const [dx, dy] = diskPlace(this.stage.layout.radius);
      c.save();
      c.translate(x + dx, y + dy);
      drawPath(c, this.diskPath, { line: theme.good, width: 7, alpha: 1 - age });
      c.restore();
    }
  }

  // Add a cross where a message was lost.
  lost(model, m) {
    const route = this.stage.routeOf(m.src, m.dst);
    if (route) {
      const [x, y] = pointOn(route, m.stop);
      this.crosses.push({ x, y, born: this.time });
    }
    if (this.crosses.length > 300) this.crosses.shift();
  }

  drawCrosses(c, theme) {
    if (!this.crosses.length) return;
    this.crosses = this.crosses.filter((cross) => this.time - cross.born < CROSS_MS);
    const paths = new Map(); // grouped by age
    for (const { x, y, born } of this.crosses) {
      const age = Math.floor((6 * (this.time - born)) / CROSS_MS);
      if (!paths.has(age)) paths.set(age, new Path2D());
      addCross(paths.get(age), x, y, 5.5);
    }
    for (const [age, path] of paths) {
      const style = { alpha: Math.min(1, 2 * (1 - age / 6)), cap: "round" };
      drawPath(c, path, { ...style, line: theme.ground, width: 5.5 });
      drawPath(c, path, { ...style, line: theme.bad, width: 2.75 });
    }
  }
}

// The paths of all messages that look the same.
function newGroup(appearance, quiet, path) {
  return { appearance, quiet, shapes: path(), hollow: path(), shadows: path(), tails: path(), stamped: [] };
}

function addCheck(path, x, y) {
  path.moveTo(x - 3.4, y + 0.2);
  path.lineTo(x - 1, y + 2.8);
  path.lineTo(x + 3.4, y - 2.6);
}

export function describeMessage(m) {
  const marks = [m.copy ? "duplicate" : "", m.late ? "reordered" : "", isHeld(m) ? "held" : ""].filter(Boolean);
  const end = m.end === "deliver" ? `\ntook ${msText(m.t1 - m.t0)}` : m.end ? `\n${LOSSES[m.end] ?? m.end}` : "";
  const says = m.says ? `\n“${m.says}”` : "";
  return `${m.src} → ${m.dst}${marks.length ? `  (${marks.join(", ")})` : ""}${says}\n${m.text}${end}`;
}
