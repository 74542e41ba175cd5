// Fetches the rest of a long recorded run from the kernel, one batch at a time (see views/loading.py).

import { putText } from "./dom.js";
import { chaptersOf } from "./panels/chapters.js";
import { figureHistoryOf } from "./topology/figure_history.js";

const RETRY_MS = 5000; // a request or its answer is lost if the connection drops
const FIRST_FRAME_MS = 100; // the first request waits this long, so that it doesn't delay the first frame
let requests = 0;

export class Loader {
  constructor(view) {
    const { rest, left_out, drawings } = view.past;
    this.view = view;
    this.postponed = null; // a move to an event that hasn't arrived yet: {seq, move}
    this.loaded = !rest; // whether the view has all events and figures
    this.prepared = !rest; // whether the kernel has its checkpoints, too
    this.liveShare = undefined; // while a running cluster's figures lag far behind, the share that is known
    this.onMessage = (content) => this.receive(content);
    if (!rest) return;
    this.position = { start: left_out, end: rest.end, events: rest.events, figures: drawings.reached };
    view.timeline.expectedTo = rest.to_ms;
    view.channel.on("msg:custom", this.onMessage);
    this.first = setTimeout(() => this.ask(), FIRST_FRAME_MS);
  }

  close() {
    clearTimeout(this.first);
    clearInterval(this.retry);
    this.view.channel.off("msg:custom", this.onMessage);
  }

  // Whether the event with this seq has arrived.
  has(seq) {
    return this.loaded || seq < this.position.events || this.position.events >= this.position.end;
  }

  // Wait at the newest event until event `seq` has arrived, and then call `move`. Any other move cancels this.
  postpone(seq, move) {
    this.view.goToTime(this.view.timeline.due.at(-1) ?? 0);
    this.postponed = { seq, move };
  }

  ask(delay_s = 0) {
    const request = { do: "batch", view: this.view.id, number: ++requests, delay_s, ...this.position };
    const send = () => this.view.lost || this.view.channel.send(request);
    this.number = request.number;
    this.askedAt = performance.now();
    clearInterval(this.retry);
    this.retry = setInterval(send, RETRY_MS);
    send();
  }

  receive(batch) {
    const { view, position, postponed } = this;
    if (batch.type !== "batch" || batch.to !== view.id || batch.number !== this.number) return;
    const wasAhead = view.clock.shown >= (view.timeline.due.at(-1) ?? 0);
    Object.assign(position, { events: batch.events, figures: batch.drawings.reached });
    Object.assign(this, { loaded: batch.loaded, prepared: batch.prepared });
    // Ask first, so that the kernel works on the next batch while this one is added.
    if (batch.prepared) this.close();
    else this.ask((performance.now() - this.askedAt) / 1000 - batch.took_s);
    figureHistoryOf(view.past).add(batch.drawings);
    if (batch.captions && view.chapters) view.chapters.chapters = chaptersOf(batch.captions);
    const records = JSON.parse(batch.records);
    view.take(records);
    if (position.events >= position.end) view.timeline.expectedTo = 0;
    view.search?.scan();
    view.announce = null;
    view.states.prepare();
    if (postponed && this.has(postponed.seq)) postponed.move();
    else if (!postponed && wasAhead && records.length)
      view.show(view.clock.shown, view.timeline.countAt(view.clock.shown), false);
  }

  // Write the progress into an element, and say if the moment on display is incomplete.
  describeIn(element) {
    const isCatchingUp = this.liveShare !== undefined && !this.view.lost;
    element.hidden = this.loaded && !isCatchingUp;
    if (isCatchingUp) putText(element, `Loading the nodes' data: ${Math.floor(100 * this.liveShare)}%`);
    if (this.loaded) return;
    const { start, end, events, figures } = this.position;
    const { cursor, timeline, lost } = this.view;
    const hasFigures = figures > 0;
    const share = hasFigures ? (events - start + figures) / (2 * end - start) : (events - start) / (end - start);
    const isAhead = this.postponed || (events < end && cursor.atMs > (timeline.due.at(-1) ?? 0));
    const what = isAhead ? "this moment" : hasFigures && cursor.seq >= figures ? "the nodes' data" : "the run";
    const progress = `Loading ${what}: ${Math.min(99, Math.floor(100 * share))}%`;
    putText(element, lost ? "The kernel stopped before the whole run was loaded. Run the cell again." : progress);
  }
}
