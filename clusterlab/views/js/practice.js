// The site's practice page. It shows the overview or the activity that the URL's fragment names.
// Python decides every rule and writes the frames (clusterlab/views/page_frames.py), and this page draws them.

import { html } from "./dom.js";
import { PythonWorker } from "./play/backend.js";
import { ActivityScreen } from "./practice/activity.js";
import { overviewScreen } from "./practice/overview.js";
import { Store } from "./practice/store.js";

const VISITED = "visited";
const ELSEWHERE = `<h1 tabindex="-1">You have continued this in another tab.</h1>
<button type="button" class="pl-button pl-primary">Continue here</button>`;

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

function screenFor(fragment, isReturn) {
  const [path, query = ""] = fragment.toLowerCase().replace(/^#\/?/, "").replace(/\.$/, "").split("?");
  const route = path.replace(/\/$/, "");
  if (["", "design"].includes(route)) return overviewScreen(site, route === "design");
  const [, kind, name] = route.match(/^([^/]*)\/?(.*)$/);
  if (!Object.hasOwn(settings.pages, kind)) return notice(settings.notice);
  const page = settings.pages[kind];
  if (!page.names.includes(name)) return notice(page.notice);
  return new ActivityScreen(site, { ...page, kind, name, query, route: query ? `${route}?${query}` : route, isReturn });
}

function navigate() {
  screen?.close?.();
  // A link makes a new entry in the history. Back, Forward and a reload return to one that has been marked.
  show(screenFor(location.hash, history.state === VISITED));
  history.replaceState(VISITED, "");
}

// Only one tab at a time works on a session, so that none can overwrite newer work.
function giveWay() {
  if (!screen.isOutdated) return;
  screen.close();
  show(notice(ELSEWHERE));
  screen.element.querySelector("button").onclick = navigate;
}

function show(next) {
  const isFirst = !screen;
  screen = next;
  site.setTitle();
  root.replaceChildren(screen.element);
  root.closest(".pl-game").scrollTop = 0;
  if (!isFirst) root.querySelector("h1")?.focus({ preventScroll: true });
  screen.open?.();
}

site.setTitle = (title) => (document.title = [title, siteTitle].filter(Boolean).join(" · "));
window.addEventListener("hashchange", navigate);
window.addEventListener("storage", giveWay);
window.addEventListener("pageshow", giveWay); // a page in the back/forward cache gets no storage events
window.addEventListener("pagehide", () => screen.save?.());
navigate();
