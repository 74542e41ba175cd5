// The practice page's entrance, whose HTML comes from website/practice_overview.py.

import { html } from "../dom.js";

const STANDING = "standing";
const CHOICES = "choices";
const SUMMARY = "See your summary";
const IMPORT_BYTES_MAX = 2_000_000;
const LOADING = { share: 0, text: "Loading your progress …" };
const NOT_LOADED = { share: 0, text: "Reload to see your progress" };

function showMeter(meter, { share, text }) {
  meter.style.setProperty("--share", `${100 * share}%`);
  meter.toggleAttribute("data-complete", Number(share) === 1);
  meter.lastChild.textContent = text;
}

// A challenge or an incident is solved once one record says so, which needs no Python.
function showSolved(element, records) {
  const wins = records.filter(({ did, value }) => did === "passed" || value?.over);
  const solved = new Set(wins.map(({ did, name }) => `${did} ${name}`));
  for (const meter of element.querySelectorAll("[data-solved-by]")) {
    const isSolved = solved.has(meter.dataset.solvedBy);
    showMeter(meter, { share: isSolved, text: isSolved ? "Solved" : meter.dataset.otherwise });
  }
}

function showStanding(element, standingOf) {
  for (const meter of element.querySelectorAll("[data-standing]")) showMeter(meter, standingOf(meter.dataset.standing));
}

// Python summarizes the rest. Until it has, its last summary is shown only if no record has been added since.
async function updateStanding(element, { store, python }) {
  const progress = await store.progress();
  showSolved(element, store.storage.recordsIn(progress.join("\n")));
  element.dataset.known = ""; // until now, the meters were hidden, because they are those of a new visitor
  python.start();
  const { length } = progress.join("");
  if (!length) return;
  const last = store.read(STANDING);
  const known = last?.length === length ? last.standing : {};
  showStanding(element, (route) => known[route] ?? LOADING);
  const { standing } = await python.ask({ type: "standing", progress });
  if (standing) store.write(STANDING, { length, standing });
  showStanding(element, (route) => (standing ?? known)[route] ?? NOT_LOADED);
}

// Put the chosen level and length into the interviews' links, and offer to continue unfinished sessions.
function updateLinks(element, { store, settings }) {
  const changed = [...element.querySelectorAll("select")].filter((each) => !each.selectedOptions[0].defaultSelected);
  const query = new URLSearchParams(changed.map(({ name, value }) => [name, value])).toString();
  for (const link of element.querySelectorAll('a[href^="#/interview"]'))
    link.hash = link.hash.split("?")[0] + (query && `?${query}`);
  for (const label of element.querySelectorAll("[data-resume]")) {
    const route = label.parentNode.hash.slice(2);
    const session = store.sessionAt(route, settings.pages[route.split(/[/?]/)[0]].expiresS);
    label.dataset.start ??= label.textContent;
    label.textContent = session?.frame.is_over ? SUMMARY : session ? label.dataset.resume : label.dataset.start;
  }
}

async function exportProgress({ store }) {
  const text = store.storage.mergedProgress(...(await store.progress()));
  if (!text) return "There is no progress to export yet.";
  store.storage.download("progress-site.jsonl", text);
  return "Downloaded progress-site.jsonl.";
}

async function importProgress({ store }, file) {
  const { storage } = store;
  if (file.size > IMPORT_BYTES_MAX) return "This file is larger than 2 MB, which is the limit.";
  const bytes = new Uint8Array(await file.arrayBuffer());
  const text = new TextDecoder({ 255: "utf-16le", 254: "utf-16be" }[bytes[0]] ?? "utf-8").decode(bytes);
  const count = storage.recordsIn(text).length;
  if (!count) return "This file has no progress records. Choose a progress.jsonl from clusterlab.";
  await storage.pinSessions().catch(console.warn);
  const merged = storage.mergedProgress(storage.practiceProgress(), text);
  if (!store.attempt(() => storage.setPracticeProgress(merged))) return store.warning;
  storage.shareProgressWithLabs().catch(console.warn);
  return `Imported ${count} record${count === 1 ? "" : "s"}.`;
}

export function overviewScreen(site, startsAtChallenges) {
  const element = html("main", { class: "pr-overview" });
  element.innerHTML = site.settings.overview;
  const [picker, status] = ["[type=file]", "[role=status]"].map((selector) => element.querySelector(selector));
  const choices = site.store.read(CHOICES) ?? {};
  for (const select of element.querySelectorAll("select")) {
    if ([...select.options].some(({ value }) => value === choices[select.name])) select.value = choices[select.name];
    select.onchange = () => {
      site.store.write(CHOICES, Object.assign(choices, { [select.name]: select.value }));
      updateLinks(element, site);
    };
  }
  element.querySelector("[data-export]").onclick = async () => (status.textContent = await exportProgress(site));
  element.querySelector("[data-import]").onclick = () => picker.click();
  picker.onchange = async () => {
    if (!picker.files.length) return;
    status.textContent = await importProgress(site, picker.files[0]);
    picker.value = ""; // so that choosing the same file again is a change
    updateStanding(element, site);
  };
  updateLinks(element, site);
  // The visitor may solve something in another tab, or restore a backup and come back with the Back button.
  const refresh = () => document.hidden || updateStanding(element, site);
  const close = () => document.removeEventListener("visibilitychange", refresh);
  const open = () => {
    updateStanding(element, site);
    document.addEventListener("visibilitychange", refresh);
    if (!startsAtChallenges) return;
    const heading = element.querySelector("#challenges");
    heading.scrollIntoView();
    heading.focus();
  };
  return { element, open, close };
}
