// The values of all fields at any point of a run, computed from initial values and later changes. They are fetched from
// the kernel on demand, one window at a time, or read from a saved page.

const EVENTS_PER_REQUEST = 4000; // how many events a request covers if it continues a running cluster's window
const EVENTS_AROUND = 400; // how many events before and after the cursor any other request covers
const EVENTS_FROM_START = 2000; // up to here, a window begins at the start, so that it has every earlier value
const RETRY_MS = 250;
const CHANGES_MAX = 20000; // beyond this, a new window is started instead of extending the current one

export class FieldValues {
  constructor(view, heard) {
    this.view = view;
    this.heard = heard;
    this.kinds = {};
    this.forget();
    this.onMessage = (content) => this.receive(content);
    this.kernel = !view.past.values;
    if (this.kernel) view.channel.on("msg:custom", this.onMessage);
    else this.take(view.past.values);
  }

  close() {
    clearTimeout(this.asking);
    this.view.channel.off("msg:custom", this.onMessage);
  }

  forget() {
    Object.assign(this, { from: 0, until: 0, base: [], changes: [], progress: 0, asked: null });
    this.restart();
  }

  restart() {
    this.count = 0;
    this.nodes = new Map(); // name -> { fields: name -> { text, whole, log, seq, was, before }, marks, state, seq }
    for (const change of this.base) this.apply(change);
    // These changes may be old, so don't mark any of their log entries as new.
    for (const { fields } of this.nodes.values()) for (const value of fields.values()) value.before = value.log;
  }

  has(seq) {
    return seq >= this.from - 1 && seq < this.until;
  }

  // Request the values at `seq` if they are missing. Only one request is in flight at a time.
  want(seq) {
    if (this.has(seq) || !this.kernel || this.asked) return;
    const ahead = this.view.live ? EVENTS_PER_REQUEST : EVENTS_AROUND;
    const onwards =
      seq >= this.until && seq < this.until + ahead && this.until > 0 && this.changes.length < CHANGES_MAX;
    const from = onwards ? this.until : seq < EVENTS_FROM_START ? 0 : seq - EVENTS_AROUND;
    this.asked = { from, onwards };
    this.view.channel.send({ do: "values", view: this.view.id, from, until: seq + 1 + ahead, onwards });
  }

  receive(content) {
    if (content.type !== "values" || content.to !== this.view.id || !this.asked) return;
    const { from, onwards } = this.asked;
    if (content.from !== from) return;
    this.progress = content.of ? content.reached / content.of : 1;
    const ready = content.reached >= from;
    if (ready) this.take(content, onwards);
    // Poll a growing run after a short delay. Otherwise, the next request may follow immediately.
    this.asking = setTimeout(
      () => {
        this.asked = null;
        this.heard();
      },
      ready && this.view.past.live ? RETRY_MS : 0,
    );
    if (ready) this.heard();
  }

  take(content, onwards = false) {
    this.kinds = content.kinds;
    if (onwards) this.changes.push(...content.changes);
    else Object.assign(this, { from: content.from, base: content.base, changes: content.changes });
    this.until = content.until;
    if (!onwards) this.restart();
  }

  // Return the nodes' fields just after event `seq`. The next call mutates the same object.
  at(seq) {
    if (this.count > 0 && this.changes[this.count - 1][0] > seq) this.restart();
    while (this.count < this.changes.length && this.changes[this.count][0] <= seq)
      this.apply(this.changes[this.count++]);
    return this.nodes;
  }

  // Like `at(seq)`, but returns a copy that later calls don't change.
  copyAt(seq) {
    return new Map([...this.at(seq)].map(([name, node]) => [name, { ...node, fields: new Map(node.fields) }]));
  }

  apply([seq, name, fields, marks, state]) {
    let node = this.nodes.get(name);
    if (!node) this.nodes.set(name, (node = { fields: new Map(), marks: {}, state, seq }));
    for (const [field, encoded] of Object.entries(fields)) {
      const old = node.fields.get(field);
      if (encoded === null) node.fields.delete(field);
      else
        node.fields.set(field, { ...decodeValue(encoded, old?.log), seq, was: old?.whole ?? null, before: old?.log });
    }
    if (marks) node.marks = marks;
    Object.assign(node, { state, seq });
  }
}

function decodeValue(encoded, old) {
  if (typeof encoded === "string") return { text: encoded, whole: encoded, log: null };
  if (Array.isArray(encoded)) return { text: encoded[0], whole: encoded[1], log: null };
  const hidden = encoded.hidden ?? (encoded.keep ? (old?.hidden ?? 0) : 0);
  const kept = encoded.keep && old ? old.cells.slice(0, Math.max(0, encoded.keep - hidden)) : [];
  const log = {
    start: encoded.start,
    hidden: Math.min(hidden, encoded.keep || hidden),
    cells: [...kept, ...encoded.cells],
  };
  const text = `${log.hidden + log.cells.length} entries`;
  return { text, whole: text, log };
}

// Return the log entry at a 1-based index, or undefined if it doesn't exist or wasn't sent.
export const entryAt = (log, index) => log?.cells[index - 1 - log.start - log.hidden];
