// After a reload, JupyterLab waits four seconds for the state of the widgets, and then falls back to a method that can
// lose them. That timeout is a constant in ipywidgets, without a setting, so this extension lengthens the timer itself.
{
  const USUAL_MS = 4000;
  const LONGER_MS = 120_000;
  const set = window.setTimeout.bind(window);
  const isRestoring = (call, ms) => ms === USUAL_MS && String(call).includes("Control comm did not respond");
  window.setTimeout = (call, ms, ...rest) => set(call, isRestoring(call, ms) ? LONGER_MS : ms, ...rest);

  // JupyterLab initializes every extension that it has loaded.
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB["clusterlab-restore"] = { init() {} };
}
