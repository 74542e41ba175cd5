// The table of a decision: what each voter has backed in each round up to the cursor, and what has been chosen. The
// kernel collects it from the nodes' figures, and decision_table.py draws the same table as static SVG.

import { html, put } from "../dom.js";
import { figureHistoryOf, OBSERVER } from "../topology/figure_history.js";
import { cellStyle } from "../topology/shapes.js";

const BESIDE_FROM = 850; // px; in a narrower view, the table is below the cluster
const ROWS_RESERVED = 2; // the table has room for its later rows, so that they don't move the cluster

export class DecisionTable {
  constructor(view, scene) {
    this.view = view;
    this.scene = scene;
    this.element = html("section", { class: "cl-decision", "aria-label": PALETTE.decision.name });
  }

  update() {
    const history = figureHistoryOf(this.view.past);
    // Until the first voter has started, show the empty table, so that the cluster doesn't move when it appears.
    const [table] = [...history.at(OBSERVER, this.view.cursor.seq), ...this.emptyTable(history)];
    put(this.scene, "data-below", Boolean(table) && (Boolean(this.view.game) || this.view.width < BESIDE_FROM));
    put(this.element, "style", `--cl-rows: ${Math.max(ROWS_RESERVED, history.decisionRows)}`);
    if (table === this.table) return;
    this.table = table;
    if (!table) return this.element.remove();
    if (!this.element.parentNode) this.scene.insertBefore(this.element, this.view.game?.list ?? null);
    const { voters, rows, chosen, left_out } = table;
    const header = [PALETTE.decision.round, ...voters, PALETTE.decision.count].map((text) =>
      html("th", { scope: "col", text }),
    );
    const notes = [
      rows.some(({ cells }) => cells.includes("overwritten")) ? PALETTE.decision.overwritten : "",
      left_out ? `${left_out} other ${left_out === 1 ? "row" : "rows"} left out` : "",
    ];
    put(this.element, "data-chosen", Math.min(2, chosen.length));
    this.element.replaceChildren(
      html("div", { class: "cl-decisionnote", text: PALETTE.decision.title }),
      html("table", {}, html("tr", {}, ...header), ...rows.map((row) => rowOf(row, table))),
      html("div", { class: "cl-decisionnote", text: notes.filter(Boolean).join(" · ") }),
      html("div", { class: "cl-decisionverdict", text: verdictOf(table) }),
    );
  }

  emptyTable(history) {
    const [table] = history.changes.get(OBSERVER)?.at(-1)[1] ?? [];
    if (!table || this.view.cursor.seq >= history.reached) return table && this.table ? [this.table] : [];
    this.empty ??= { ...table, rows: [], chosen: [], left_out: 0 };
    return [this.empty];
  }
}

function rowOf({ round, value, shade, cells, count, chosen }, { need }) {
  const { color, ink } = cellStyle(shade, value ?? "");
  const result = chosen ? "✓ chosen" : need === null ? count : `${count}, needs ${need}`;
  const cell = (state) => {
    const text = state && (PALETTE.decision.cells[state] ?? value);
    return html("td", {
      "data-state": state,
      "aria-label": state === "overwritten" ? `${text}, overwritten` : null,
      text,
    });
  };
  return html(
    "tr",
    { "data-chosen": String(chosen), style: `--cl-shade: ${color}; --cl-shade-ink: ${ink}` },
    html("th", { scope: "row", text: round }),
    ...cells.map(cell),
    html("td", { class: "cl-decisionresult", text: String(result) }),
  );
}

function verdictOf({ chosen }) {
  if (chosen.length < 2) return chosen.length ? `✓ ${chosen[0]} is chosen` : "Nothing is chosen";
  return `✕ ${chosen.length} values are chosen: ${chosen.slice(0, -1).join(", ")} and ${chosen.at(-1)}`;
}
