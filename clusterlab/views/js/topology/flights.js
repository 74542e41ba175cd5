// Draws everything that moves on one canvas: messages, crosses where they were lost, and the nodes' timers.
// A message is a dot in the color of the value that it carries. A duplicate has a shadow, a reordered message has a ring,
// a held message has bars on both sides, and a lost message is hollow and ends in a cross.

import { addCross, addDot, drawPath, fitCanvas, html, msText, writeText } from "../dom.js";
import { LOSSES } from "../run/descriptions.js";
import { diskPlace } from "./nodes.js";
import { addRoutePart, pointOn } from "./routes.js";

const CROSS_MS = 900;
const GLOW_MS = 260;
const SHORT_MS = 130; // a message that takes less real time is too fast to see, so its route glows instead
const FLASH_MS = 320; // how long a disk lights up after a write
const MESSAGE_SIZE = 5.5;
const QUIET_SIZE = 3.25;
const TAIL = 0.22;
const CROWD = 600; // from this many messages on, they are plain squares, which are much faster to fill
const WAITING_SHOWN = 8; // how many messages are drawn waiting at a paused node; the rest are only counted
export const isHeld = (m) => m.held !== null && m.held !== undefined;

// The last heartbeats of a node that has crashed would make it look alive.
const isLastBeat = (m, model) => m.again && !m.tag[1] && model?.nodes.get(m.src)?.dead;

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
    return model.flying.size + model.falling.length >= CROWD;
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

  drawMessages(c, model, now, theme, reducedMotion, path, isCrowded) {
    const byColor = new Map();
    const waiting = new Map();
    const [rings, bars, tails, hollow, pale] = [path(), path(), path(), path(), path()];
    const { isCaptioned: dwells, messages: causes } = this.stage.evidence;
    // Dots that stand still explain nothing, so they appear only for a user who may want to pick one.
    const isStill = dwells && causes.length > 0 && !this.stage.element.matches(":hover, :focus-within");
    this.drawn = [];
    c.fillStyle = theme.muted;
    const each = (m) => {
      if (now < m.t0 || isLastBeat(m, model)) return;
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
      if (m.end === "blocked") m.stop = this.stage.links.signOf(m);
      const part = this.partOf(m, model, now);
      const [x, y] = pointOn(route, reducedMotion ? Math.min(0.5, m.stop) : part);
      this.drawn.push({ m, part, x, y });
      // Heartbeats and other repeats are small and pale, and so is any message that a caption isn't about.
      const recedes = m.again || (dwells && causes.length > 0 && !causes.some(({ seq }) => seq === m.seq));
      if (m.end && causes.some(({ seq, loss }) => loss && seq === m.seq)) return; // its arrow ends in a cross
      if (isCrowded) c.fillRect(x - 3, y - 3, 6, 6);
      else if (recedes && !isHeld(m) && !m.copy) addDot(pale, x, y, isStill ? 0 : QUIET_SIZE);
      else {
        const color = typeof m.tag[1] === "string" && m.tag[1] ? this.stage.valueStyle(m.tag[1]).color : theme.muted;
        if (!byColor.has(color)) byColor.set(color, path());
        if (m.copy) addDot(hollow, x + 4, y - 4, MESSAGE_SIZE);
        addDot(m.end && m.end !== "deliver" ? hollow : byColor.get(color), x, y, MESSAGE_SIZE);
        const head = reducedMotion ? Math.min(0.5, m.stop) : part;
        if (head > 0) addRoutePart(tails, route, Math.max(0, head - TAIL), head);
      }
      if (m.late) addDot(rings, x, y, 10);
      if (isHeld(m)) {
        bars.rect(x - 12, y - 8, 3, 16);
        bars.rect(x + 9, y - 8, 3, 16);
      }
    };
    for (const m of model.flying.values()) each(m);
    for (const m of model.falling) each(m);
    drawPath(c, pale, { fill: theme.muted, alpha: 0.5 });
    drawPath(c, tails, { line: theme.muted, width: 2, alpha: 0.35 });
    drawPath(c, hollow, { fill: theme.ground, line: theme.muted, width: 1.75 });
    for (const [fill, dots] of byColor) drawPath(c, dots, { fill, line: theme.muted, width: 1.25 });
    drawPath(c, rings, { line: theme.ink, width: 1.5, dash: [3, 3] });
    drawPath(c, bars, { fill: theme.ink });
    this.drawWaiting(c, waiting, theme);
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
    if (isLastBeat(m, this.stage.model)) return;
    if (rate > 0 && (m.t1 - m.t0) / rate < SHORT_MS) this.glows.push({ m, born: this.time });
    if (this.glows.length > 600) this.glows.shift();
  }

  // Clear the fading effects after a jump to another moment.
  clearEffects() {
    this.crosses = [];
    this.glows = [];
    this.stage.evidence.jumped();
  }

  // Draw the fading routes of messages that were too fast to see.
  drawGlows(c, theme) {
    if (!this.glows.length) return;
    const ageOf = ({ m, born }) => Math.floor((4 * (this.time - born)) / GLOW_MS) + (m.again ? 4 : 0);
    for (const [age, glows] of Map.groupBy(this.glows, ageOf)) {
      const path = new Path2D();
      for (const route of new Set(glows.map(({ m }) => this.stage.routeOf(m.src, m.dst))))
        if (route) addRoutePart(path, route, 0, 1);
      drawPath(c, path, { line: theme.muted, width: 2, alpha: (age < 4 ? 0.35 : 0.15) * (1 - (age % 4) / 4) });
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

export function describeMessage(m) {
  const marks = [m.copy ? "duplicate" : "", m.late ? "reordered" : "", isHeld(m) ? "held" : ""].filter(Boolean);
  const end = m.end === "deliver" ? `\ntook ${msText(m.t1 - m.t0)}` : m.end ? `\n${LOSSES[m.end] ?? m.end}` : "";
  const says = m.says ? `\n“${m.says}”` : "";
  return `${m.src} → ${m.dst}${marks.length ? `  (${marks.join(", ")})` : ""}${says}\n${m.text}${end}`;
}
