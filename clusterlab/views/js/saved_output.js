// Keeps the widgets' static fallbacks (views/fallback.py) up to date in a notebook that was reopened.
//
// Jupyter applies an update only to the outputs that this page has seen being made. After a reload, or when a cell has
// been moved, the widgets still work, but the notebook would save their old state. So we apply the updates as well, to
// the outputs that have the display's ID in their metadata.
//
// A fallback also brings what the learner has entered (views/saved_input.py). We copy that to the cell's own metadata,
// which outlasts the outputs.

const KEY = "clusterlab_display";
const INPUT = "clusterlab_input";
const UPDATES = Symbol.for("clusterlab.updates"); // every widget has its own copy of this script

// Only JupyterLab, JupyterLite and Notebook 7 let a widget change its notebook.
export const canSaveInput = (model) => Boolean(model.widget_manager?.context?.model?.cells);

export function keepOutputsCurrent(model) {
  if (!canSaveInput(model)) return;
  const notebook = model.widget_manager.context;
  if (!notebook[UPDATES]) {
    notebook[UPDATES] = new Map();
    notebook.sessionContext.iopubMessage.connect((_, { header, content }) => {
      if (!content.metadata?.[KEY]) return;
      if (header.msg_type === "update_display_data") notebook[UPDATES].set(content.metadata[KEY], content);
      applyUpdates(notebook);
    });
    model.set("_opened", model.get("_opened") + 1); // asks for the updates that this page has missed
    model.save_changes();
  }
  applyUpdates(notebook); // the outputs may have been reloaded from disk
}

function applyUpdates(notebook) {
  for (const cell of notebook.model?.cells ?? []) {
    const { outputs } = cell;
    for (let at = 0; at < (outputs?.length ?? 0); at++) {
      const saved = outputs.get(at);
      const { data, metadata } = notebook[UPDATES].get(saved.metadata[KEY]) ?? saved;
      if (data["text/html"] !== saved.data["text/html"])
        outputs.set(at, { output_type: "display_data", data, metadata });
      if (metadata[INPUT]) saveInput(cell, metadata[INPUT]);
    }
  }
}

function saveInput(cell, input) {
  cell.setMetadata(INPUT, { ...cell.getMetadata(INPUT), ...input }); // an equal value is no change
}
