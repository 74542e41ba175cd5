// Keeps a notebook's place while a panel opens or closes. The cells change their width, and the view leaves its cell or
// returns to it, so everything above the window changes its height. Also keeps a widget still while it is being used.

const HOLD_MS = 2000; // editors, charts and JupyterLab itself take several frames to adjust to a new width

// Call this just before the layout changes. What the learner is looking at then stays at the same height in the window.
export function keepPlace(notebook) {
  const scroller = notebook.querySelector(".jp-WindowedPanel-outer");
  const anchor = scroller && anchorIn(scroller);
  if (!anchor) return;
  cancelAnimationFrame(scroller.clusterlabHold);
  scroller.clusterlabUnpin?.();
  const measure = () => {
    const inWindow = anchor.getBoundingClientRect().top - scroller.getBoundingClientRect().top;
    return { inWindow, inNotebook: inWindow + scroller.scrollTop };
  };
  const until = performance.now() + HOLD_MS;
  let before = measure();
  const hold = () => {
    if (!anchor.isConnected) return;
    const now = measure();
    // Undo only what the layout did, so that the learner can scroll in the meantime.
    if (Math.abs(now.inNotebook - before.inNotebook) >= 1)
      scroller.scrollBy({ top: now.inWindow - before.inWindow, behavior: "instant" });
    before = measure();
    if (performance.now() < until) scroller.clusterlabHold = requestAnimationFrame(hold);
  };
  queueMicrotask(hold); // after the change, but before it is painted
}

// Hold the output that gets this click or key still, until the learner turns to something else. JupyterLab holds the
// active cell still, and after Shift+Enter that is the cell below. A card that grows would thus push its output upward.
export function pinOutput({ target, key, shiftKey }) {
  const scroller = target.closest?.(".jp-NotebookPanel")?.querySelector(".jp-WindowedPanel-outer");
  if (!scroller) return;
  scroller.clusterlabUnpin?.();
  if (key === "Enter" && shiftKey) return;
  const isDocked = target.closest(".clusterlab-side, .cl-dock");
  const anchor = isDocked ? anchorIn(scroller) : target.closest(".jp-OutputArea-child, summary");
  const cells = anchor?.closest(".jp-Cell")?.parentElement;
  if (!cells) return;
  cancelAnimationFrame(scroller.clusterlabHold);
  const inNotebook = () =>
    anchor.getBoundingClientRect().top - scroller.getBoundingClientRect().top + scroller.scrollTop;
  let pinnedAt = inNotebook();
  const resized = new ResizeObserver(() => {
    if (!anchor.offsetHeight) return unpin();
    const shift = Math.round(inNotebook() - pinnedAt);
    pinnedAt += shift;
    if (shift) scroller.scrollBy({ top: shift, behavior: "instant" });
  });
  const scrolledAway = new IntersectionObserver((entries) => entries.at(-1).isIntersecting || unpin());
  const { overflowAnchor } = scroller.style;
  const unpin = () => {
    if (scroller.clusterlabUnpin !== unpin) return;
    resized.disconnect();
    scrolledAway.disconnect();
    scroller.style.overflowAnchor = overflowAnchor;
    scroller.clusterlabUnpin = null;
  };
  scroller.style.overflowAnchor = "none";
  scroller.clusterlabUnpin = unpin;
  for (const cell of cells.children) resized.observe(cell);
  scrolledAway.observe(anchor);
}

// Choose what to hold still: the latest output in the window, or else the active cell, or else the first cell there.
function anchorIn(scroller) {
  const { top, bottom } = scroller.getBoundingClientRect();
  const isInWindow = (element) => {
    const box = element.getBoundingClientRect();
    return box.height > 0 && box.bottom > top && box.top < bottom;
  };
  const cells = [...scroller.querySelectorAll(".jp-Cell")].filter(isInWindow);
  const runNumber = (cell) => {
    const prompt = cell.querySelector(".jp-InputPrompt")?.textContent ?? "";
    return prompt.includes("*") ? Number.MAX_SAFE_INTEGER : Number(/\d+/.exec(prompt)?.[0] ?? 0);
  };
  const outputs = cells
    .toSorted((a, b) => runNumber(b) - runNumber(a))
    .map((cell) => cell.querySelector(".jp-Cell-outputWrapper"))
    .filter((output) => output && isInWindow(output));
  const active = cells.find((cell) => cell.classList.contains("jp-mod-active"));
  // An element that begins above the window would hold still only its hidden beginning.
  const anchors = [...outputs, active, ...cells].filter(Boolean);
  return anchors.find((element) => element.getBoundingClientRect().top >= top) ?? anchors[0];
}
