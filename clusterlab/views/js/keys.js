// The view's keyboard shortcuts. `keyPressed` returns whether it handled the key. The diagram has its own shortcuts.

import { isUndo } from "./focus.js";
import { toggleFullScreen } from "./full_screen.js";
import { applicableAction, NODE_ACTIONS, timeOut } from "./topology/menu_items.js";

const FIELDS = /^(INPUT|SELECT|TEXTAREA)$/;

export function keyPressed(view, event, name) {
  if (isUndo(event) && view.canAct) {
    view.command({ do: "undo" });
    return true;
  }
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || !view.clock) return false;
  const { target, key } = event;
  if (key === "Enter" && event.shiftKey) return false; // it runs a cell, so it must not act on a node
  // The time slider needs only the keys that move it.
  const isField = target.type === "range" ? /^(Arrow|Page|Home|End)/.test(key) : FIELDS.test(target.tagName);
  if (isField) return false;
  const onNode = Boolean(target.closest?.(".cl-node"));
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[key];
  if (onNode && step) view.stage.nodes.focusNext(name, step);
  else if (onNode && (key === "Enter" || key === " ")) view.touch(name);
  else if (key === " " && target.tagName === "BUTTON") return false;
  else if (KEYS_OF_VIEW[key]) KEYS_OF_VIEW[key](view);
  else return keyOnNode(view, key, name);
  return true;
}

const KEYS_OF_VIEW = {
  " ": (view) => view.play(),
  ".": (view) => view.step(1),
  ",": (view) => view.step(-1),
  ArrowRight: (view) => view.step(1),
  ArrowLeft: (view) => view.step(-1),
  "[": (view) => view.step(-1, "fault"),
  ">": (view) => view.chapters?.step(1),
  "<": (view) => view.chapters?.step(-1),
  Home: (view) => view.seek(0),
  End: (view) => view.toEnd(),
  c: (view) => view.isInPast && view.command({ do: "rewind" }),
  "/"(view) {
    view.folds.set("diagram", true);
    view.box.input.focus();
  },
  n: (view) => view.jump(1),
  N: (view) => view.jump(-1),
  d: (view) => view.damage.visit(-1),
  D: (view) => view.damage.visit(1),
  f: toggleFullScreen,
  w: (view) => view.why.toggle(),
  o: (view) => view.outlook.toggle(),
  s: (view) => view.controlsClock && view.command({ do: "request" }),
  M: (view) => view.slowMotion.toggle(),
  "?": (view) => view.help.toggle(),
  Escape(view) {
    view.help.toggle(false);
    view.why.close();
    view.outlook.close();
    view.slowMotion.skip();
    view.stage.select(null);
    view.choose(null);
  },
};

function keyOnNode(view, key, name) {
  const node = name === null ? null : view.model.nodes.get(name);
  const actions = NODE_ACTIONS.filter((action) => action.key === key);
  if (key === "h" && view.live) view.command({ do: "heal" });
  else if (key === "t" && node && timeOut(view, node)) view.command(timeOut(view, node));
  else if (node && actions.length) view.act(applicableAction(actions, node), name);
  else return false;
  return true;
}
