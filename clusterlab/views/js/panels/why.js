// The "Why?" panel. It sends a question about the moment on display, and shows the answer (see replay/explaining/explainer.py).
// `past.why` is true if a kernel can answer. In a saved page, it holds the answers for the chapters and the damage.

import { button, html, msText, pushButton, put } from "../dom.js";
import { reveals } from "../hiding.js";
import { WhySheet } from "./why_sheet.js";

const SLOW_MS = 400; // after this long without an answer, the panel says that it is waiting
const SETTLE_MS = 150; // how long the cursor must rest before the panel asks about the new moment
const WAITING = "Rerunning the code to find out";
const INVITATION = "Click a node, a crown, a message or an entry, or choose a question.";

export class WhyPanel {
  constructor(view) {
    this.view = view;
    this.trail = []; // the answers that led to the one on display, each with the cursor's position
    this.number = 0; // of the latest request
    this.button = button("why", "Why?", "Why? Ask why something happened, or why it didn't (w)", () => this.toggle());
    this.element = html("section", { class: "cl-why", "aria-label": "why", tabindex: "-1" });
    this.sheet = new WhySheet(view, this.element);
    this.setOpen(false);
  }

  get canAsk() {
    return this.view.past.why === true;
  }

  // Whether a click on a node asks about it. In a game, the node's menu offers that.
  get takesClicks() {
    return this.isOpen && this.canAsk && !this.view.game;
  }

  setOpen(isOpen) {
    this.isOpen = isOpen;
    put(this.view.root, "data-asking", isOpen);
    this.showSheet();
  }

  // The sheet also holds the answer to "What can still happen?".
  showSheet() {
    this.element.hidden = !this.isOpen && !this.view.outlook.isOpen;
    put(this.button, "aria-expanded", !this.element.hidden);
    this.sheet.update();
  }

  toggle() {
    if (this.isOpen) this.close();
    else if (this.view.past.why) this.askHere();
  }

  close() {
    if (!this.isOpen) return;
    if (this.element.contains(document.activeElement)) this.button.focus({ preventScroll: true });
    clearTimeout(this.waiting);
    this.number++;
    this.setOpen(false);
    if (this.wasAtPresent) this.view.toEnd();
  }

  // --- asking ---

  menuItems(question) {
    return this.canAsk ? [["Why?", () => this.ask(question)]] : [];
  }

  askEvent(seq) {
    if (this.canAsk) this.ask({ ask: "event", seq });
  }

  askAbout(node) {
    this.ask({ ask: "list", node });
  }

  // Ask about a seat, or anything else that clients were granted. `kind` is the damage that its tile shows.
  askStake(name, kind) {
    if (this.canAsk) this.ask({ ask: "stake", name, kind });
  }

  // Returns whether a click on a crown has asked. Otherwise, it counts as a click on the node.
  askCrown(node) {
    const asks = this.canAsk && (this.isOpen || !(this.view.canAct || this.view.game));
    if (asks) this.ask({ ask: "role", node });
    return asks;
  }

  askMark({ node, log, index, name, isGone }) {
    if (!this.canAsk || node === null) return;
    if (index !== undefined) this.ask({ ask: isGone ? "replaced" : "commit", node, log, index });
    else if (name !== undefined) this.ask({ ask: "value", node, name });
    else if (this.isOpen) this.askAbout(node);
  }

  // Ask what fits the moment: about a chapter's event or a game's last move, and otherwise for a list of questions.
  askHere() {
    const { chapters, game, timeline, anchor } = this.view;
    const chapter = chapters?.chapters[chapters.index];
    const isAtChapter = chapter && timeline.count === chapters.countOf(chapters.index);
    // A saved page can't offer a list of questions, so between chapters it explains the latest damage.
    const marks = this.canAsk ? [] : this.view.damage.current;
    const mark = isAtChapter ? marks.find(({ seq }) => seq === anchor) : marks.at(-1);
    // At the end of a story with damage, the reader wants to know about the damage, not about the last message.
    const isAtEnd = isAtChapter && chapter === chapters.chapters.at(-1) && !chapter.violation;
    if (mark) this.ask({ ask: "event", seq: mark.seq });
    else if (isAtEnd && this.canAsk && this.view.damage.current.length) this.ask({ ask: "list" });
    else if (chapter && (!this.canAsk || isAtChapter))
      this.ask({ ask: "event", seq: chapter.seq, violation: chapter.violation ? chapter.text : undefined });
    else if (anchor !== null) this.ask({ ask: "event", seq: anchor });
    else this.ask({ ask: game?.position.moves && game.deliversMessages ? "latest" : "list" });
  }

  // With `isFollowUp`, the answer joins the trail. With `travels`, the view also moves to the step that it explains.
  ask(question, { isFollowUp = false, travels = false } = {}) {
    const { view } = this;
    if (!this.isOpen) {
      view.outlook.close();
      this.wasAtPresent = view.clock.following || Boolean(view.game);
      this.element.replaceChildren();
      this.setOpen(true);
      this.element.focus({ preventScroll: true });
    }
    view.clock.hold();
    view.stage.flights.clearEffects();
    view.toolbar.choose("kill");
    Object.assign(this, { isFollowUp, travels, moment: this.now(), number: this.number + 1 });
    clearTimeout(this.waiting);
    if (!this.canAsk) {
      const saved = view.past.why.find(({ chapter }) => chapter === question.seq);
      return saved
        ? this.receive({ ...saved, number: this.number })
        : this.say("This page has no answer for this moment.");
    }
    if (view.lost) return this.say("The kernel has stopped, so it can't answer. Run the cell again.");
    this.waiting = setTimeout(() => this.say(`${WAITING} …`), SLOW_MS);
    const asked = { seq: view.cursor.seq, moment: view.cursor.seq, ...question };
    view.channel.send({ do: "why", view: view.id, number: this.number, question: asked });
  }

  now() {
    return `${this.view.past.game?.moves} ${this.view.past.run} ${this.view.cursor.seq}`;
  }

  // Called in each frame. An answer never stays beside another moment than the one that it belongs to.
  update() {
    const { past, clock } = this.view;
    this.button.hidden = !past.why;
    if (!this.element.hidden) this.sheet.update();
    if (!this.isOpen) return put(this.element, "data-stale", false);
    if (clock.following || !past.why) return this.close();
    const [now, at] = [this.now(), performance.now()];
    if (now !== this.seen || clock.moving || this.view.chapters?.travel) [this.seen, this.seenAt] = [now, at];
    else if (now !== this.moment && at - this.seenAt > SETTLE_MS) this.askHere();
    put(this.element, "data-stale", now !== this.moment);
  }

  // --- answers ---

  receive(answer) {
    if (answer.number !== this.number) return;
    clearTimeout(this.waiting);
    if (answer.progress !== undefined) return this.say(`${WAITING}: ${Math.floor(100 * answer.progress)}%`);
    const { view } = this;
    const isReachable = answer.seq !== null && answer.seq >= view.timeline.records[0].seq;
    if (this.travels && isReachable) this.moveTo(answer.seq);
    this.trail = [...(this.isFollowUp ? this.trail : []), { answer, seq: view.cursor.seq }];
    this.show(answer);
  }

  // The evidence for the answer's sentence about an event, if there is one.
  evidenceAt(seq) {
    return this.isOpen ? this.trail?.at(-1)?.answer.evidence?.[seq] : undefined;
  }

  moveTo(seq) {
    if (seq !== this.view.cursor.seq) this.view.goTo(seq);
    this.moment = this.now();
  }

  back() {
    this.trail.pop();
    const { answer, seq } = this.trail.at(-1);
    this.moveTo(seq);
    this.show(answer);
  }

  say(text) {
    this.replace(html("div", { class: "cl-whyhead" }, html("p", { role: "status", text }), this.view.outlook.link()));
  }

  replace(...children) {
    const hadFocus = this.element.contains(document.activeElement);
    this.element.replaceChildren(...children.filter(Boolean));
    this.element.scrollTop = 0;
    if (hadFocus) this.element.focus({ preventScroll: true });
  }

  show({ title, parts, listing, others }) {
    const [lead, ...chain] = parts.filter((part) => !part.function);
    const isCaption = chain.length > 0 && lead.text === this.view.chapters?.caption.textContent; // it is on screen
    const quoted = parts.filter((part) => part.function);
    const code = quoted.map((part) => this.quotation(part));
    if (listing.length) code.push(fold("Every line that ran", false, ...listing.flatMap(functionLines)));
    const showsCode =
      reveals(this.view.past.hidden, "code") ||
      quoted.some((part) => part.function.startsWith("your ") || (this.view.game && part.withheld));
    // In a game, what a move has failed to achieve matters as much as what it did.
    const [first] = others;
    const isPressing = this.view.game && parts.length && ["commit", "leader", "result"].includes(first?.ask.ask);
    if (isPressing) others = others.slice(1);
    const questions = html("ul", { class: "cl-whyothers" }, ...others.map((other) => html("li", {}, this.link(other))));
    this.replace(
      html(
        "div",
        { class: "cl-whyhead" },
        this.trail.length > 1 ? button("why-back", "‹ Back", "Back to the last answer", () => this.back()) : null,
        html("strong", { role: "status", text: title || (parts.length ? "Why?" : INVITATION) }),
        this.view.outlook.link(),
        button("why-close", "×", "Close (Escape)", () => this.close()),
      ),
      lead && !isCaption && html("p", { class: "cl-whylead", text: lead.text }),
      chain.length && html("ol", { class: "cl-whychain" }, ...chain.map((part) => this.sentence(part))),
      isPressing && html("p", {}, this.link(first)),
      code.length && fold("The code that decided", showsCode, ...code),
      others.length && (parts.length ? fold("Other questions", false, questions) : questions),
    );
  }

  link({ text, ask }, attributes = { class: "cl-whylink" }) {
    if (!ask || !this.canAsk) return html("span", { class: attributes.class, text });
    return pushButton({ ...attributes, text, onclick: () => this.ask(ask, { isFollowUp: true, travels: true }) });
  }

  // A sentence of the chain. A click on it shows its moment, and keeps the answer.
  sentence({ text, ask, seq, at_ms }) {
    const time = at_ms === undefined || this.view.game ? null : html("time", { text: msText(at_ms) });
    const moment = { class: "cl-whymoment", title: "Show this moment", onclick: () => this.moveTo(seq) };
    const isReachable = seq >= this.view.timeline.records[0].seq;
    const element = isReachable ? pushButton(moment) : html("span", {});
    element.append(...[time, text].filter(Boolean));
    const more = { class: "cl-whylink", "aria-label": `Why? ${text}` };
    return html("li", {}, element, ask && this.canAsk ? this.link({ text: "Why?", ask }, more) : null);
  }

  quotation({ text, function: name, code, result, values, withheld }) {
    const outcome = result ? html("samp", { text: result }) : null;
    const value = { class: "cl-whyvalue", title: "Go to the step that set this value" };
    return html(
      "div",
      { class: "cl-whyquote", "data-own": String(name.startsWith("your ")) },
      html("p", { class: "cl-whyrule" }, html("b", { text: name }), ` ${text} `, html("i", { text: withheld ?? "" })),
      code ? html("p", {}, html("code", { text: code }), " ", outcome) : null,
      html("p", {}, ...values.map((one) => this.link(one, value)), code ? null : outcome),
    );
  }
}

function fold(text, isOpen, ...children) {
  const details = html("details", {}, html("summary", { text }), ...children);
  details.open = isOpen;
  return details;
}

function functionLines({ name, note, lines }) {
  const rows = lines.map(([code, remark, isDecisive]) =>
    html(
      "div",
      { class: "cl-whyline", "data-decisive": String(isDecisive) },
      code,
      html("i", { text: remark && `  # ${remark}` }),
    ),
  );
  return [html("p", { class: "cl-whyrule" }, html("b", { text: name }), ` ${note}`), ...rows];
}
