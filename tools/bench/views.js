// Functions that the benchmarks call in the page. Times are those of the wall clock (ms).
window.bench = (() => {
  const wall = () => performance.timeOrigin + performance.now();
  const views = () =>
    [...document.querySelectorAll(".clusterlab-view")].map((root) => root.parentElement.clusterView).filter(Boolean);
  const latest = () => views().at(-1);
  const drawn = (view) => Boolean(view?.model && view.cursor);
  // Calls `then` with the time after the frame was painted: a message arrives when the main thread is free again.
  const painted = (then) => {
    const channel = new MessageChannel();
    channel.port1.onmessage = () => then(wall());
    channel.port2.postMessage(0);
  };
  // Calls each(frame number) before every frame, for so many seconds; returns the times of the paints.
  const frames = (seconds, each) =>
    new Promise((done) => {
      const times = [];
      const from = performance.now();
      const tick = () => {
        if (performance.now() - from > seconds * 1000) return done(times);
        const value = each(times.length);
        painted((at) => times.push([at, value]));
        requestAnimationFrame(tick);
      };
      requestAnimationFrame(tick);
    });
  return {
    ready: () => drawn(latest()),
    // Returns the time at which each frame was painted, and the newest record in it.
    watch: (seconds) => frames(seconds, () => latest().cursor.seq),
    flying: () => latest().model.flying?.size ?? 0,
    // Resolves with the time at which a view beyond the present ones has drawn its first frame.
    opening: () => {
      const before = new Set(views());
      window.bench.opened = new Promise((done) => {
        const look = () => {
          const view = views().find((each) => !before.has(each));
          if (drawn(view)) painted(done);
          else requestAnimationFrame(look);
        };
        look();
      });
    },
    // Shows another moment of the run in each frame, back and forth; returns the same.
    scrub: (seconds) => {
      const view = latest();
      return frames(seconds, (i) => {
        const share = Math.abs(((i * 0.013) % 2) - 1);
        view.seek(share);
        return view.cursor.seq;
      });
    },
    // Returns the time if the kernel has prepared the whole recording, and otherwise false.
    prepared: () => (latest().loader?.prepared ?? true) && wall(),
    // Opens the state table and jumps to each of these fractions of the run. Returns how long each jump took, in ms.
    jumps: async (shares) => {
      const view = latest();
      const table = view.panels[0];
      const took = [];
      const isShown = () => table.values.has(view.cursor.seq) && !table.body.hidden && !table.later;
      view.seek(0);
      view.folds.set("state", true);
      for (const share of [0, ...shares]) {
        const from = wall();
        view.seek(share);
        do await new Promise(requestAnimationFrame);
        while (!isShown());
        took.push((await new Promise(painted)) - from);
        await new Promise((done) => setTimeout(done, 1000));
      }
      view.folds.set("state", false);
      return took.slice(1);
    },
    // Begins to record the times of clicks.
    clicks: () => {
      window.bench.clicked = [];
      document.addEventListener("click", () => window.bench.clicked.push(wall()), { capture: true });
    },
  };
})();
