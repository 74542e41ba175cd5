// An invisible widget that protects the notebook from the keys pressed in a panel of standard widgets.

import { guardNotebook } from "./focus.js";

function render({ el }) {
  el.hidden = true;
  guardNotebook();
}

export default { render };
