// Keeps a notebook's widgets alive across a reload on a busy computer. It has the interface that JupyterLab's bundler
// would give it, so it needs no build step.
{
  // JupyterLab waits four seconds for the state of the widgets, and then falls back to a method that can lose them.
  // That timeout is a constant in ipywidgets, without a setting, so we lengthen the timer itself.
  const USUAL_MS = 4000;
  const LONGER_MS = 120_000;
  const set = window.setTimeout.bind(window);
  const isRestoring = (call, ms) => ms === USUAL_MS && String(call).includes("Control comm did not respond");
  window.setTimeout = (call, ms, ...rest) => set(call, isRestoring(call, ms) ? LONGER_MS : ms, ...rest);

  // An output polls for its widget for two seconds, and doesn't look again after its last sleep. If the widgets arrive
  // during that sleep, which is long on a busy page, the output says "model not found" for good.
  const lookOnceMore = ({ prototype }) => {
    const { get_model } = prototype;
    prototype.get_model = function (id) {
      return get_model.call(this, id).catch((error) => {
        if (!this.has_model(id)) throw error;
        return get_model.call(this, id);
      });
    };
  };

  let shared;
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["clusterlab-restore"] = {
    init: (scope) => {
      shared = scope;
    },
    async get() {
      const [widgets] = Object.values(shared["@jupyter-widgets/jupyterlab-manager"]);
      lookOnceMore((await widgets.get())().LabWidgetManager);
      return () => []; // no plugins
    },
  };
}
