// The learner's methods at work: how many decisions each has made so far, and the latest one (see own_decisions.py).

import { html, pushButton, put, putText } from "../dom.js";

const READING_MS = 1500; // while the run plays, a sentence stays this long
const LIT_MS = 600;

export class OwnCodeRow {
  constructor(view) {
    this.view = view;
    this.methods = new Map(); // name -> {tile, decisions, count, litAt}, where a decision is {seq, text}
    this.tiles = html("div", { class: "cl-owntiles" });
    this.latest = html("p", {});
    this.element = html(
      "section",
      { class: "cl-own", "aria-label": "your code", hidden: true },
      this.tiles,
      this.latest,
    );
    this.writtenAt = -Infinity;
  }

  add(own, isHistory = false) {
    if (isHistory) {
      this.methods = new Map((own?.methods ?? []).map((name) => [name, this.method(name)]));
      this.tiles.replaceChildren(...[...this.methods.values()].map(({ tile }) => tile));
      this.element.hidden = !this.methods.size;
    }
    for (const [seq, name, text] of own?.found ?? []) this.methods.get(name)?.decisions.push({ seq, text });
  }

  method(name) {
    const method = { name, decisions: [], count: 0, shown: 0, litAt: -Infinity };
    const onclick = () => {
      const seq = method.decisions[method.count - 1]?.seq;
      if (seq === undefined) this.view.status.write(`Your ${name} hasn't had to decide anything yet.`, false);
      else this.view.why.ask({ ask: "method", name, seq }, { travels: true });
    };
    method.tile = pushButton({ class: "cl-owntile", title: `Show the latest decision of your ${name}`, onclick });
    return method;
  }

  update() {
    const [{ cursor, clock }, at] = [this.view, performance.now()];
    const methods = [...this.methods.values()];
    const isAdvancing = clock.moving && cursor.seq >= this.seq;
    this.seq = cursor.seq;
    for (const method of methods) {
      const count = method.decisions.findLastIndex(({ seq }) => seq <= cursor.seq) + 1;
      if (count > method.count && clock.moving) method.litAt = at;
      method.count = count;
      putText(method.tile, `${method.name} ${count.toLocaleString("en-US")}`);
      put(method.tile, "data-lit", at - method.litAt < LIT_MS);
    }
    if (!methods.length || (isAdvancing && at - this.writtenAt < READING_MS)) return;
    // Of the methods that have decided something since the last sentence, the rarest has the most to tell.
    const lastOf = ({ decisions, count }) =>
      decisions[count - 1] ?? { seq: -1, text: "Your code hasn't decided anything yet." };
    const [speaker] = isAdvancing
      ? methods.filter(({ count, shown }) => count > shown).sort((a, b) => a.count - b.count)
      : methods.toSorted((a, b) => lastOf(b).seq - lastOf(a).seq);
    for (const method of methods) method.shown = method.count;
    if (!speaker) return;
    putText(this.latest, lastOf(speaker).text);
    this.writtenAt = at;
  }
}
