// Draws the figures of a lecture's handout (see handout.py). Each is a copy of the projector's screen. They are all
// drawn while the page loads, so that it can be printed at once.

import { html } from "../dom.js";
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

export function drawHandout(main) {
  drawCharts(main);
  const recording = new Recording();
  const easel = main.appendChild(html("div", { class: "cl-easel" }));
  const screen = new StillScreen(easel, () => {});
  const stills = recording.frames.map((frame) => {
    recording.frame = null; // start each figure afresh, without an animation from the previous one
    recording.show(screen, frame);
    const { view } = screen.cluster;
    view.chapters?.open(frame.position?.chapter ?? view.chapters.chapters.length - 1);
    if (!view.chapters) view.toEnd();
    view.width = view.root.clientWidth;
    for (const laterMs of [0, 1000, 2000]) view.tick(performance.now() + laterMs); // the layout settles
    return copyOf(easel.firstChild);
  });
  screen.cluster.setOpen(false);
  easel.remove();
  main.querySelectorAll("section > .cl-run > .cl-still").forEach((place, i) => place.append(stills[i]));
}
