// Connects the design editor to the practice page. The editor is large, so only the pages that need it load it.

import { html } from "../dom.js";

const UNAVAILABLE = "The editor could not be loaded. Check your connection, and reload the page.";

// An earlier release stored its frames with the code in a textarea.
function boardFrom(textarea) {
  const { key } = textarea.dataset;
  for (const old of textarea.form.querySelectorAll(".pr-editor, .pr-keys, [data-action=run]")) old.remove();
  return { key, code: textarea.value, challenge: key.split("/").at(-1), is_editable: true };
}

export class Editor {
  constructor(screen) {
    Object.assign(this, { screen, store: screen.site.store, root: html("div", { class: "pr-editor" }) });
    screen.form.after(this.root);
    this.loading = import(screen.site.urlOf("whiteboard.js")).then(
      ({ Whiteboard }) => this.root.isConnected && this.root.append((this.board = new Whiteboard(this)).root),
      () => screen.warn(UNAVAILABLE),
    );
  }

  async show(frame, isOpening) {
    const { form, session } = this.screen;
    const state = frame.board ?? boardFrom(form.querySelector("[name=code]"));
    const designs = this.store.storage.designs();
    for (const button of form.querySelectorAll("[data-load]")) button.hidden = !designs[button.dataset.load];
    const { draft, resumesDesign } = session.state;
    const saved = frame.needs_history && !resumesDesign ? draft?.code?.[0] : designs[state.key];
    const isResuming = resumesDesign && this.code === undefined;
    this.key = state.key;
    this.savedCode = designs[state.key];
    this.code ??= saved ?? state.code;
    await this.loading;
    if (isOpening || isResuming) return this.board?.restore(state, this.code);
    this.board?.show(state);
    this.screen.saveDraft();
  }

  // Whether another tab has saved this design since this one last read or saved it.
  get isOutdated() {
    return this.store.storage.designs()[this.key] !== this.savedCode;
  }

  close() {
    this.board?.close();
    this.root.remove();
  }

  // --- what the editor asks for ---

  async draw(request) {
    const loaded = await this.screen.session.load();
    return loaded.error ? loaded : this.screen.site.python.ask({ type: "draw", ...request });
  }

  // Starting may have to restore the session or to simulate a follow-up, so it shows progress and can be stopped.
  async play(request) {
    const view = () => this.screen.session.view(request);
    return request.play === null ? view() : ((await this.screen.send(view)) ?? { error: "" });
  }

  async run(code) {
    this.changed(code);
    await this.screen.send(() => this.screen.session.step("run", { code: [code] }));
    return {};
  }

  changed(code) {
    this.code = code;
    this.store.saveDesign(this.key, code);
    this.savedCode = this.store.storage.designs()[this.key]; // the browser may have refused it
    this.screen.saveDraft();
  }

  // Handle a click on one of the buttons below the brief. Returns whether nothing more should happen.
  press({ dataset, textContent }) {
    const isLeaving = /go on/i.test(textContent) && this.board?.isUnchanged === false;
    if (isLeaving) return !confirm("You haven't run your latest changes. Go on without them?");
    const { storage } = this.store;
    if (dataset.download) {
      const code = this.code.trimEnd();
      storage.download(dataset.download, `${code}\n${code.includes(dataset.lastLine) ? "" : `${dataset.lastLine}\n`}`);
    } else if (dataset.reset || dataset.load) {
      const code = dataset.reset ?? storage.designs()[dataset.load];
      if (code !== this.code && confirm("Replace the design in the editor?")) this.board?.code.replace(code);
    } else return false;
    return true;
  }
}
