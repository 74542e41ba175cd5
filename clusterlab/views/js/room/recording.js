// Shows the frames of a saved page on a projector's screen, in place of a room (see recording.py).

export class Recording {
  constructor() {
    Object.assign(this, JSON.parse(document.getElementById("clusterlab-data").textContent));
  }

  show(screen, frame) {
    const { state, run, position } = frame;
    const isSameRun = run === this.frame?.run;
    this.frame = frame;
    screen.receive(isSameRun ? { type: "position", position } : { type: "again" });
    screen.receive({ ...state, slide: { ...state.slide, body: this.bodies[state.slide.body] } });
    const { close: isOpen, view, element } = screen.cluster;
    if (!isOpen || view) return; // only a view that has just opened needs its run
    screen.receive({ ...structuredClone(this.runs[run]), to: element.clusterView.id });
    if (position) screen.receive({ type: "position", position });
  }
}
