// The servers' logs, one above the other, so that entries with the same index line up.

import { html, leads, roleStyle } from "../dom.js";
import { cellStyle } from "../topology/shapes.js";

const COLUMNS = { least: 3, most: 4 };

function shadeOf({ shade, text }) {
  const { color, ink } = cellStyle(shade ? shade - 1 : 0, text);
  return `--shade: ${color}; --shade-ink: ${ink}`;
}

function entryCell(log, index) {
  const entry = log.find((one) => one.index === index);
  if (!entry) return html("td", { text: index < log[0]?.index ? "…" : "" });
  const attributes = { class: "pl-entry", "data-committed": String(entry.committed) };
  return html(
    "td",
    {},
    html(
      "span",
      { ...attributes, style: shadeOf(entry) },
      entry.shade ? html("small", { text: entry.shade }) : null,
      entry.text,
      html("span", { class: "pl-spoken", text: entry.committed ? ", committed" : ", not committed" }),
    ),
  );
}

// Show the last indexes and, if a log has fallen far behind, the index at which that log ends.
function shownIndexes(logs) {
  const ends = logs.map((log) => log.at(-1)?.index ?? 0);
  const count = Math.max(COLUMNS.least, Math.min(COLUMNS.most, Math.max(...ends)));
  const first = Math.max(1, Math.max(...ends) - count + 1);
  const indexes = Array.from({ length: count }, (_, i) => first + i);
  indexes[0] = Math.min(first, ...ends.filter(Boolean));
  return indexes;
}

export class Logs {
  constructor() {
    this.element = html("section", { class: "pl-logs", "aria-label": "Logs", hidden: true });
  }

  update({ nodes, log_key: logKey }) {
    const servers = nodes.filter((node) => node.log);
    const key = JSON.stringify(servers.map(({ log, down, role, marked }) => [log, down, role, marked]));
    if (key === this.key) return;
    this.key = key;
    this.element.hidden = !servers.length;
    const logs = servers.map((node) => node.log);
    const indexes = shownIndexes(logs);
    const heading = (text) => html("th", { scope: "col", text });
    const rows = servers.map((node) =>
      html(
        "tr",
        { "data-down": String(node.down), "data-marked": String(node.marked) },
        html("th", {
          scope: "row",
          text: node.label,
          "data-leads": String(leads(node.role) && !node.down),
          style: `--role: ${roleStyle(node.role).color}`,
        }),
        ...indexes.map((i) => entryCell(node.log, i)),
      ),
    );
    const style = "--shade: var(--pl-soft)"; // gray, because the samples stand for entries of every color
    const sample = (committed, text) => [html("i", { class: "pl-entry", "data-committed": committed, style }), text];
    this.element.replaceChildren(
      html("table", {}, html("tr", {}, heading("Log"), ...indexes.map(heading)), ...rows),
      html(
        "p",
        { "aria-hidden": "true" },
        ...sample("true", "solid: committed"),
        ...sample("false", "dashed: not yet"),
      ),
      html("p", { class: "pl-log-key", text: logKey }),
    );
  }
}
