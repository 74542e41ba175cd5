// The site's practice page. It shows the overview or the activity that the URL's fragment names.
// Python decides every rule and writes the frames (clusterlab/views/page_frames.py), and this page draws them.

import { html } from "./dom.js";
import { PythonWorker } from "./play/backend.js";
import { ActivityScreen } from "./practice/activity.js";
import { overviewScreen } from "./practice/overview.js";
import { Store } from "./practice/store.js";

const settings = JSON.parse(document.getElementById("clusterlab-data").textContent);
const urlOf = (file) => new URL(`${settings.folder}/${file}`, location.href).href;
const python = new PythonWorker(urlOf("game.mjs"), "practice", {
  download: "Python could not be loaded. Check your connection, and try again.",
  bug: "Something went wrong in clusterlab. Your work is saved. Try again, or reload the page.",
});
const site = { settings, urlOf, python, store: new Store(await import(urlOf("storage.js"))) };
const root = document.getElementById("clusterlab");
const siteTitle = document.title;
let screen = null;

function notice(content) {
  const element = html("main", { class: "pl-notice pr-notice" });
  element.innerHTML = content;
  return { element };
}

function screenFor(fragment) {
  const [path, query = ""] = fragment.toLowerCase().replace(/^#\/?/, "").replace(/\.$/, "").split("?");
  const route = path.replace(/\/$/, "");
  if (["", "design"].includes(route)) return overviewScreen(site, route === "design");
  const [, kind, name] = route.match(/^([^/]*)\/?(.*)$/);
  if (!Object.hasOwn(settings.pages, kind)) return notice(settings.notice);
  const page = settings.pages[kind];
  if (!page.names.includes(name)) return notice(page.notice);
  const isReload = !screen && performance.getEntriesByType("navigation")[0]?.type !== "navigate";
  return new ActivityScreen(site, { ...page, kind, name, query, route: query ? `${route}?${query}` : route, isReload });
}

function navigate() {
  const isFirst = !screen;
  screen?.close?.();
  screen = screenFor(location.hash);
  site.setTitle();
  root.replaceChildren(screen.element);
  root.closest(".pl-game").scrollTop = 0;
  if (!isFirst) root.querySelector("h1")?.focus({ preventScroll: true });
  screen.open?.();
}

site.setTitle = (title) => (document.title = [title, siteTitle].filter(Boolean).join(" · "));
window.addEventListener("hashchange", navigate);
window.addEventListener("pagehide", () => screen.save?.());
navigate();
