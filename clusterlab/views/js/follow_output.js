// Keeps the output of the cell that just ran in sight. After Shift+Enter, JupyterLab scrolls to the next cell, and a tall
// output then pushes its own beginning, such as a failed verdict, out of the window. This module scrolls back until the
// output has settled. It stops as soon as the learner scrolls, clicks or types, and it never moves the focus.

const CHECK_MS = 150;
const SETTLED_CHECKS = 12; // the number of checks without a change after which a finished cell is no longer followed
const MARGIN = 8; // px

const OUTPUT = ".jp-Cell-outputWrapper";
const RUN_BUTTON = '[data-command^="notebook:run-cell"]';
const following = (window[Symbol.for("clusterlab.sight")] ??= { timer: null, listens: false });

// Follow this cell's output, and from now on also the output of every cell that the learner runs.
export function keepInView(cell) {
  followCellsThatRun();
  if (cell?.closest(".jp-NotebookPanel")) followCell(cell);
}

export function followCellsThatRun() {
  if (following.listens) return;
  following.listens = true;
  document.addEventListener("wheel", stopFollowing, { capture: true, passive: true });
  document.addEventListener("pointerdown", (event) => onInput(event.target.closest?.(RUN_BUTTON)), true);
  document.addEventListener("keydown", onKey, true);
}

const stopFollowing = () => clearInterval(following.timer);

function onKey(event) {
  if (["Shift", "Control", "Alt", "Meta"].includes(event.key)) return;
  onInput(event.key === "Enter" && (event.shiftKey || event.ctrlKey || event.altKey || event.metaKey));
}

function onInput(runsCell) {
  stopFollowing();
  const cell = runsCell && document.querySelector(".jp-NotebookPanel:not(.lm-mod-hidden) .jp-Cell.jp-mod-active");
  if (cell) followCell(cell);
}

function followCell(cell) {
  stopFollowing();
  let lastHeight = 0;
  let unchanged = 0;
  following.timer = setInterval(() => {
    const output = cell.querySelector(OUTPUT);
    const height = output?.offsetHeight ?? 0;
    const running = cell.querySelector(".jp-InputPrompt")?.textContent.includes("*");
    unchanged = height === lastHeight && !running ? unchanged + 1 : 0;
    lastHeight = height;
    if (height > MARGIN) reveal(output); // on every check, because JupyterLab may scroll again in the meantime
    if (unchanged > SETTLED_CHECKS) stopFollowing();
  }, CHECK_MS);
}

// Scroll as little as possible to show the whole output, or its beginning if it doesn't fit.
function reveal(output) {
  let scroller = output.parentElement;
  while (scroller && !/auto|scroll/.test(getComputedStyle(scroller).overflowY)) scroller = scroller.parentElement;
  if (!scroller) return;
  const inner = output.getBoundingClientRect();
  const outer = scroller.getBoundingClientRect();
  const above = inner.top - outer.top - MARGIN;
  const below = inner.bottom - outer.bottom + MARGIN;
  const by = above < 0 ? above : Math.max(0, Math.min(above, below));
  if (Math.abs(by) >= 1) scroller.scrollBy({ top: by, behavior: "instant" });
}
