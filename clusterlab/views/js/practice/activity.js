// Draws the frames of a session, and sends its buttons to Python. Python has escaped all text in a frame.

import { html, put, putText } from "../dom.js";
import { stepFrom } from "../scorecard_examples.js";
import { Editor } from "./editor.js";
import { Session } from "./session.js";
import { showAnimation, showReplay } from "./viewers.js";

const TICK_MS = 200;
const WAIT_MS = 300; // a response that takes longer than this gets a waiting message
const END = "End now, and see your summary? You can't continue afterward.";
const REGIONS = ["head", "text", "form", "result"];

const formatTime = (seconds) => `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;

export class ActivityScreen {
  constructor(site, page) {
    Object.assign(this, { site, page, session: new Session(site, page), drawn: {}, busySince: null, editor: null });
    this.regions = Object.fromEntries(REGIONS.map((name) => [name, html("div", { class: `pr-${name}` })]));
    const { head, text, form, result } = this.regions;
    result.tabIndex = -1;
    this.alert = html("p", { class: "pr-alert", role: "alert" });
    this.spoken = html("p", { class: "pl-spoken", role: "status" });
    this.waitText = html("span", { role: "status" });
    this.stop = html("button", {
      type: "button",
      class: "pl-button",
      text: "Stop",
      onclick: () => this.session.stop(),
    });
    this.wait = html("div", { class: "pr-wait", hidden: true }, this.waitText, this.stop);
    const body = html("div", { class: "pr-body" }, text, html("div", { class: "pr-reply" }, form, this.alert), result);
    this.form = html("form", { novalidate: true }, head, body);
    this.element = html("main", { class: "pr-activity" }, this.form, this.wait, this.spoken);
    this.form.addEventListener("submit", (event) => event.preventDefault()); // Enter has clicked the primary button
    this.form.addEventListener("click", (event) => this.onClick(event));
    this.form.addEventListener("input", () => this.saveDraft());
    this.form.addEventListener("keydown", (event) => {
      if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      if (this.session.frame?.board?.is_editable) this.editor.board?.run();
      else this.form.querySelector("[type=submit]")?.click();
    });
  }

  open() {
    this.tickedAt = performance.now();
    this.timer = setInterval(() => this.tick(), TICK_MS);
    this.begin(false);
  }

  close() {
    this.isClosed = true;
    clearInterval(this.timer);
    if (this.page.archive) this.session.stop(); // a long run would keep the next page waiting
    this.editor?.close();
    this.save();
  }

  // The news of another tab's design can arrive before that of its session.
  save() {
    if (!this.isOutdated) this.session.save();
  }

  // Whether another tab has newer work. A summary can't change, so it may stay on the screen.
  get isOutdated() {
    return !this.session.frame?.is_over && (this.session.isOutdated || Boolean(this.editor?.isOutdated));
  }

  async begin(isNew) {
    const response = await this.whileBusy(() => this.session.open(isNew));
    if (!response) return;
    if (response.error) return this.showFailure(response.error);
    this.session.load();
    this.draw(true);
    this.restoreDraft();
    this.save();
  }

  showFailure(error) {
    const again = html("button", { type: "button", class: "pl-button", "data-action": "again", text: "Try again" });
    const back = html("a", { class: "pl-button", href: "#/", text: "Go to the overview" });
    for (const region of Object.values(this.regions)) region.replaceChildren();
    this.regions.head.append(html("h1", { text: "This page could not be opened." }));
    this.regions.text.append(html("p", { text: error }), html("div", { class: "pl-actions" }, again, back));
    this.drawn = {};
  }

  // Return the response, or null if another request is in flight or the visitor has left.
  async whileBusy(request) {
    if (this.busySince !== null) return null;
    this.tick();
    this.busySince = performance.now();
    this.element.dataset.busy = "";
    putText(this.alert, "");
    this.editor?.board?.setBusy(true);
    const response = await request();
    this.editor?.board?.setBusy(false);
    this.tick();
    this.busySince = null;
    delete this.element.dataset.busy;
    if (document.activeElement === this.stop) this.element.querySelector("[type=submit], [data-do=run]")?.focus();
    this.tick();
    return this.isClosed ? null : response;
  }

  // Send a request for the visitor, and draw its frame or say why there is none.
  async send(request) {
    const response = await this.whileBusy(request);
    if (!response) return null;
    if (response.frame) this.draw();
    this.warn(response.error ?? response.notice);
    return response.error || response.frame ? null : response;
  }

  warn(text) {
    putText(this.alert, text ?? this.site.store.warning);
    if (text) this.alert.scrollIntoView({ block: "nearest" });
  }

  async onClick({ target, detail }) {
    const button = target.closest("button");
    if (!button || this.editor?.press(button)) return;
    const { action, step, example } = button.dataset;
    if (step) return stepFrom(button);
    if (detail > 1) return; // the second half of a double click would answer the next frame
    if (action === "again") return this.begin(true);
    if (action === "end" && !confirm(END)) return;
    if (action) return this.send(() => this.session.step(action, this.values()));
    const evidence = Number(button.closest("[data-evidence]").dataset.evidence);
    const request = example ? { evidence, example: Number(example) } : { evidence };
    const response = await this.send(() => this.session.view(request));
    if (response?.page) showReplay(this.element, response.page);
    else if (response) showAnimation(this.element, (message) => this.session.view({ message }));
  }

  values() {
    const data = new FormData(this.form);
    return Object.fromEntries([...data.keys()].map((name) => [name, data.getAll(name)]));
  }

  saveDraft() {
    this.session.state.draft = this.editor ? { code: [this.editor.code] } : this.values();
    this.save();
    this.warn();
  }

  restoreDraft() {
    const { draft } = this.session.state;
    for (const field of draft ? this.form.querySelectorAll("[name]") : []) {
      const values = draft[field.name] ?? [];
      if (["checkbox", "radio"].includes(field.type)) field.checked = values.includes(field.value);
      else field.value = values[0] ?? field.value;
    }
  }

  // --- drawing ---

  draw(isOpening = false) {
    const { frame } = this.session;
    const titleOf = () => this.regions.head.querySelector("h1")?.textContent;
    const [oldTitle, oldLayout] = [titleOf(), this.element.dataset.layout];
    const changed = new Set(REGIONS.filter((name) => frame[name] !== this.drawn[name]));
    if (changed.has("head")) this.regions.head.innerHTML = frame.head;
    const isNewPage = titleOf() !== oldTitle || frame.layout !== oldLayout;
    for (const name of changed) if (name !== "head") this.regions[name].innerHTML = frame[name];
    if (!changed.has("form")) this.form.reset();
    this.setUpEditor(frame, isOpening);
    this.drawn = frame;
    this.element.dataset.layout = frame.layout;
    this.site.setTitle(frame.title);
    this.tick();
    this.guide(frame, isNewPage, changed);
  }

  // The editor lasts from frame to frame, so that it keeps its selection and its undo history.
  setUpEditor(frame, isOpening) {
    const { form, result } = this.regions;
    if (frame.layout === "bench") {
      if (result.nextSibling !== form.parentNode) form.parentNode.before(result);
      (this.editor ??= new Editor(this)).show(frame, isOpening);
    } else if (this.editor) {
      form.parentNode.after(result);
      this.editor.close();
      this.editor = null;
    }
  }

  // Move the focus and the window to what is new.
  guide(frame, isNewPage, changed) {
    const { head, text, form, result } = this.regions;
    const [title, field] = [head.querySelector("h1"), form.querySelector("[data-focus]")];
    // An open brief or hint would push the result out of sight.
    if (this.editor && frame.result) for (const section of text.children) section.removeAttribute("open");
    result.parentNode.scrollTop = 0;
    this.spoken.textContent = frame.announcement || (isNewPage && field ? title.textContent : "");
    if (isNewPage) {
      this.element.closest(".pl-game").scrollTop = 0;
      const hasKeyboard = matchMedia("(pointer: fine)").matches; // on a phone, the keyboard would cover the question
      ((hasKeyboard && field) || title).focus({ preventScroll: true });
    } else if (this.editor) {
      if (document.activeElement === document.body) result.focus({ preventScroll: true });
    } else if (frame.result) {
      result.focus({ preventScroll: true });
      result.firstChild.scrollIntoView({ block: "nearest" });
    } else if (changed.has("form") && !field) {
      form.querySelector("input, button")?.focus({ preventScroll: true });
      form.firstChild?.scrollIntoView({ block: "nearest" });
    } else {
      field?.focus({ preventScroll: true });
      form.scrollIntoView({ block: "nearest" });
    }
  }

  // Count the visitor's time, which doesn't include waiting for Python, and say what Python is doing.
  tick() {
    const { session, busySince } = this;
    const now = performance.now();
    if (session.frame && busySince === null) session.state.spentS += (now - this.tickedAt) / 1000;
    this.tickedAt = now;
    const clock = this.regions.head.querySelector("[role=timer]");
    if (clock) {
      const leftS = Math.ceil(clock.dataset.leftS - ("running" in clock.dataset ? session.state.spentS : 0));
      putText(clock, leftS > 0 ? formatTime(leftS) : clock.dataset.late);
      clock.toggleAttribute("data-over", leftS <= 0);
    }
    const { python } = this.site;
    const isWaiting = busySince !== null && now - busySince > WAIT_MS;
    const isLoading = Boolean(python.worker) && !session.isReady;
    this.wait.hidden = !(isWaiting || (isLoading && this.editor));
    this.stop.hidden = !(isWaiting && this.page.archive && session.frame);
    putText(this.waitText, isLoading ? python.loading : python.status || "One moment...");
    put(this.wait, "style", `--share: ${isLoading ? Math.min(100, python.percent) : 0}%`);
    this.element.toggleAttribute("data-ready", session.isReady);
  }
}
