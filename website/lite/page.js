// Runs in JupyterLite's page before JupyterLab loads. `browser.py` inlines this script.
{
  const status = document.querySelector("#python-status");
  const warning = document.querySelector("#storage-warning");
  const MAX_INTERRUPTS = 99;

  const showStatus = (text, fraction = 0) => {
    status.hidden = !text;
    status.querySelector("span").textContent = text;
    status.querySelector("progress").value = fraction;
  };

  let storageAllowed = true;
  try {
    localStorage.length; // throws if cookies are blocked
  } catch {
    storageAllowed = false;
    showStatus("");
    warning.textContent = "To use JupyterLab, allow this site to store data (cookies), and then reload the page.";
  }

  // To interrupt a kernel, the page revokes one of the kernel's blob URLs. `python/pyodide.mjs` polls them.
  const interruptUrls = {};

  // JupyterLite tries to register its service worker only once. Registering the same URL again is harmless.
  const connectServiceWorker = async () => {
    const { active } = await navigator.serviceWorker.register("../service-worker.js?enableCache=false");
    active?.postMessage("claim"); // see `claim.js`
  };

  const onWorkerMessage = ({ data }) => {
    if (storageAllowed && typeof data?.python === "string") showStatus(data.python, data.fraction);
    // The next two messages come from `python/drive.mjs`.
    if (data?.drive === "waiting") connectServiceWorker().catch(console.warn);
    if (data?.drive === "unavailable") {
      warning.textContent =
        "Python can't reach this browser's storage, so your progress won't be saved. " +
        "Reload the page, and make sure that its address starts with https and that the window isn't private.";
    }
  };

  const NativeWorker = Worker;
  const startKernelWorker = () => {
    const urls = Array.from({ length: MAX_INTERRUPTS }, () => URL.createObjectURL(new Blob()));
    const name = JSON.stringify({ interruptUrls: urls, hasServiceWorker: storageAllowed && !!navigator.serviceWorker });
    const worker = new NativeWorker("../static/pyodide/worker.mjs", { type: "module", name });
    worker.addEventListener("message", onWorkerMessage);
    const post = worker.postMessage;
    worker.postMessage = (message, ...rest) => {
      const kernelId = message.argumentList?.[0]?.value?.kernelId; // only in the message that initializes the kernel
      if (kernelId) {
        interruptUrls[kernelId] = urls;
        worker.addEventListener("message", ({ data }) => {
          if (data?.id === message.id && data.type === "RAW") showStatus(""); // the kernel has started
        });
      }
      post.call(worker, message, ...rest);
    };
    return worker;
  };

  // Python takes about as long to load as JupyterLab, so start it now and give its worker to the first kernel.
  let earlyWorker = startKernelWorker();
  window.Worker = new Proxy(NativeWorker, {
    construct(_, [url, options]) {
      if (!String(url).includes("/comlink.worker.")) return new NativeWorker(url, options);
      const worker = earlyWorker ?? startKernelWorker();
      earlyWorker = null;
      return worker;
    },
  });

  // JupyterLab asks before it overwrites a file whose hash has changed. Give the same hash to every version that this
  // tab has read or written, so that overlapping saves don't trigger the dialog but a save in another tab does.
  const detectOtherTabs = (contents) => {
    const { get, save } = contents;
    const ownVersions = new Set();
    const withHash = (file) => ({
      ...file,
      get hash() {
        return ownVersions.has(file.last_modified) ? "known" : file.last_modified;
      },
    });
    contents.get = async (path, options) => {
      const file = await get.call(contents, path, options);
      if (options?.content) ownVersions.add(file.last_modified);
      return withHash(file);
    };
    contents.save = async (path, options) => {
      const file = await save.call(contents, path, options);
      ownVersions.add(file.last_modified);
      return withHash(file);
    };
  };

  const protectFiles = (contents) => {
    const { save } = contents;
    let failedPath;
    contents.save = async (path, options) => {
      try {
        // If reading a file fails while Python opens it, JupyterLite creates it again, which would erase it.
        const existing = options?.content === undefined && (await contents.get(path).catch(() => null));
        const file = existing || (await save.call(contents, path, options));
        if (path === failedPath) warning.textContent = "";
        return file;
      } catch (error) {
        failedPath = path;
        warning.textContent = `The browser could not save ${path} (${error.message || error.name}). Free some disk space.`;
        // JupyterLite never replies to a write that fails, so the kernel would hang. `progress.py` checks its writes.
        if (path.endsWith("/progress.jsonl")) return { path };
        throw error;
      }
    };
  };

  // JupyterLab reopens the notebooks of all earlier visits, and each would load its own copy of Python.
  const restoreOnly = (paths, { commands, restored }) => {
    const { execute } = commands;
    commands.execute = (id, args) =>
      id === "docmanager:open" && args?.path?.endsWith(".ipynb") && !paths.includes(args.path)
        ? Promise.reject(new Error(`${args.path} isn't reopened`)) // JupyterLab then forgets the tab
        : execute.call(commands, id, args);
    restored.then(() => {
      commands.execute = execute;
    });
  };

  // JupyterLite reveals a link's file in the file browser, at times after we have closed that. Menus pass `args`.
  const keepBrowserClosed = (path, { commands }) => {
    const { execute } = commands;
    commands.execute = (id, args) =>
      id === "docmanager:show-in-file-browser" && !args
        ? execute.call(commands, "filebrowser:go-to-path", { path, dontShowBrowser: true })
        : execute.call(commands, id, args);
  };

  const requestedPaths = new URLSearchParams(location.search).getAll("path");
  Object.defineProperty(window, "jupyterapp", {
    configurable: true,
    set: (app) => {
      Object.defineProperty(window, "jupyterapp", { value: app });
      detectOtherTabs(app.serviceManager.contents);
      protectFiles(app.serviceManager.contents);
      if (requestedPaths.length) {
        keepBrowserClosed(requestedPaths.at(-1), app);
        restoreOnly(requestedPaths, app);
      }
      // Restoring the tabs of the last visit closes the lab that the link asked for, so open it again.
      app.restored.then(() => {
        for (const path of requestedPaths) app.commands.execute("docmanager:open", { path });
        // A lab needs the width for its code and its cluster.
        if (requestedPaths.length || innerWidth < 700) app.shell.collapseLeft();
      });
      // JupyterLite's own interrupt cancels the queued cells, but not the running one.
      app.commands.commandExecuted.connect((_, { id }) => {
        const kernel = app.shell.currentWidget?.sessionContext?.session?.kernel;
        if (id === "notebook:interrupt-kernel" && kernel?.status === "busy") {
          URL.revokeObjectURL(interruptUrls[kernel.id]?.shift());
        }
      });
    },
  });
}
