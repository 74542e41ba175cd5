// The clock of a mock interview. The browser counts the seconds, so the kernel stays idle while the user thinks.

import { guardNotebook } from "./focus.js";
import { connectToKernel } from "./kernel_connection.js";

const formatTime = (seconds) => `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;

function initialize({ model }) {
  // Store the start time in the model, so that the clock survives a page reload.
  model.on("change:turn", () => {
    model.set("began_ms", Date.now());
    model.save_changes();
  });
  connectToKernel(model);
}

function render({ model, el }) {
  const tick = () => {
    const spent = (Date.now() - model.get("began_ms")) / 1000;
    const left = model.get("left_s") - spent;
    el.textContent =
      left > 0 ? `${formatTime(spent)} on this question · ${formatTime(left)} left` : "Time is up. Please wrap up.";
  };
  el.setAttribute("role", "timer");
  tick();
  model.on("change", tick);
  const timer = setInterval(tick, 1000);
  guardNotebook();
  return () => {
    clearInterval(timer);
    model.off("change", tick);
  };
}

export default { initialize, render };
