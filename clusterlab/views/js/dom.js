// DOM and canvas helpers. Strings from a trace only enter the page as text, through textContent, setAttribute or
// fillText.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (name === "text") element.textContent = value;
    else if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== null && value !== undefined && value !== false)
      element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.filter((child) => child !== null && child !== undefined));
  return element;
}

export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
export const svg = (tag, attributes, ...children) => fill(document.createElementNS(SVG, tag), attributes, children);

// An inline icon. `box` is its viewBox: [left, top, width, height].
export const icon = (box, width, height, ...children) =>
  svg("svg", { viewBox: box.join(" "), width, height, "aria-hidden": "true" }, ...children);

export const pushButton = (attributes, ...children) =>
  html("button", { type: "button", class: "cl-button", ...attributes }, ...children);

// A small button. Tests find it by `action`, and screen readers announce its title. Voice control needs the button's
// name to include its visible words.
export function button(action, text, title, onclick) {
  const isNamed = !/\p{L}/u.test(text) || title.toLowerCase().includes(text.toLowerCase());
  const name = isNamed ? title : `${text}: ${title}`;
  return pushButton({ class: "cl-button cl-small", "data-do": action, title, "aria-label": name, text, onclick });
}

// Set an attribute only if it has changed, because even writing the same value triggers a style recalculation.
export function put(element, name, value) {
  const text = String(value);
  if (element.getAttribute(name) !== text) element.setAttribute(name, text);
}

export function putAll(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) put(element, name, value);
}

export function putText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// Return the pointer's position in the element's own coordinates, which differ from the page's if the element is
// scaled.
export function pointIn(element, event) {
  const { left, top, width } = element.getBoundingClientRect();
  const scale = element.offsetWidth / width || 1;
  return [(event.clientX - left) * scale, (event.clientY - top) * scale];
}

// Match a canvas to the screen's resolution. Returns its context, scaled so that one unit is one CSS pixel.
export function fitCanvas(canvas, width, height) {
  const ratio = Math.min((window.devicePixelRatio || 1) * (canvas.currentCSSZoom ?? 1), 2);
  const w = Math.round(width * ratio);
  const h = Math.round(height * ratio);
  if (canvas.width !== w || canvas.height !== h) {
    canvas.width = w;
    canvas.height = h;
  }
  const context = canvas.getContext("2d");
  context.setTransform(ratio, 0, 0, ratio, 0, 0);
  return context;
}

// Read the theme's colors, for drawing on a canvas.
export function themeOf(root) {
  const style = getComputedStyle(root);
  const theme = { font: style.fontFamily };
  for (const name of ["ground", "ink", "muted", "line", "bad", "good", "focus"])
    theme[name] = style.getPropertyValue(`--cl-${name}`).trim();
  theme.key = Object.values(theme).join();
  theme.dark = luminance(toRgb(theme.ground)) < 0.3;
  return theme;
}

let probe = null;
function toRgb(color) {
  probe ??= Object.assign(document.createElement("canvas"), { width: 1, height: 1 }).getContext("2d", {
    willReadFrequently: true,
  });
  probe.fillStyle = color;
  probe.fillRect(0, 0, 1, 1);
  return [...probe.getImageData(0, 0, 1, 1).data.slice(0, 3)];
}

function luminance([r, g, b]) {
  return (0.2126 * r + 0.7152 * g + 0.0722 * b) / 255;
}

// Adapt a color to the theme: on a dark background, dark colors are lightened.
const lifted = new Map();

export function forBackground(color, theme) {
  if (!theme.dark) return color;
  if (!lifted.has(color)) lifted.set(color, lift(color));
  return lifted.get(color);
}

function lift(color) {
  const rgb = toRgb(color);
  const by = luminance(rgb) < 0.45 ? 0.3 : 0.05;
  return `rgb(${rgb.map((c) => Math.round(c + (255 - c) * by)).join(" ")})`;
}

// A hash of the name, the same as `_number_of` in palette.py.
function hashOf(name) {
  let number = 0;
  for (const letter of name) number = (number * 31 + letter.codePointAt(0)) % 65521;
  return number;
}

export const leads = (role) => PALETTE.leads.includes(role);

// The color and shape of a role, as in `role_style` in palette.py. `roles` has the run's roles in order of appearance.
export function roleStyle(role, roles = []) {
  if (role === null) return PALETTE.noRole;
  const first = roles.slice(0, PALETTE.colors.length);
  const taken = new Set();
  for (const earlier of first.slice(0, Math.max(0, first.indexOf(role))))
    taken.add(styleAvoiding(earlier, taken).color);
  return styleAvoiding(role, taken);
}

function styleAvoiding(role, taken) {
  const { roles, otherRoles, reserved, colors } = PALETTE;
  if (Object.hasOwn(roles, role)) return roles[role];
  let number = hashOf(role) % otherRoles.length;
  while (reserved.includes(number) || taken.has(otherRoles[number].color))
    number = (number + colors.length + 1) % otherRoles.length;
  return otherRoles[number];
}

// The color of a message type in the game's levels.
export const messageStyle = (type) => ({ color: PALETTE.colors[hashOf(type) % PALETTE.colors.length] });

// Fill and then stroke a path. Without a path, use the context's current one.
export function drawPath(c, path, { fill, line, width = 1, dash = [], alpha = 1, cap = "butt" }) {
  Object.assign(c, { globalAlpha: alpha, lineWidth: width, lineCap: cap, lineJoin: "round" });
  c.setLineDash(dash);
  if (fill) c.fillStyle = fill;
  if (line) c.strokeStyle = line;
  if (fill) c.fill(...(path ? [path] : []));
  if (line) c.stroke(...(path ? [path] : []));
  c.globalAlpha = 1;
}

// Draw text. With `background`, the text gets an outline in that color, so that it stays legible on top of lines.
export function writeText(c, text, x, y, fill, align = "left", background = null) {
  Object.assign(c, { textAlign: align, fillStyle: fill, strokeStyle: background, lineWidth: 4 });
  if (background) c.strokeText(text, x, y);
  c.fillText(text, x, y);
}

export function addDot(path, x, y, radius) {
  path.moveTo(x + radius, y);
  path.arc(x, y, radius, 0, 7);
}

export function addCross(path, x, y, size) {
  path.moveTo(x - size, y - size);
  path.lineTo(x + size, y + size);
  path.moveTo(x + size, y - size);
  path.lineTo(x - size, y + size);
}

// Return a node's outline as SVG path data.
export function bodyPath(style, radius) {
  if (!style.sides)
    return `M${radius},0 A${radius},${radius} 0 1 1 ${-radius},0 A${radius},${radius} 0 1 1 ${radius},0 Z`;
  const points = [];
  for (let i = 0; i < style.sides; i++) {
    const angle = ((style.turn - 90 + (360 * i) / style.sides) * Math.PI) / 180;
    points.push(
      `${(radius * style.scale * 0.92 * Math.cos(angle)).toFixed(1)},${(radius * style.scale * 0.92 * Math.sin(angle)).toFixed(1)}`,
    );
  }
  return `M${points.join(" L")} Z`;
}

const grouped = new Intl.NumberFormat("en-US"); // reused, because toLocaleString creates a formatter on every call
export const msText = (ms) => `${grouped.format(Math.round(ms))} ms`;

// Mark an event as handled, so that neither the browser nor a parent element acts on it.
export function consumeEvent(event) {
  event.preventDefault();
  event.stopPropagation();
}
