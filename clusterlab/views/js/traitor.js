// Be the traitor: the controls with which a learner sends a faulty node's messages, edited or not.
// The kernel describes each message as a list of fields, so this file knows nothing about protocols. An edit goes back
// as one string per field.

import { button, consumeEvent, html, put } from "./dom.js";
import { colorOf, GameControls, moveGroup } from "./game_controls.js";

const SLOWEST = 0.05; // the playback speed for the consequences of a move
const REPLAY_MAX_MS = 3000; // longer consequences play faster

export class TraitorPanel extends GameControls {
  constructor(view) {
    super(view, "You are the traitor.");
    this.edited = null; // the message that is open in the editor
    this.wait = button("wait", "Wait", "Wait, so that timeouts can fire", () => this.move("wait"));
    this.undo.before(this.wait);
    this.list.classList.add("cl-traitor");
    this.list.addEventListener("keydown", (event) => {
      if (event.key !== "Escape" || !this.edited) return;
      consumeEvent(event);
      this.closeEditor();
    });
  }

  // Show a new position. The editor stays open, so that the next receiver can be told something else.
  show(position) {
    const isNextMove = position.moves === this.position?.moves + 1;
    const you = position.traitors.join(" and ");
    this.showGoal(position, `You are ${you}, and you decide what to send. Edit a message to turn it into a lie.`);
    // After an undo, the number of the edited message may refer to a different message.
    if (!isNextMove || position.reached) this.edited = null;
    if (!this.edited) this.keepingFocus(() => this.showLists());
    if (isNextMove && !this.view.motion.matches) this.replayFrom = position.since_ms;
  }

  showLists() {
    const { drafts, others } = this.position;
    this.list.replaceChildren(
      ...moveGroup(
        "What an honest node would send",
        drafts.map((message) => this.row(message)),
      ),
      ...moveGroup(
        "Other messages that you can imitate",
        others.map((message) => this.row(message)),
      ),
    );
  }

  row(message) {
    const { number, src, text, to, origin } = message;
    const sends = to.map(({ dst, sent }) =>
      button("send", `${sent ? "✓ " : ""}${dst}`, `Send message ${number} from ${src} to ${dst}`, () =>
        this.move("send", number, { src, dst }),
      ),
    );
    const edit = button("edit", "Edit", `Edit message ${number}`, () => this.openEditor(message));
    const from = this.position.traitors.length > 1 ? ` from ${src}` : "";
    return html(
      "li",
      { "data-message": number, style: colorOf(message) },
      html("span", { class: "cl-movetext", text }),
      html("span", { class: "cl-transport" }, edit, to.length ? `Send${from} to` : origin, ...sends),
    );
  }

  openEditor(message) {
    const { traitors, receivers } = this.position;
    this.edited = message;
    const senderField = { label: "sender", path: "sender", value: message.src, choices: traitors };
    const rows = [...(traitors.length > 1 ? [senderField] : []), ...message.fields].map((field, place) =>
      fieldRow(field, `${this.view.id}-field-${place}`),
    );
    const send = (dst) => {
      const values = rows.map(({ input }) => input.value);
      const src = traitors.length > 1 ? values.shift() : message.src;
      this.move("send", message.number, { src, dst, values });
    };
    const back = button("close-editor", "Back", "Back to all messages (Escape)", () => this.closeEditor());
    const sends = receivers.map((dst) => button("send", dst, `Send the edited message to ${dst}`, () => send(dst)));
    this.list.replaceChildren(
      html("div", { class: "cl-movestitle" }, `Edit ${message.type}`, back),
      html("div", { class: "cl-fields" }, ...rows.flatMap(({ cells }) => cells)),
      html("div", { class: "cl-transport" }, "Send to", ...sends),
    );
    this.list.scrollTop = 0;
    (rows[0]?.input ?? back).focus({ preventScroll: true });
  }

  closeEditor() {
    const { number } = this.edited;
    this.edited = null;
    this.showLists();
    (this.list.querySelector(`[data-message="${number}"] button`) ?? this.list).focus({ preventScroll: true });
  }

  openNode(name) {
    const isYours = this.position.traitors.includes(name);
    this.view.status.write(
      isYours ? `You control ${name}. Choose a message in the list.` : `${name} is honest, so you can't control it.`,
      false,
    );
  }

  // Called before each frame is drawn. After a move, play its consequences.
  update() {
    if (this.replayFrom === undefined) return;
    const { clock } = this.view;
    this.view.goToTime(this.replayFrom);
    clock.replay = Math.max(SLOWEST, (clock.to - this.replayFrom) / REPLAY_MAX_MS);
    clock.playing = true;
    this.replayFrom = undefined;
  }
}

// A field's label and input. Values that the traitor has seen in similar fields are offered as buttons.
function fieldRow({ label, path, value, choices, suggestions = [], is_number }, id) {
  const input = choices
    ? html("select", { id }, ...choices.map((choice) => html("option", { value: choice, text: choice })))
    : html("input", { id, type: is_number ? "number" : "text", autocomplete: "off", spellcheck: "false" });
  const set = (text) => {
    if (input.value !== text) input.value = text;
    put(input, "data-changed", text !== value);
  };
  set(value);
  input.addEventListener("input", () => set(input.value));
  const offers = suggestions.map((text) => button("suggest", text, `Set ${label} to ${text}`, () => set(text)));
  return { input, cells: [html("label", { for: id, title: path, text: label }), html("span", {}, input, ...offers)] };
}
