// Replaces Plotly's JupyterLab extension with a stub that loads the real one (5 MB) when the first chart is shown.
// Otherwise JupyterLab would wait for it at every start.
{
  const NAME = "jupyterlab-plotly";
  const MIME = "application/vnd.plotly.v1+json";
  const whole = new URL("whole.js", document.currentScript.src).href;
  let shared;
  let plotly;

  const element = (tag, properties, ...children) => {
    const node = Object.assign(document.createElement(tag), properties);
    node.append(...children);
    return node;
  };

  const load = async () => {
    await new Promise((onload, onerror) => {
      document.head.append(element("script", { src: whole, onload, onerror }));
    });
    const extension = window._JUPYTERLAB[NAME];
    await extension.init(shared);
    return (await extension.get("./mimeExtension"))().default[0].rendererFactory;
  };

  const get = async () => {
    const [widgets] = Object.values(shared["@lumino/widgets"]);
    const { Panel } = (await widgets.get())();
    class Chart extends Panel {
      constructor(options) {
        super();
        this.options = options;
      }
      async renderModel(model) {
        this.note?.remove();
        const note = element("p", { role: "status" }, "Loading the chart (5 MB) … ", element("progress"));
        this.note = this.node.appendChild(note);
        plotly ??= load();
        const factory = await plotly.catch(console.warn);
        if (!factory) {
          plotly = null;
          const retry = element("button", { onclick: () => this.renderModel(model) }, "Try again");
          note.replaceChildren("Could not download Plotly, which draws this chart. Check your connection. ", retry);
          return;
        }
        note.remove();
        if (!this.widgets.length) this.addWidget(factory.createRenderer(this.options));
        await this.widgets[0].renderModel(model);
      }
    }
    const rendererFactory = { safe: true, mimeTypes: [MIME], createRenderer: (options) => new Chart(options) };
    return () => [{ id: `${NAME}:later`, rendererFactory, rank: 2, dataType: "json" }];
  };

  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = {
    init: (scope) => {
      shared = scope;
    },
    get,
  };
}
