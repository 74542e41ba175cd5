// Be the network: the controls with which a learner delivers messages and fires timers.
// Each message in flight is a tag on its link (see tags.js), and also a row in the list beside the cluster.

import { button, html, put, putText } from "./dom.js";
import { GameControls, moveGroup } from "./game_controls.js";

const MESSAGE_ACTIONS = { deliver: "Deliver", drop: "Drop", duplicate: "Duplicate" };
const SHOW_MS = 1500; // the pause between two moves of "Show me"
const AUTOPLAY_MS = 600; // the same for "Autoplay", whose moves repeat

const routeOf = ({ src, source = "user", dst }) => `${src ?? source} → ${dst}`;

// A line of code, and the comment in which the kernel has put its values.
function splitRemark(line) {
  const at = line.indexOf("  # ");
  return at < 0 ? [line, ""] : [line.slice(0, at), line.slice(at)];
}

export class GamePanel extends GameControls {
  constructor(view) {
    super(view, "You are the network.");
    this.deliversMessages = true;
  }

  // A request or a detector's event doesn't cross the network, so it can't be dropped or duplicated.
  actionsOf({ src }) {
    const allowed = src === null ? ["deliver"] : this.position.actions;
    return allowed.map((action) => [action, this.labelOf(action)]);
  }

  // Where layers deliver what they have received, the network's move needs another name.
  labelOf(action) {
    return action === "deliver" && this.position.has_layers ? "Let through" : MESSAGE_ACTIONS[action];
  }

  // Any move but the next one of "Show me" ends that demonstration.
  move(action, target) {
    clearTimeout(this.nextShown);
    this.isShowing = action === "show";
    super.move(action, target);
  }

  // In a puzzle on the learner's own code, add the help, and what that code did.
  showOwn({ own: { help, passed, hint, text, lines }, reached, goal }) {
    if (reached) putText(this.goal, `Bug found: ${goal}`);
    put(this.head, "data-violated", reached);
    put(this.head, "data-reached", passed && !reached);
    if (!this.help) {
      this.help = [
        button("hint", "Hint", "Show the next hint", () => this.move("hint")),
        button("show", "Show me", "Play the moves that win", () => this.move("show")),
      ];
      this.undo.before(...this.help);
    }
    for (const control of this.help) control.hidden = !help || reached;
    const rows = lines.map((line) => {
      const [code, remark] = splitRemark(line);
      return html("div", {}, code, html("b", { text: remark }));
    });
    this.outcome.append(
      html("div", { class: "cl-verdict", text: hint && `Hint: ${hint}` }),
      html("div", { class: reached ? "" : "cl-verdict", text }),
      html("code", { class: "cl-ownlines", hidden: !rows.length }, ...rows),
    );
    clearTimeout(this.nextShown);
    if (this.isShowing && !reached) this.nextShown = setTimeout(() => this.move("show"), SHOW_MS);
  }

  // A game that can play by itself does so until it loses, or until the player stops it or makes a move.
  showAutoplay() {
    const isOffered = this.position.can_autoplay;
    if (!this.autoplay) {
      this.autoplay = button("autoplay", "Autoplay", "Start or stop autoplay", () => {
        if (this.isShowing) this.isShowing = false;
        else this.move("show");
        this.showAutoplay();
      });
      this.undo.before(this.autoplay);
    }
    this.isShowing &&= isOffered;
    this.autoplay.hidden = !isOffered;
    putText(this.autoplay, this.isShowing ? "Stop" : "Autoplay");
    clearTimeout(this.nextShown);
  }

  // Show a new position.
  show(position) {
    const { messages, timers, own, crashes, requests = [] } = position;
    const crashing = crashes ? " Click a node to crash or restart it." : "";
    const verbs = position.actions.join(", ").replace(/, (\w+)$/, " or $1");
    const actions = position.has_layers ? "choose what happens to" : verbs;
    const firing = timers.length ? ", or fire a timer" : "";
    const help = own
      ? `The beginning has already happened, and Play replays it. Now you are the network: nothing happens until you deliver a message${firing}.${crashing}`
      : `Time is frozen. Click a message to ${actions} it${firing}.`;
    this.showGoal(position, position.reached ? "" : help);
    if (own) this.showOwn(position);
    if ("can_autoplay" in position) {
      this.showAutoplay();
      if (this.isShowing) this.nextShown = setTimeout(() => this.move("show"), AUTOPLAY_MS);
    }
    const timerRows = [...Map.groupBy(timers, ({ type, says }) => `${type} ${says}`).values()].map((same) =>
      this.timerRow(same),
    );
    this.keepingFocus(() => {
      this.list.replaceChildren(
        ...(requests.length ? moveGroup("Requests to submit", [this.requestRow(requests)]) : []),
        ...(timers.length ? moveGroup("Timers to fire", timerRows) : []),
        ...moveGroup(
          "Messages in flight",
          messages.map((message) => this.messageRow(message)),
        ),
      );
    });
  }

  messageRow(message) {
    const { number } = message;
    const buttons = this.actionsOf(message).map(([action, label]) =>
      button(action, label, `${label} ${routeOf(message)}: ${message.says}`, () => this.move(action, number)),
    );
    return html(
      "li",
      {
        "data-message": number,
        "data-type": message.type,
        onpointerenter: () => this.light(message.seq),
        onpointerleave: () => this.light(null),
        onfocusin: () => this.light(message.seq),
        onfocusout: () => this.light(null),
      },
      html("b", { class: "cl-route", text: routeOf(message) }),
      html("span", { class: "cl-transport" }, ...buttons),
      this.envelope(message),
    );
  }

  requestRow(requests) {
    const buttons = requests.map(({ number, dst, says }) =>
      button("submit", dst, `Submit ${says} to ${dst}`, () => this.move("submit", number)),
    );
    const text = html("span", { class: "cl-movetext", text: requests[0].says });
    return html("li", { class: "cl-timer" }, text, html("span", { class: "cl-transport" }, ...buttons));
  }

  // One row for the timers that say the same, with a button for each node.
  timerRow(timers) {
    const buttons = timers.map(({ number, dst, says }) => {
      const fire = button("fire", dst, `Fire ${dst}'s timer: ${says}`, () => this.move("fire", number));
      fire.dataset.timer = number;
      return fire;
    });
    const [{ type, says, text }] = timers;
    return html(
      "li",
      { class: "cl-timer", "data-type": type },
      html("span", { class: "cl-movetext", title: text, text: says }),
      html("span", { class: "cl-transport" }, ...buttons),
    );
  }

  // A message's sentence. A click on the name of its class reveals the fields.
  envelope({ says, type, text }) {
    const summary = html(
      "summary",
      { title: "Show the fields" },
      `“${says}” `,
      html("span", { class: "cl-type", text: type }),
    );
    return html("details", { class: "cl-movetext" }, summary, html("code", { text }));
  }

  // Show which arrow belongs to a row of the list.
  light(seq) {
    for (const part of this.view.stage.element.querySelectorAll("[data-seq]"))
      put(part, "data-lit", part.dataset.seq === String(seq));
  }

  // Open the menu of a message's tag.
  openMessage(seq, at) {
    const { stage, why } = this.view;
    const message = this.pending.find((one) => one.seq === seq);
    const items = this.actionsOf(message).map(([action, label]) => [label, () => this.move(action, message.number)]);
    items.push(...why.menuItems({ ask: "event", seq }));
    stage.pointerInput.menu.open(at, `${routeOf(message)}: “${message.says}”`, items, this.list);
  }

  // Open a node's menu, which lists its timers and can crash or restart it.
  openNode(name) {
    const { stage, model } = this.view;
    const items = this.position.timers
      .filter(({ dst }) => dst === name)
      .map(({ number, says }) => [says, () => this.move("fire", number)]);
    const [label, action] = model.nodes.get(name).dead ? ["Restart", "restart"] : ["Kill", "kill"];
    if (this.position.crashes) items.push([label, () => this.move(action, name)]);
    items.push(...this.view.why.menuItems({ ask: "list", node: name }));
    if (items.length)
      stage.pointerInput.menu.open(stage.pointerInput.beside(name), name, items, stage.nodes.elementOf(name));
    else this.view.status.write(`${name} has no timer to fire.`, false);
  }

  // The messages that the player can choose from. They belong to the latest position, so there are none in the past.
  get pending() {
    const { timeline } = this.view;
    return timeline.count < timeline.records.length ? [] : this.position.messages.filter(({ src }) => src !== null);
  }

  // Called before each frame is drawn.
  update() {
    const { timeline, model } = this.view;
    if (timeline.count < timeline.records.length) return;
    model.flying.clear(); // the tags replace the dots on the canvas
    model.falling = [];
  }
}
