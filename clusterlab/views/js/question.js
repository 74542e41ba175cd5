// A multiple-choice question.

import { consumeEvent, html, pushButton } from "./dom.js";
import { guardNotebook } from "./focus.js";
import { followCellsThatRun } from "./follow_output.js";
import { connectToKernel } from "./kernel_connection.js";

const ARROWS = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 };
const KEYS_HELP = "Use the arrow keys to move, and press Space to answer.";

// Keys with a modifier, such as Shift+Enter, are left to Jupyter.
const hasModifier = (event) => event.ctrlKey || event.metaKey || event.altKey || event.shiftKey;

function moveWithArrows(event, options, arrowsChoose) {
  if (hasModifier(event) || !(event.key in ARROWS)) return;
  consumeEvent(event);
  const next = options.at((options.indexOf(event.target) + ARROWS[event.key]) % options.length);
  next.focus();
  if (arrowsChoose) next.click();
}

function render({ model, el }) {
  connectToKernel(model);
  guardNotebook();
  followCellsThatRun();
  const label = `asked-${model.get("_widget")}`;
  const arrowsChoose = model.get("arrows_choose");
  // The whole group is one stop for the Tab key.
  const putTabStop = (at) => {
    for (const [place, option] of options.entries()) option.tabIndex = place === at ? 0 : -1;
  };
  const options = model.get("options").map((text, place) =>
    pushButton({
      text,
      class: "cl-option",
      role: "radio",
      onfocus: () => putTabStop(place),
      onkeydown: (event) => moveWithArrows(event, options, arrowsChoose),
      onclick: () => {
        model.set("chosen", place);
        model.save_changes();
      },
    }),
  );
  const help = arrowsChoose ? null : html("p", { id: `${label}-keys`, class: "cl-option-keys", text: KEYS_HELP });
  const feedback = html("div", { "aria-live": "polite" });
  const revealButton = pushButton({ text: "Tell me", class: "cl-tell", onclick: () => model.send({ do: "tell" }) });
  const root = html(
    "div",
    { class: "cl-question" },
    html("p", { id: label }, html("b", { text: model.get("asked") })),
    html("div", { role: "radiogroup", "aria-labelledby": label, "aria-describedby": help?.id }, ...options),
    help,
    feedback,
    revealButton,
  );
  let shown = "";
  const draw = () => {
    const chosen = model.get("chosen");
    for (const [place, option] of options.entries()) option.setAttribute("aria-checked", place === chosen);
    if (!options.includes(document.activeElement)) putTabStop(Math.max(chosen, 0));
    // Replacing the text with a copy would make a screen reader read it again.
    if (shown !== model.get("said")) {
      shown = model.get("said");
      feedback.innerHTML = shown; // the kernel has escaped all text in this HTML
    }
    if (!model.get("hinted") && document.activeElement === revealButton) options[Math.max(chosen, 0)].focus();
    revealButton.hidden = !model.get("hinted");
  };
  const changes = ["change:chosen", "change:said", "change:hinted"];
  for (const change of changes) model.on(change, draw);
  draw();
  el.append(root);
  return () => {
    for (const change of changes) model.off(change, draw);
  };
}

export default { render };
