// "Show me": plays one possible future in a view of its own, which has no channel to the cluster. A dialog holds it, so
// that it can't be mistaken for the run, and closing the dialog leaves everything as it was.

import { channelTo } from "../channel.js";
import { consumeEvent, html, pushButton } from "../dom.js";

const DWELL_MS = { least: 1200, perCharacter: 22 }; // how long a step stays before the next one plays

export function showFuture(view, outcome, past) {
  const channel = channelTo((content) => {
    if (content.do === "ready") queueMicrotask(() => channel.deliver({ ...past, to: content.view }));
  });
  const close = () => dialog.close();
  const back = pushButton({ class: "cl-button cl-primary", "data-do": "leave-future", text: "Close", onclick: close });
  const banner = html(
    "div",
    { class: "clusterlab-view cl-futurehead" },
    html(
      "p",
      {},
      html("strong", { text: `One possible future: ${outcome}.` }),
      " This hasn't happened, and your cluster is unchanged.",
    ),
    back,
  );
  const dialog = html("dialog", { class: "cl-future", "aria-label": `One possible future: ${outcome}` }, banner);
  const opener = document.activeElement;
  document.body.append(dialog);
  dialog.showModal();
  const future = new view.constructor(channel, dialog);
  dialog.clusterView = future;
  future.root.focus({ preventScroll: true });

  let timer;
  const playOn = () => {
    const { chapters, index } = future.chapters;
    if (index === chapters.length - 1) return;
    timer = setTimeout(
      () => {
        future.chapters.step(1);
        playOn();
      },
      DWELL_MS.least + DWELL_MS.perCharacter * chapters[index].text.length,
    );
  };
  if (!view.motion.matches) timer = setTimeout(playOn);
  const takeOver = (event) => {
    clearTimeout(timer);
    if (event.key === "Escape") consumeEvent(event);
    if (event.key === "Escape" || event.target === dialog) close(); // a click beside the dialog goes to the dialog itself
  };
  dialog.addEventListener("pointerdown", takeOver, true);
  dialog.addEventListener("keydown", takeOver, true);
  dialog.addEventListener("close", () => {
    clearTimeout(timer);
    future.close();
    dialog.remove();
    (opener?.checkVisibility() && opener !== document.body ? opener : view.root).focus({ preventScroll: true });
  });
}
