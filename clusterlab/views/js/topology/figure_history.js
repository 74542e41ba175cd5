// What each node holds at any point of a run, as computed by replay/drawings.py.

const CHANGES_KEPT = 20000; // per node; a running cluster drops older changes

class FigureHistory {
  constructor(drawings) {
    this.peers = drawings?.peers ?? []; // the servers that are drawn in rows
    this.reached = 0; // the figures are known for the events before this one
    this.changes = new Map(); // name -> [seq, figures], in order
    this.arrows = new Map(); // "src dst" -> [src, dst], for every arrow that was ever declared
    this.onlyArrows = true;
    if (drawings) this.add(drawings);
  }

  add({ reached, changes }) {
    this.reached = reached;
    for (const [seq, name, figures] of changes) {
      if (!this.changes.has(name)) this.changes.set(name, []);
      const own = this.changes.get(name);
      if (own.length && own[own.length - 1][0] >= seq) continue;
      own.push([seq, figures]);
      if (own.length > CHANGES_KEPT) own.splice(0, CHANGES_KEPT / 2);
      this.onlyArrows &&= figures.every(({ kind }) => kind === "arrow");
      for (const { kind, to } of figures) if (kind === "arrow") this.arrows.set(`${name}\u0000${to}`, [name, to]);
    }
  }

  // The figures of a node after event `seq`. There are none where they are not known, since stale ones would mislead.
  at(name, seq) {
    const own = this.changes.get(name);
    if (!own || seq >= this.reached) return NO_FIGURES;
    let [low, high] = [0, own.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (own[middle][0] <= seq) low = middle + 1;
      else high = middle;
    }
    return low ? own[low - 1][1] : NO_FIGURES;
  }
}

const figureHistories = new WeakMap();

// The holdings of a run, given the message that began it.
export function figureHistoryOf(past) {
  if (!figureHistories.has(past)) figureHistories.set(past, new FigureHistory(past.drawings));
  return figureHistories.get(past);
}

const NO_FIGURES = Object.freeze([]);
