// The state panel, which shows every node's fields at the cursor, with logs as rows of cells. Changes and differences
// are marked with a symbol as well as a color.

import { button, consumeEvent, html, msText, pushButton, put, putText } from "../dom.js";
import { entryAt, FieldValues } from "../run/values.js";
import { shortenAll } from "../topology/shorten.js";

const DRAW_EVERY_MS = 90;
const DRAW_SHARE = 8; // the pause after a redraw, as a multiple of the time that the redraw took
const VALUE_CHARS = 43; // the kernel shortens longer values
const SHORTENED_MIN = 12; // characters; with fewer, the start and the end of a value say nothing
const CHAR_WIDTH = 7.3;
const CELL_PADDING = 32; // px, including the mark for a change
const COLUMNS_MAX = 7; // with more nodes, nodes are rows instead of columns
const CELL_WIDTH = 30;

export class StatePanel {
  constructor(view) {
    this.view = view;
    this.values = null;
    this.pinned = null;
    this.drawnAt = -Infinity;
    this.cost = 0; // the duration of the last redraw, in ms
    this.active = null; // the [row, column] of the cell with the keyboard focus
    this.fullValue = html("output", { class: "cl-whole", "aria-live": "off" });
    this.note = html("span", { class: "cl-caption cl-statenote" });
    this.pin = pushButton({
      class: "cl-button cl-small",
      "aria-pressed": "false",
      "data-do": "pin",
      text: "Pin this moment",
      onclick: () => this.togglePin(),
    });
    this.other = html("select", {
      class: "cl-speed",
      "aria-label": "compare with",
      "data-do": "compare",
      onchange: () => this.draw(),
    });
    this.clients = html("input", { type: "checkbox", onchange: () => this.draw() });
    this.fields = html("table", { class: "cl-fields" });
    this.logs = html("div", { class: "cl-logs" });
    this.grid = [];
    this.body = html(
      "div",
      {
        class: "cl-scroll",
        role: "region",
        "aria-label": "node fields",
        tabindex: "-1",
        onkeydown: (event) => this.key(event),
        onpointerover: (event) => this.showFullValue(event.target),
        onfocusin: (event) => this.showFullValue(event.target),
      },
      this.fields,
      this.logs,
    );
    this.element = html(
      "section",
      { class: "cl-panel cl-state", "aria-label": "state of the nodes" },
      html(
        "div",
        { class: "cl-bar" },
        this.pin,
        html("label", { class: "cl-caption" }, "compare with ", this.other),
        html("label", { class: "cl-caption" }, this.clients, " include clients"),
        this.note,
        html("span", { class: "cl-spring" }),
        button("svg-state", "SVG", "Save the node state as SVG", () => view.saveSvg("state")),
      ),
      this.body,
      this.fullValue,
    );
    this.unfold();
  }

  destroy() {
    clearTimeout(this.later);
    this.values?.close();
    this.element.remove();
  }

  // Called when the section opens or closes.
  unfold() {
    this.element.hidden = !this.view.folds.has("state");
    if (!this.element.hidden) this.values ??= new FieldValues(this.view, () => this.draw());
    this.draw();
  }

  // Redraw at a limited rate, because laying out text is slow.
  update() {
    if (this.element.hidden || this.later) return;
    const wait = this.drawnAt + Math.max(DRAW_EVERY_MS, DRAW_SHARE * this.cost) - performance.now();
    if (wait <= 0) this.draw();
    else this.later = setTimeout(() => this.draw(), wait);
  }

  togglePin() {
    const { cursor } = this.view;
    this.pinned =
      this.pinned || !this.values?.has(cursor.seq)
        ? null
        : { atMs: cursor.atMs, nodes: this.values.copyAt(cursor.seq) };
    put(this.pin, "aria-pressed", Boolean(this.pinned));
    this.other.value = "";
    this.draw();
  }

  draw() {
    clearTimeout(this.later);
    this.later = null;
    this.drawnAt = performance.now();
    if (this.element.hidden || !this.values) return;
    const { seq } = this.view.cursor;
    this.values.want(seq);
    // The values of a running cluster arrive a little after its events. The table then says which moment it shows.
    const isBehind = this.view.clock.following && this.values.until > 0 && seq >= this.values.until;
    const known = this.values.has(seq) || isBehind;
    const { timeline, cursor } = this.view;
    this.atMs = isBehind ? (timeline.due[timeline.indexOf(this.values.until) - 1] ?? timeline.from) : cursor.atMs;
    putText(this.note, known ? this.noteOn(seq) : this.waiting());
    this.body.hidden = !known;
    if (!known) return;
    const nodes = this.values.at(seq);
    const { model } = this.view;
    const ordered = new Set([...model.servers, ...model.clients, ...nodes.keys()]); // as in the picture
    const names = [...ordered].filter(
      (name) => nodes.has(name) && (this.clients.checked || !model.nodes.get(name)?.client),
    );
    this.offer(names);
    const shown = names.map((name) => ({ name, ...nodes.get(name) }));
    this.newest = Math.max(this.values.from, ...shown.map((node) => node.seq)); // older changes aren't marked
    const fields = Object.keys(this.values.kinds).filter((field) => shown.some((node) => node.fields.has(field)));
    const logs = fields.filter((field) => shown.some((node) => node.fields.get(field)?.log));
    morph(
      this.fields,
      this.drawFields(
        shown,
        fields.filter((field) => !logs.includes(field)),
      ),
    );
    morph(this.logs, html("div", { class: "cl-logs" }, ...logs.map((field) => this.drawLog(shown, field))));
    this.grid = [...this.body.querySelectorAll("tr")]
      .map((row) => [...row.querySelectorAll("td[tabindex]")])
      .filter((row) => row.length);
    this.rove();
    this.cost = performance.now() - this.drawnAt;
  }

  waiting() {
    const { kernel, from, until, progress } = this.values;
    if (!kernel)
      return until > from
        ? "This page only includes the node state for an earlier part of the run."
        : "This page doesn't include the node state.";
    return progress > 0 && progress < 1
      ? `Replaying the run: ${Math.round(progress * 100)}% …`
      : "Waiting for the kernel …";
  }

  noteOn(seq) {
    const nodes = [...this.values.at(seq).values()];
    if (!nodes.length) return "Nothing has been saved to disk yet. To see all fields, use show(trace, nodes=...).";
    const diskOnly = nodes.some((node) => node.state === "disk");
    const compared = this.pinned && !this.other.value ? `Compared with ${msText(this.pinned.atMs)} (≠). ` : "";
    return (
      compared +
      (diskOnly
        ? "For some nodes, only the fields on disk are known. To see the rest, use show(trace, nodes=...)."
        : "")
    );
  }

  offer(names) {
    const offered = ["", ...names];
    if (offered.join("\n") === this.offered) return;
    this.offered = offered.join("\n");
    const chosen = this.other.value;
    this.other.replaceChildren(...offered.map((name) => html("option", { value: name }, name || "–")));
    this.other.value = offered.includes(chosen) ? chosen : "";
  }

  // Return the value to compare a node's field with, or undefined if no comparison is active.
  reference(node, field) {
    if (this.other.value)
      return node.name === this.other.value
        ? undefined
        : (this.values.nodes.get(this.other.value)?.fields.get(field) ?? null);
    return this.pinned ? (this.pinned.nodes.get(node.name)?.fields.get(field) ?? null) : undefined;
  }

  // --- fields ---

  drawFields(nodes, fields) {
    const across = nodes.length <= COLUMNS_MAX;
    const heads = nodes.map((node) => this.nodeHead(node, across ? "col" : "row"));
    const titles = fields.map((field) =>
      headOf(across ? "row" : "col", field, html("small", {}, this.values.kinds[field])),
    );
    const room = Math.max(90, Math.floor(across ? (this.view.root.clientWidth - 230) / nodes.length : 160));
    const texts = fields.map((field) => distinctTexts(nodes, field, room));
    const cells = nodes.map((node) => fields.map((field, i) => this.fieldCell(node, field, texts[i])));
    const rows = across
      ? titles.map((title, i) => html("tr", {}, title, ...cells.map((column) => column[i])))
      : heads.map((head, i) => html("tr", {}, head, ...cells[i]));
    this.body.style.setProperty("--cl-column", `${room}px`);
    const head = [headOf("col", across ? "field" : "node"), ...(across ? heads : titles)];
    return tableOf("cl-fields", `Fields at ${msText(this.atMs)}`, head, rows);
  }

  nodeHead(node, scope) {
    const dead = node.state === "dead" || this.view.model.nodes.get(node.name)?.dead;
    const what = dead ? "crashed, disk only" : node.state === "disk" ? "disk only" : null;
    return html("th", { scope, "data-health": dead ? "dead" : "up" }, node.name, what && html("small", {}, what));
  }

  fieldCell(node, field, texts) {
    const value = node.fields.get(field);
    const lives = this.values.kinds[field] === "memory" && node.state !== "up";
    const text = texts?.get(value?.whole) ?? value?.text ?? (lives ? "gone" : "");
    const changed = Boolean(value) && this.isNew(value);
    const reference = this.reference(node, field);
    const differs = reference !== undefined && (reference?.whole ?? null) !== (value?.whole ?? null);
    const cell = html(
      "td",
      {
        tabindex: "-1",
        "data-node": node.name,
        "data-field": field,
        "data-gone": !value && lives,
        "data-changed": changed,
        "data-differs": differs,
        title: value?.whole,
        style: texts && "max-width: none", // these texts are already shortened
      },
      changed ? html("i", {}, "● ") : null,
      text,
      differs ? html("i", {}, " ≠") : null,
    );
    cell.words = [
      value
        ? `${node.name}.${field} = ${value.whole}`
        : `${node.name}.${field}: ${lives ? "lost in the crash" : "no such field"}`,
      value?.was !== null && value?.was !== undefined ? `was ${value.was} until event ${value.seq}` : null,
      differs ? `differs from ${reference?.whole ?? "nothing"}` : null,
    ]
      .filter(Boolean)
      .join("; ");
    return cell;
  }

  // Whether a value was set by the most recent change on display.
  isNew(value) {
    return value.seq === this.newest;
  }

  // --- logs ---

  drawLog(nodes, field) {
    const having = nodes.filter((node) => node.fields.has(field));
    const logs = having.map((node) => node.fields.get(field).log);
    const last = Math.max(1, ...logs.filter(Boolean).map((log) => log.start + log.hidden + log.cells.length));
    const earliest = Math.min(...logs.filter(Boolean).map((log) => log.start + 1));
    const room = Math.max(6, Math.floor((this.view.root.clientWidth - 340) / CELL_WIDTH));
    const first = Math.max(earliest, last - room + 1);
    const indices = Array.from({ length: last - first + 1 }, (_, i) => first + i);
    const caption = first > earliest ? `${field}, starting at entry ${first}` : field;
    const head = ["node", ...indices.map(String), "progress"].map((text) => headOf("col", text));
    const rows = having.map((node, row) => this.logRow(node, field, logs[row], indices));
    return tableOf("cl-log", caption, head, rows);
  }

  logRow(node, field, log, indices) {
    const marks = Object.entries(node.marks[field] ?? {});
    const reference = this.reference(node, field);
    const { before } = node.fields.get(field);
    const fresh = this.isNew(node.fields.get(field));
    const cells = indices.map((index) => {
      const entry = entryAt(log, index);
      const [number, whole] = entry ?? [null, null];
      const style =
        number === null
          ? null
          : PALETTE.cells[((number % PALETTE.cells.length) + PALETTE.cells.length) % PALETTE.cells.length];
      const other = reference === undefined ? undefined : entryAt(reference?.log, index);
      const differs = reference !== undefined && (other?.[1] ?? null) !== whole;
      const changed = fresh && (entryAt(before, index)?.[1] ?? null) !== whole;
      const cell = html(
        "td",
        {
          tabindex: "-1",
          "data-index": index,
          "data-differs": differs,
          title: whole,
          "data-changed": changed,
          "data-marks":
            marks
              .slice(0, 2)
              .map(([, reached], at) => (index <= reached ? at + 1 : ""))
              .join("") || null,
          style: style && `background:${style.color};color:${style.ink}`,
        },
        number === null ? "" : String(number),
        changed ? html("i", { class: "cl-new" }, "●") : null,
        differs ? html("i", { class: "cl-differs" }, "≠") : null,
      );
      const reached = marks.filter(([, count]) => index <= count).map(([word]) => word);
      cell.words = entry
        ? `${node.name}.${field} ${index}: ${whole}${reached.length ? ` (${reached.join(", ")})` : ""}${differs ? `; differs from ${other?.[1] ?? "nothing"}` : ""}`
        : `${node.name}.${field} ${index}: no entry`;
      return cell;
    });
    const text = marks.map(([word, reached], at) =>
      html("span", { class: `cl-mark${Math.min(at, 1) + 1}` }, `${word} ${reached}`),
    );
    return html(
      "tr",
      { "data-node": node.name },
      this.nodeHead(node, "row"),
      ...cells,
      html("td", { class: "cl-marks" }, ...text),
    );
  }

  // --- reading a cell ---

  showFullValue(target) {
    const cell = target.closest?.("td");
    if (cell?.words) putText(this.fullValue, cell.words);
  }

  // Keep exactly one cell in the tab order: the one that last had the focus.
  rove() {
    const [r, c] = this.active ?? [0, 0];
    const row = this.grid[Math.min(r, this.grid.length - 1)];
    row?.[Math.min(c, row.length - 1)]?.setAttribute("tabindex", "0");
  }

  key(event) {
    const step = { ArrowRight: [0, 1], ArrowLeft: [0, -1], ArrowDown: [1, 0], ArrowUp: [-1, 0] }[event.key];
    const r = this.grid.findIndex((row) => row.includes(event.target));
    if (!step || r < 0) return;
    const row = Math.max(0, Math.min(this.grid.length - 1, r + step[0]));
    const column = Math.max(0, Math.min(this.grid[row].length - 1, this.grid[r].indexOf(event.target) + step[1]));
    event.target.setAttribute("tabindex", "-1");
    this.active = [row, column];
    this.grid[row][column].setAttribute("tabindex", "0");
    this.grid[row][column].focus();
    consumeEvent(event);
  }
}

const headOf = (scope, ...inside) => html("th", { scope }, ...inside);

const tableOf = (kind, caption, head, rows) =>
  html(
    "table",
    { class: kind },
    html("caption", {}, caption),
    html("thead", {}, html("tr", {}, ...head)),
    html("tbody", {}, ...rows),
  );

// If a column of this width would cut different values of a field to the same text, return shorter texts that differ.
// They may need a wider column.
function distinctTexts(nodes, field, width) {
  const chars = Math.min(VALUE_CHARS, Math.floor((width - CELL_PADDING) / CHAR_WIDTH));
  const values = [...new Set(nodes.map((node) => node.fields.get(field)?.whole).filter(Boolean))];
  const starts = new Set(values.map((value) => value.slice(0, chars)));
  if (starts.size === values.length) return null;
  for (let length = Math.max(chars, SHORTENED_MIN); ; length++) {
    const texts = shortenAll(values, length);
    if (length === VALUE_CHARS || ![...texts.values()].some((text) => /~\d+$/.test(text))) return texts;
  }
}

// Patch `old` to match `fresh`. Touching only the differences keeps the focus and avoids most layout work.
function morph(old, fresh) {
  for (const { name } of [...old.attributes]) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of [...fresh.attributes])
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  old.words = fresh.words;
  const [here, there] = [[...old.childNodes], [...fresh.childNodes]];
  const alike = here.length === there.length && here.every((node, i) => node.nodeName === there[i].nodeName);
  if (!alike) old.replaceChildren(...there);
  else
    here.forEach((node, i) => {
      if (node.nodeType === Node.ELEMENT_NODE) morph(node, there[i]);
      else if (node.data !== there[i].data) node.data = there[i].data;
    });
}
