// An explorable figure: sliders above a plot, which the kernel redraws whenever they move.

import { html } from "./dom.js";
import { guardNotebook } from "./focus.js";
import { connectToKernel } from "./kernel_connection.js";

function render({ model, el }) {
  connectToKernel(model);
  guardNotebook();
  const sliders = model.get("sliders").map(({ label, values }) => {
    const input = html("input", { type: "range", min: 0, max: values.length - 1, "aria-label": label });
    const value = html("b", { "aria-hidden": "true" });
    return { input, value, values, row: html("label", {}, html("span", { text: label }), input, value) };
  });
  const plot = html("div", { class: "cl-plot" });
  const caption = html("p", { role: "status" });
  const root = html("div", { class: "cl-explorable" }, ...sliders.map(({ row }) => row), plot, caption);

  const positions = () => sliders.map(({ input }) => input.valueAsNumber);
  const same = (a, b) => String(a) === String(b);
  // Only one request is in flight at a time, so a fast drag skips values instead of queueing them.
  const update = () => {
    for (const { input, value, values } of sliders) {
      value.textContent = values[input.valueAsNumber];
      input.setAttribute("aria-valuetext", value.textContent);
    }
    const drawn = model.get("frame").positions;
    const isStale = !same(drawn, positions());
    plot.setAttribute("aria-busy", isStale);
    if (isStale && same(drawn, model.get("positions"))) {
      model.set("positions", positions());
      model.save_changes();
    }
  };
  const draw = () => {
    const frame = model.get("frame");
    plot.innerHTML = frame.html ?? ""; // the kernel has escaped all text in it
    caption.textContent = frame.caption;
    caption.classList.toggle("cl-failed", Boolean(frame.failed));
    update();
  };
  // Follow a change that came from Python or from another view of the same widget.
  const moveSliders = () => {
    for (const [index, { input }] of sliders.entries()) input.value = model.get("positions")[index];
  };

  root.addEventListener("input", update);
  model.on("change:positions", moveSliders);
  model.on("change:frame", draw);
  moveSliders();
  draw();
  el.append(root);
  return () => {
    model.off("change:positions", moveSliders);
    model.off("change:frame", draw);
  };
}

export default { render };
