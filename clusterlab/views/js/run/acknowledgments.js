// Tells the kernel whether its batches arrive on time. flow_control.py is the other half, and explains the protocol.

const LATE_MS = 200; // a batch is late if it took this much longer than the fastest one
const REPEAT_MS = 10000; // how long the view waits for a probe, before it reports a late batch again
const REPORTS_MAX = 3; // if no batch is on time between this many reports, the two clocks have drifted apart

export class Acknowledgments {
  constructor(send) {
    this.send = send;
    this.fastestMs = Infinity; // the shortest transit time, plus the unknown offset between the two clocks
    this.reportedAt = -Infinity;
    this.reports = 0;
    this.latest = null;
  }

  // Called after a batch has been added to the view. If the kernel was `waiting`, it already knew about the delay.
  received({ batch, sent_ms, waiting }) {
    if (batch === undefined) return; // a shared room doesn't slow down for one guest
    const at = performance.now();
    this.latest = { batch, at };
    this.fastestMs = Math.min(this.fastestMs, at - sent_ms);
    if (at - sent_ms - this.fastestMs <= LATE_MS) this.reports = 0;
    else if (!waiting && at - this.reportedAt > REPEAT_MS) {
      this.reportedAt = at;
      this.reports++;
      this.send({ do: "ack", batch, gap_ms: null });
    }
  }

  probed() {
    if (!this.latest) return;
    if (this.reports >= REPORTS_MAX) this.fastestMs = Infinity;
    this.reportedAt = -Infinity;
    this.send({ do: "ack", batch: this.latest.batch, gap_ms: performance.now() - this.latest.at });
  }
}
