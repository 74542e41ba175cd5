// The two charts below the stage, which scroll as the run goes on: requests per second, and latency.

import { drawPath, fitCanvas, forBackground, html, putText, writeText } from "../dom.js";
import { COLORS } from "./dots.js";
import { duration } from "./numbers.js";

const HEIGHT = 116;
const PLOT = { left: 50, right: 6, top: 6, bottom: 18 };

// Each series has a name, a style in the legend, a color, and a function that reads its value from a point.
const RATES = [
  ["goodput", "area", (theme) => theme.good, (point) => point.good],
  ["offered load", "solid", (theme) => forBackground(COLORS.first, theme), (point) => point.sent],
  ["with retries", "dashed", (theme) => forBackground(COLORS.retry, theme), (point) => point.sent + point.retries],
];
const latencies = (percentile) => [
  ["median", "solid", (theme) => theme.ink, (point) => point.p50],
  [
    `${percentile}th percentile`,
    "dashed",
    (theme) => forBackground(COLORS.first, theme),
    (point) => point[`p${percentile}`],
  ],
];

function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [10, 16, 20, 24, 30, 40, 60, 80, 100].map((step) => (step * power) / 10).find((top) => top >= value);
}

export class Chart {
  constructor(title, series, format, lowest) {
    Object.assign(this, { series, format, lowest });
    this.keys = series.map(([name, style]) => {
      const [swatch, value] = [html("i", { "data-style": style }), html("b")];
      return { swatch, value, root: html("span", {}, swatch, name, value) };
    });
    this.canvas = html("canvas", { "aria-hidden": "true" });
    const heading = html("figcaption", {}, html("b", { text: title }), ...this.keys.map(({ root }) => root));
    this.root = html("figure", {}, heading, this.canvas);
  }

  // `shown` is the number of series to draw, and `labeled` is whether the marks get their text. `ticks` are times
  // with their labels, which replace the seconds on the axis.
  draw(theme, flow, spanMs, width, { shown = this.series.length, labeled = false, ticks }) {
    const c = fitCanvas(this.canvas, width, HEIGHT);
    c.clearRect(0, 0, width, HEIGHT);
    Object.assign(c, { font: `11px ${theme.font}`, textBaseline: "middle" });
    const series = this.series.slice(0, shown);
    const highest = Math.max(this.lowest, ...series.flatMap(([, , , read]) => flow.points.map(read)));
    const top = roundUp(highest * 1.05);
    const startMs = Math.max(0, (flow.latest?.at_ms ?? 0) - spanMs);
    const x = (ms) => PLOT.left + ((width - PLOT.left - PLOT.right) * (ms - startMs)) / spanMs;
    const y = (value) => HEIGHT - PLOT.bottom - ((HEIGHT - PLOT.top - PLOT.bottom) * value) / top;
    for (const value of [0, top / 2, top]) {
      drawPath(c, new Path2D(`M${PLOT.left},${Math.round(y(value)) + 0.5}H${width - PLOT.right}`), {
        line: theme.line,
      });
      writeText(c, value ? this.format(value) : "0", PLOT.left - 5, y(value), theme.muted, "right");
    }
    for (const [ms, text] of ticks ?? []) writeText(c, text, x(ms), HEIGHT - 7, theme.muted, "center");
    const tickMs = spanMs > 25_000 ? 10_000 : spanMs > 12_000 ? 5000 : 2000;
    for (let ms = Math.ceil(startMs / tickMs) * tickMs; !ticks && x(ms) < width - 16; ms += tickMs)
      writeText(c, `${ms / 1000} s`, x(ms), HEIGHT - 7, theme.muted, "center");
    for (const [, style, color, read] of series) {
      const points = flow.points.filter((point) => point.at_ms >= startMs);
      if (!points.length) continue;
      const isGap = (point) => !point || read(point) === null; // there is no latency without responses
      const step = (point, i) => `${isGap(points[i - 1]) ? "M" : "L"}${x(point.at_ms)},${y(read(point))}`;
      const line = points.map((point, i) => (isGap(point) ? "" : step(point, i))).join("");
      const area = `${line}V${y(0)}H${x(points[0].at_ms)}Z`;
      if (style === "area") drawPath(c, new Path2D(area), { fill: color(theme), alpha: 0.25 });
      drawPath(c, new Path2D(line), { line: color(theme), width: 1.8, dash: style === "dashed" ? [4, 3] : [] });
    }
    drawMarks(c, theme, flow.marks, x, width, labeled);
    for (const [index, { root, swatch }] of this.keys.entries()) {
      root.hidden = index >= shown;
      swatch.style.color = this.series[index][2](theme);
    }
  }
}

// Mark the learner's actions. The newest get their text first, in the first row that has room.
function drawMarks(c, theme, marks, x, width, labeled) {
  const placed = marks.map(({ atMs, text }) => [Math.round(x(atMs)) + 0.5, text]).filter(([at]) => at >= PLOT.left);
  const lines = placed.map(([at]) => `M${at},${PLOT.top}V${HEIGHT - PLOT.bottom}`).join("");
  drawPath(c, new Path2D(lines), { line: theme.muted, dash: [2, 3] });
  const freeUntil = [width, width, width];
  for (const [at, text] of placed.toReversed()) {
    const length = c.measureText(text).width;
    const left = at + 4 + length < width ? at + 4 : at - 4 - length;
    const row = freeUntil.findIndex((limit) => left + length <= limit);
    if (!labeled || row < 0) continue;
    const y = PLOT.top + 8 + 13 * row;
    drawPath(c, new Path2D(`M${left - 2},${y - 6.5}h${length + 4}v13H${left - 2}Z`), {
      fill: theme.ground,
      alpha: 0.8,
    });
    writeText(c, text, left, y, theme.ink);
    freeUntil[row] = left - 8;
  }
}

export class Charts {
  // `percentile` is the one that is charted beside the median.
  constructor(flow, spanMs, percentile) {
    Object.assign(this, { flow, spanMs });
    this.rates = new Chart("Requests per second", RATES, String, 8);
    this.latency = new Chart("Latency", latencies(percentile), (ms) => (ms < 1000 ? `${ms} ms` : `${ms / 1000} s`), 90);
    this.root = html("div", { class: "cl-livecharts" }, this.rates.root, this.latency.root);
  }

  draw(theme, available) {
    const { flow, spanMs } = this;
    const key = `${flow.latest?.at_ms} ${flow.marks.at(-1)?.text} ${available} ${theme.key}`;
    if (key === this.key) return;
    this.key = key;
    const width = this.rates.canvas.clientWidth;
    this.rates.draw(theme, flow, spanMs, width, { shown: flow.seen.has("retry") ? 3 : 2, labeled: true });
    this.latency.draw(theme, flow, spanMs, width, {});
    for (const [index, { value }] of this.latency.keys.entries()) {
      const ms = flow.latest ? this.latency.series[index][3](flow.latest) : null;
      putText(value, ms === null ? "" : duration(ms));
    }
  }
}
