// Draws the figures of a lecture's handout (see handout.py). Each is a copy of the projector's screen. They are all
// drawn while the page loads, so that it can be printed at once.

import { html } from "../dom.js";
import { paragraphs } from "./poll.js";
import { Recording } from "./recording.js";
import { Screen } from "./screen.js";
import { drawCharts } from "./slide.js";

class StillScreen extends Screen {
  key() {} // the keys scroll the page
}

function copyOf(element) {
  const copy = element.cloneNode(true);
  const canvases = copy.querySelectorAll("canvas");
  element.querySelectorAll("canvas").forEach((canvas, i) => {
    if (canvas.width && canvas.height) canvases[i].getContext("2d").drawImage(canvas, 0, 0);
  });
  return copy;
}

// Draw the view now. If the lecture gives no position, this is the end of the run, and `caption` gets its steps.
function drawStill(view, position, caption) {
  const chapters = view.chapters?.chapters ?? [];
  if (!position) caption.append(...paragraphs(undefined, ...chapters.map(({ text }) => text)));
  if (chapters.length) view.chapters.open(position?.chapter ?? chapters.length - 1);
  else view.toEnd();
  view.width = view.root.clientWidth;
  for (const laterMs of [0, 1000, 2000]) view.tick(performance.now() + laterMs); // the layout settles
}

export function drawHandout(main) {
  drawCharts(main);
  for (const details of main.querySelectorAll("details")) details.open = true;
  const figures = main.querySelectorAll("section > .cl-run");
  const recording = new Recording();
  const easel = main.appendChild(html("div", { class: "cl-easel" }));
  const screen = new StillScreen(easel, () => {});
  for (const [i, frame] of recording.frames.entries()) {
    const [caption, still] = figures[i].children;
    recording.frame = null; // start each figure afresh, without an animation from the previous one
    recording.show(screen, frame);
    drawStill(screen.cluster.view, frame.position, caption);
    still.append(copyOf(easel.firstChild));
  }
  screen.cluster.setOpen(false);
  easel.remove();
}
