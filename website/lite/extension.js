// Our JupyterLab extension. It has the interface that JupyterLab's bundler would give it, so it needs no build step.
{
  const NAME = "clusterlab";
  const THEME_SETTINGS = "@jupyterlab/apputils-extension:themes";
  let shared;

  const importShared = async (name) => (await Object.values(shared[name])[0].get())();

  // JupyterLab drops a cell that is run before its notebook has a session. Once there is one, the kernel queues cells.
  const queuingExecutor = ({ INotebookCellExecutor, runCell }) => ({
    id: `${NAME}:cell-executor`,
    provides: INotebookCellExecutor,
    activate: () => ({
      async runCell(options) {
        const { cell, sessionContext } = options;
        const isStarting = sessionContext?.kernelDisplayStatus === "initializing" && !sessionContext.isReady;
        if (isStarting && cell.model.type === "code" && cell.model.sharedModel.source.trim()) {
          cell.model.executionState = "running"; // shows [*]
          await sessionContext.ready;
          if (cell.isDisposed) return false;
        }
        return runCell(options);
      },
    }),
  });

  // JupyterLite marks a document as saved even if it changed during the save, so the change is lost.
  const changesDuringSaves = ({ IDocumentWidgetOpener }) => ({
    id: `${NAME}:changes-during-saves`,
    requires: [IDocumentWidgetOpener],
    activate(_, opener) {
      const watched = new WeakSet();
      opener.opened.connect((_, { context }) => {
        if (watched.has(context)) return;
        watched.add(context);
        let hasChanged = false;
        context.model.contentChanged.connect(() => {
          hasChanged = true;
        });
        context.saveState.connect((_, state) => {
          if (state === "started") hasChanged = false;
          if (state === "completed" && hasChanged) context.model.dirty = true;
        });
      });
    },
  });

  // After a save, JupyterLab waits ten times as long as that save took. Here, a save shares the page with the views,
  // so beside a running cluster on a slow computer, the next edit would stay unsaved for minutes.
  const promptAutosave = ({ SaveHandler }) => ({
    id: `${NAME}:prompt-autosave`,
    activate() {
      const { _setTimer } = SaveHandler.prototype;
      SaveHandler.prototype._setTimer = function () {
        this._multiplier = 1;
        _setTimer.call(this);
      };
    },
  });

  // Move the links that `browser.py` has put in the page to both ends of the menu bar.
  const siteLinks = ({ Widget }) => ({
    id: `${NAME}:site-links`,
    activate({ commands, shell }) {
      const links = [...document.querySelector("#site-links").content.children];
      for (const [index, node] of links.entries()) {
        shell.add(new Widget({ node }), "top", { rank: index * 10_000 });
        node.querySelector("a").addEventListener("click", async (event) => {
          if (event.ctrlKey || event.metaKey || event.shiftKey) return; // opens another tab
          const { href } = event.currentTarget;
          event.preventDefault();
          await commands.execute("docmanager:save-all").catch(console.warn); // JupyterLab warns of unsaved work
          location.assign(href);
        });
      }
    },
  });

  // Follow the rest of the site until the learner chooses a theme here.
  const siteTheme = ({ IThemeManager }, { ISettingRegistry }) => ({
    id: `${NAME}:theme`,
    requires: [IThemeManager, ISettingRegistry],
    async activate({ commands }, themes, registry) {
      const ofManual = localStorage.getItem("theme"); // set by the button on the manual's pages
      if (ofManual === "light" || ofManual === "dark") themes.isSystemColorSchemeDark = () => ofManual === "dark";

      // JupyterLab's own command only stops following the system, and doesn't apply the chosen theme.
      const settings = await registry.load(THEME_SETTINGS);
      commands.commandExecuted.connect(async (_, { id, args, result }) => {
        if (id !== "apputils:change-theme") return;
        await result;
        const { theme, "adaptive-theme": isAdaptive } = settings.composite;
        if (isAdaptive || theme !== args.theme) {
          await settings.save(JSON.stringify({ ...settings.user, theme: args.theme, "adaptive-theme": false }));
        }
      });
      // Keep a theme that was chosen before following the system became the default.
      const { theme, "adaptive-theme": isAdaptive } = settings.user;
      if (isAdaptive === undefined) await settings.set("adaptive-theme", theme === undefined);
    },
  });

  const get = async () => {
    const [notebook, documents, widgets, apputils, settings] = await Promise.all(
      [
        "@jupyterlab/notebook",
        "@jupyterlab/docmanager",
        "@lumino/widgets",
        "@jupyterlab/apputils",
        "@jupyterlab/settingregistry",
      ].map(importShared),
    );
    const plugins = [
      queuingExecutor(notebook),
      changesDuringSaves(documents),
      promptAutosave(documents),
      siteLinks(widgets),
      siteTheme(apputils, settings),
    ];
    return () => plugins.map((plugin) => ({ ...plugin, autoStart: true }));
  };

  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = {
    init: (scope) => {
      shared = scope;
    },
    get,
  };
}
