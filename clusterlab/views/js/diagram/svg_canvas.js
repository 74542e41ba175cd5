// Implements the subset of the canvas 2D API that the views use, but produces SVG. The same code can then draw and
// export.

import { drawPath, html, svg } from "../dom.js";

const number = (value) => String(Math.round(value * 100) / 100);

class SvgPath {
  constructor() {
    this.d = "";
  }

  moveTo(x, y) {
    this.d += `M${number(x)} ${number(y)}`;
  }

  lineTo(x, y) {
    this.d += `${this.d ? "L" : "M"}${number(x)} ${number(y)}`;
  }

  quadraticCurveTo(cx, cy, x, y) {
    this.d += `Q${number(cx)} ${number(cy)} ${number(x)} ${number(y)}`;
  }

  closePath() {
    this.d += "Z";
  }

  rect(x, y, w, h) {
    this.d += `M${number(x)} ${number(y)}h${number(w)}v${number(h)}h${number(-w)}Z`;
  }

  roundRect(x, y, w, h, r) {
    const k = Math.max(0, Math.min(r, w / 2, h / 2));
    const arc = (dx, dy) => `a${number(k)} ${number(k)} 0 0 1 ${number(dx)} ${number(dy)}`;
    this.d += `M${number(x + k)} ${number(y)}h${number(w - 2 * k)}${arc(k, k)}v${number(h - 2 * k)}${arc(-k, k)}h${number(2 * k - w)}${arc(-k, -k)}v${number(2 * k - h)}${arc(k, -k)}Z`;
  }

  arc(x, y, r, from, to) {
    const at = (angle) => `${number(x + r * Math.cos(angle))} ${number(y + r * Math.sin(angle))}`;
    const turn = Math.min(to - from, 2 * Math.PI);
    const join = this.d && !this.d.endsWith("Z") ? "L" : "M";
    // Use two arcs, because SVG doesn't draw an arc whose endpoints coincide.
    this.d += `${join}${at(from)}`;
    for (const angle of [from + turn / 2, from + turn]) this.d += `A${number(r)} ${number(r)} 0 0 1 ${at(angle)}`;
  }
}

class SvgCanvas {
  constructor(width, height, background) {
    this.root = svg(
      "svg",
      { viewBox: `0 0 ${width} ${height}`, width, height },
      svg("rect", { width, height, fill: background }),
    );
    this.into = [this.root];
    this.ruler = document.createElement("canvas").getContext("2d");
    this.globalAlpha = this.lineWidth = 1;
    this.dash = [];
    this.depths = [];
    this.beginPath();
  }

  add(tag, attributes) {
    const alpha = this.globalAlpha < 1 ? this.globalAlpha : null;
    this.into[this.into.length - 1].append(svg(tag, { ...attributes, opacity: alpha }));
  }

  beginPath() {
    this.current = new SvgPath();
  }

  setLineDash(dash) {
    this.dash = dash;
  }

  clearRect() {}

  save() {
    this.depths.push(this.into.length);
  }

  restore() {
    this.into.length = this.depths.pop();
  }

  clip() {
    const id = `clip${this.root.querySelectorAll("clipPath").length}`;
    this.root.append(svg("clipPath", { id }, svg("path", { d: this.current.d })));
    const group = svg("g", { "clip-path": `url(#${id})` });
    this.into[this.into.length - 1].append(group);
    this.into.push(group);
  }

  pen() {
    return {
      fill: "none",
      stroke: this.strokeStyle,
      "stroke-width": this.lineWidth,
      "stroke-linecap": this.lineCap,
      "stroke-linejoin": this.lineJoin,
      "stroke-dasharray": this.dash.length ? this.dash.join(" ") : null,
    };
  }

  stroke({ d } = this.current) {
    if (d) this.add("path", { d, ...this.pen() });
  }

  fill({ d } = this.current) {
    if (d) this.add("path", { d, fill: this.fillStyle });
  }

  fillRect(x, y, width, height) {
    const box = { x: number(x), y: number(y), width: number(width), height: number(height) };
    this.add("rect", { ...box, fill: this.fillStyle });
  }

  text(text, x, y, style) {
    const [, weight, size, family] = this.font.match(/^(?:(\d+) )?([\d.]+)px (.*)$/);
    this.add("text", {
      x: number(x),
      y: number(y),
      "font-size": size,
      "font-family": family,
      "font-weight": weight,
      text,
      "text-anchor": { center: "middle", right: "end" }[this.textAlign] ?? "start",
      ...style,
    });
  }

  fillText(text, x, y) {
    this.text(text, x, y, { fill: this.fillStyle });
  }

  strokeText(text, x, y) {
    this.text(text, x, y, this.pen());
  }

  measureText(text) {
    this.ruler.font = this.font;
    return this.ruler.measureText(text);
  }
}

for (const name of ["moveTo", "lineTo", "arc", "rect", "roundRect", "closePath"])
  SvgCanvas.prototype[name] = function (...at) {
    this.current[name](...at);
  };

// --- files ---

const STROKES = ["stroke", "stroke-width", "stroke-dasharray", "stroke-linecap", "stroke-linejoin"];
const TEXTS = ["font-size", "font-weight", "font-family", "text-anchor", "paint-order"];
const COPIED = ["fill", "opacity", "display", ...STROKES, ...TEXTS];

// Copy an SVG element with its styles inlined.
function frozen(element) {
  const copy = element.cloneNode(true);
  const [all, copies] = [element, copy].map((root) => [root, ...root.querySelectorAll("*")]);
  all.forEach((one, i) => {
    const style = getComputedStyle(one);
    if (style.display === "none") copies[i].setAttribute("data-hidden", "");
    copies[i].setAttribute("style", COPIED.map((name) => `${name}:${style.getPropertyValue(name)}`).join(";"));
    if (one.style.transform) copies[i].setAttribute("transform", one.style.transform.replaceAll("px", ""));
    for (const name of ["class", "tabindex", "role", "aria-label"]) copies[i].removeAttribute(name);
  });
  for (const hidden of copy.querySelectorAll("[data-hidden]")) hidden.remove();
  return copy;
}

// Export the stage: its SVG elements, with the canvas's messages and timers layered between them.
export function stageSvg(stage, model, now, theme) {
  const { width } = stage;
  const c = new SvgCanvas(width, stage.height, theme.ground);
  c.root.append(...frozen(stage.data.element).childNodes);
  c.root.append(...frozen(stage.under).childNodes);
  stage.flights.drawOn(c, model, now, theme, false, () => new SvgPath());
  c.root.append(...frozen(stage.over).childNodes);
  return new XMLSerializer().serializeToString(c.root);
}

// Export the visible part of the space-time diagram.
export function spaceTimeSvg(spaceTime, theme) {
  const { width, height } = spaceTime.view;
  const c = new SvgCanvas(width, height, theme.ground);
  spaceTime.drawing.draw({ ...spaceTime.view, c, path: () => new SvgPath() });
  return new XMLSerializer().serializeToString(c.root);
}

// Export tables as they appear on the page, with each cell's background, border and text.
export function tablesSvg(element, theme) {
  const origin = element.getBoundingClientRect();
  const place = (box) => [box.left - origin.left + element.scrollLeft, box.top - origin.top + element.scrollTop];
  const c = new SvgCanvas(element.scrollWidth, element.scrollHeight, theme.ground);
  for (const cell of element.querySelectorAll("caption, th, td")) {
    const box = cell.getBoundingClientRect();
    const style = getComputedStyle(cell);
    const [x, y] = place(box);
    if (!box.width) continue;
    drawCell(c, style, x, y, box.width, box.height);
    const text = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
    for (let node = text.nextNode(); node; node = text.nextNode())
      drawText(c, node, place, x + box.width - parseFloat(style.paddingRight));
    for (const mark of cell.querySelectorAll("span"))
      drawCell(c, getComputedStyle(mark), ...place(mark.getBoundingClientRect()), mark.offsetWidth, mark.offsetHeight);
  }
  return new XMLSerializer().serializeToString(c.root);
}

function drawCell(c, style, x, y, width, height) {
  if (!/^rgba\(.*, 0\)$/.test(style.backgroundColor)) {
    c.fillStyle = style.backgroundColor;
    c.fillRect(x, y, width, height);
  }
  const sides = {
    Top: [x, y, x + width, y],
    Bottom: [x, y + height, x + width, y + height],
    Left: [x, y, x, y + height],
    Right: [x + width, y, x + width, y + height],
  };
  for (const [side, [x1, y1, x2, y2]] of Object.entries(sides)) {
    const [thick, line, kind] = ["Width", "Color", "Style"].map((part) => style[`border${side}${part}`]);
    c.beginPath();
    c.moveTo(x1, y1);
    c.lineTo(x2, y2);
    if (parseFloat(thick)) drawPath(c, null, { line, width: parseFloat(thick), dash: kind === "dashed" ? [4, 3] : [] });
  }
  // Log marks are box shadows, such as `rgb(…) 0px 3px 0px 0px`.
  for (const [, color, by] of style.boxShadow.matchAll(/(\w+\([^)]*\)) 0px (-?[\d.]+)px/g)) {
    c.fillStyle = color;
    c.fillRect(x, Number(by) > 0 ? y + height : y + Number(by), width, Math.abs(Number(by)));
  }
}

const fontOf = (style) => `${style.fontWeight} ${style.fontSize} ${style.fontFamily}`;

// Export text at its position, with an ellipsis if it overflows its cell. Symbols at a cell's edge are never truncated.
function drawText(c, node, place, edge) {
  const range = document.createRange();
  range.selectNodeContents(node);
  const box = range.getBoundingClientRect();
  const [x, y] = place(box);
  const style = getComputedStyle(node.parentElement);
  const right = style.position === "absolute" ? Infinity : edge;
  let text = node.data;
  if (!text.trim() || !box.width || x > right) return;
  c.font = fontOf(style);
  c.fillStyle = style.color;
  const maxChars = Math.floor((text.length * (right - x + 1)) / box.width);
  if (maxChars < text.length) text = `${text.slice(0, Math.max(1, maxChars - 1))}…`;
  c.fillText(text, x, y + box.height * 0.78);
}

export function download(name, text, type) {
  const url = URL.createObjectURL(new Blob([text], { type }));
  const link = html("a", { href: url, download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000); // some browsers read the URL after the click
}
