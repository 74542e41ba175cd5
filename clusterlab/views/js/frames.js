// Calls `draw(at)` in every frame while a view is in sight, and only now and then while it is scrolled away or hidden.

const UNSEEN_FRAME_MS = 1000; // the time between the frames that nobody sees, which keep the text current

export class Frames {
  // `isNeeded()` may ask for every frame although no element is in sight. `changed()` is called when `inSight` changes.
  constructor(draw, isNeeded, changed) {
    Object.assign(this, { draw, isNeeded, changed, inSight: true, seen: new Map() });
    this.observer = new IntersectionObserver((entries) => {
      for (const { target, isIntersecting } of entries) this.seen.set(target, isIntersecting);
      this.check();
    });
    this.onVisibility = () => this.check();
    document.addEventListener("visibilitychange", this.onVisibility);
    this.request();
  }

  observe(element) {
    this.observer.observe(element);
  }

  close() {
    this.observer.disconnect();
    document.removeEventListener("visibilitychange", this.onVisibility);
    this.cancel();
  }

  check() {
    const { seen } = this;
    const inSight = !document.hidden && (!seen.size || [...seen.values()].includes(true) || this.isNeeded());
    if (inSight === this.inSight) return;
    this.inSight = inSight;
    this.request();
    this.changed();
  }

  request() {
    this.cancel();
    const next = () => {
      this.frame = requestAnimationFrame((at) => {
        this.request();
        this.check();
        this.draw(at);
      });
    };
    if (this.inSight) next();
    else this.timer = setTimeout(next, UNSEEN_FRAME_MS);
  }

  cancel() {
    cancelAnimationFrame(this.frame);
    clearTimeout(this.timer);
  }
}
