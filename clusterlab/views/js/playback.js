// Controls which point of a run the view shows, and moves there by time, by event or by search.

import { lightCone } from "./diagram/causes.js";
import { msText } from "./dom.js";
import { changesOf } from "./panels/detail.js";
import { nextStop, STOPS_AT } from "./panels/transport.js";
import { describeRecord } from "./run/descriptions.js";
import { ends, messageOf } from "./run/search.js";

export class Playback {
  // Show the cluster after the first `count` records. With `aloud`, announce the events along the way.
  show(atMs, count, aloud) {
    const { timeline } = this;
    this.announce = aloud ? (key, text) => this.status.announce(key, text) : null;
    timeline.count = count;
    this.model = this.states.at(count);
    const [lost, arrived] = [this.model.landed(atMs), this.model.arrived.splice(0)];
    if (aloud) {
      for (const m of lost) this.stage.lost(this.model, m);
      for (const m of arrived) this.stage.arrived(m, this.clock.rate);
    } else this.stage.flights.clearEffects();
    this.cursor.move({ atMs, seq: timeline.records[count - 1]?.seq ?? -1, live: this.clock.following }, this);
  }

  // Called when another view of the same run moves the cursor.
  follow(cursor, by) {
    if (by === null || by === this || !this.clock) return;
    if (cursor.live && this.live) {
      if (!this.clock.following) this.clock.follow();
      return;
    }
    if (cursor.live) return;
    this.clock.hold(cursor.atMs);
    this.anchor = null;
    this.show(this.clock.shown, this.timeline.seek(cursor.seq), false);
  }

  // Move the cursor to just after an event and its effects.
  goTo(seq) {
    const { records, due } = this.timeline;
    let count = this.timeline.seek(seq);
    while (
      count &&
      count < records.length &&
      records[count].cause === seq &&
      records[count].node === records[count - 1].node &&
      !ends(records[count])
    )
      count++;
    this.clock.hold(due[count - 1] ?? this.timeline.from);
    this.show(this.clock.shown, count, false);
    this.anchor = seq;
    if (!this.spaceTime.following) this.spaceTime.scrollTo(this.clock.shown);
    const r = this.timeline.find(seq);
    if (r) this.status.write(`${msText(r.at_ms)}: ${this.describe(r)}.`, false);
  }

  goToTime(atMs) {
    this.clock.hold(atMs);
    this.anchor = null;
    this.show(this.clock.shown, this.timeline.countAt(this.clock.shown), false);
  }

  // Move to this fraction of the run. For a running cluster, the end is the present.
  seek(share) {
    if (share >= 1 && this.live) this.toEnd();
    else this.goToTime(share >= 1 ? this.clock.to : this.clock.from + share * (this.clock.to - this.clock.from));
    this.spaceTime.edge = null;
  }

  toEnd() {
    this.spaceTime.edge = null;
    if (this.live) this.clock.follow();
    else this.seek(1);
  }

  play() {
    if (this.clock.moving) this.clock.hold();
    else this.clock.play();
    this.anchor = null;
  }

  step(by) {
    const over = this.transport.over.value;
    const seq = nextStop(this, over, this.anchor ?? this.cursor.seq, by);
    this.clock.hold();
    if (seq === undefined)
      this.status.write(`There is no ${by > 0 ? "later" : "earlier"} ${STOPS_AT[over][0]}.`, false);
    else this.goTo(seq);
  }

  jump(by) {
    const seq = this.search?.from(this.anchor ?? this.cursor.seq, by);
    if (seq === undefined) {
      this.status.write(
        this.search?.problem ||
          (this.search
            ? "No event matches. Try fewer or different search words."
            : "Type something in the search box first."),
        false,
      );
      return;
    }
    this.goTo(seq);
    this.choose(seq);
  }

  // --- the selected event ---

  describe(r) {
    return describeRecord(r, messageOf(this.timeline, r));
  }

  // Select an event to show its causes, its consequences and the state it changed. Passing null or the selected event
  // clears the selection.
  choose(seq) {
    const record = seq === null || seq === this.spaceTime.chosen?.seq ? undefined : this.timeline.find(seq);
    this.spaceTime.chosen = record ? lightCone(this.timeline.records, record) : null;
    this.detail.show(
      this.spaceTime.chosen,
      record ? this.describe(record) : "",
      record ? changesOf(this.timeline, record) : [],
    );
  }
}
