// One interview, series of problems or challenge, as clusterlab/interviews/page_host.py describes it. The session is
// saved after every change, together with its frame, so a reload shows that frame again without running any Python.

import { hasWork } from "./store.js";

const STOPPED = "You stopped the run. Nothing was lost.";

// What tells two states of a session apart. The time doesn't, because it passes in an idle tab too.
const versionOf = (state) => JSON.stringify([state?.seed, state?.steps, state?.draft]);

export class Session {
  // `page` has the `route`, and the settings of its kind of page.
  constructor(site, page) {
    Object.assign(this, { site, page, state: null, request: null, isLoaded: false, savedVersion: null });
  }

  get frame() {
    return this.state?.frame;
  }

  // Whether another tab has stored work since this one last read or saved the session.
  get isOutdated() {
    const stored = this.site.store.read(this.page.route);
    return this.savedVersion !== null && hasWork(stored) && versionOf(stored) !== this.savedVersion;
  }

  // Continue the stored session, or else begin a new one. Returns a response, which may be an error.
  async open(isNew) {
    const { store } = this.site;
    const { route, expiresS, isReturn } = this.page;
    const progress = await store.progress();
    // A visitor who returns finds even a first question or a summary again.
    const stored = isReturn ? store.read(route) : store.sessionAt(route, expiresS);
    const continues = stored?.frame && (!isNew || this.isOutdated);
    this.savedVersion = versionOf(store.read(route));
    if (continues) {
      this.state = stored;
      // Records are only appended, except by a restore or an import, which first stores the `progress`.
      this.progress = stored.progress ?? progress.map((text, at) => text.slice(0, stored.lengths[at]));
      return {};
    }
    const opening = await this.precomputed(progress, store.read(route)?.frame?.id);
    const seed = opening?.seed ?? crypto.getRandomValues(new Uint32Array(2)).join("");
    const lengths = progress.map((text) => text.length);
    this.progress = progress;
    this.state = { seed, lengths, steps: [], frame: opening?.frame, spentS: 0, draft: null };
    if (opening) return {};
    const response = await this.ask({ type: "open" });
    this.state.frame = response.frame;
    return response;
  }

  // Return a first frame that fits the visitor's progress, and preferably not the one that they saw last.
  async precomputed(progress, lastId) {
    const { kind, name, query } = this.page;
    try {
      const { unless, frames } = await (await fetch(this.site.urlOf(`openings/${kind}_${name}.json`))).json();
      const records = this.site.store.storage.recordsIn(progress.join("\n")).map(({ did, name }) => `${did} ${name}`);
      if (records.some((record) => unless.some((prefix) => record.startsWith(prefix)))) return null;
      const others = frames[query].filter(({ frame }) => frame.id !== lastId);
      const choices = others.length ? others : frames[query];
      return choices[Math.floor(Math.random() * choices.length)];
    } catch {
      return null; // Python can compute the same frame
    }
  }

  save() {
    if (!this.frame?.needs_history || this.isOutdated) return;
    const { store } = this.site;
    const { route } = this.page;
    // An idle tab doesn't even replace a session that another tab has only just begun.
    if (versionOf(this.state) === this.savedVersion && versionOf(store.read(route)) !== this.savedVersion) return;
    store.write(route, { ...this.state, savedAt: Date.now() });
    this.savedVersion = versionOf(store.read(route)); // the browser may have refused it
  }

  async load() {
    const { python } = this.site;
    python.start();
    const response = this.page.archive ? await python.load(this.page.archive) : {};
    this.isLoaded = !response.error;
    return response;
  }

  // Whether a request would be answered without waiting for a download.
  get isReady() {
    return this.site.python.isReady && this.isLoaded;
  }

  // Send a request about this session. `stop` ends the wait with an error.
  ask(request, steps = this.state.steps) {
    const session = { route: this.page.route, seed: this.state.seed, progress: this.progress, steps };
    return new Promise((resolve) => {
      const pending = (this.request = { resolve });
      this.load().then(async (loaded) => {
        if (pending.isStopped) return;
        pending.isSent = true;
        resolve(loaded.error ? loaded : await this.site.python.ask({ ...request, session }));
        if (this.request === pending) this.request = null;
      });
    });
  }

  // Only ending the worker can stop code that is running. The next request restores the session in a new one.
  stop() {
    if (!this.request) return;
    this.request.isStopped = true;
    this.request.resolve({ error: STOPPED });
    if (this.request.isSent) {
      this.site.python.stop(STOPPED);
      this.isLoaded = false;
      this.load();
    }
    this.request = null;
  }

  async step(action, values) {
    const { state } = this;
    const step = { frame: state.frame.id, action, values, seconds: Math.round(10 * state.spentS) / 10 };
    const earlier = state.frame.needs_history ? state.steps : [];
    const response = await this.ask({ type: "step", step }, earlier);
    if (response.frame) {
      this.site.store.addRecords(response.records);
      this.advance(response, [...earlier, step]);
    }
    return response;
  }

  // A view leaves the frame as it is, unless the session couldn't be restored.
  async view(request) {
    const response = await this.ask({ type: "view", ...request });
    if (response.frame) this.advance(response, this.state.steps);
    return response;
  }

  advance({ frame, kept }, steps) {
    // If steps have to be dropped, the editor will open with the saved design instead of the sketch.
    if (kept !== undefined && (this.state.draft?.code || steps.some(({ values }) => values.code))) {
      this.state.resumesDesign = true;
    }
    Object.assign(this.state, { frame, steps: steps.slice(0, kept), spentS: 0, draft: null });
    this.save();
  }
}
