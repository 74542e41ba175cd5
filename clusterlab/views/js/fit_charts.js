// Redraws Plotly's charts when their cells change width. Plotly measures a chart when it draws it, and JupyterLab knows
// nothing of the side panel. The browser reports a chart that is hidden or scrolled away once it is displayed again.

// Every widget has its own copy of this script, and the charts outlive the view whose panel has narrowed them.
const watcher = () =>
  (window[Symbol.for("clusterlab.charts")] ??= { seen: new WeakSet(), sizes: new ResizeObserver(fit) });

// From now on, keep the charts that this notebook has as wide as their cells.
export function keepChartsFitted(notebook) {
  const { seen, sizes } = watcher();
  for (const chart of notebook.getElementsByClassName("js-plotly-plot")) {
    if (!seen.has(chart)) sizes.observe(chart);
    seen.add(chart);
  }
}

function fit(entries) {
  for (const { target: chart, contentRect } of entries) {
    const drawnWidth = chart.querySelector(".main-svg")?.getAttribute("width");
    if (contentRect.width && Math.abs(drawnWidth - contentRect.width) > 1) window.Plotly?.Plots.resize(chart);
  }
}
