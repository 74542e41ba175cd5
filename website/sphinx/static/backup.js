// Downloads all of a learner's files as one backup, and restores them in this browser or another one.

import { showProgress } from "./progress.js";
import { BOARD_FILE, DESIGNS_FILE, GAME_FILE, restore } from "./restore.js";
import * as storage from "./storage.js";

function element(tag, ...children) {
  const created = document.createElement(tag);
  created.append(...children);
  return created;
}

function showStatus(text, ...more) {
  document.querySelector("#backup-status").replaceChildren(element("p", text), ...more);
}

function showReport({ files, records, designs, positions, levels, copies }) {
  const counts = {
    file: files,
    "progress record": records,
    design: designs,
    position: positions,
    "game result": levels,
  };
  const added = Object.entries(counts)
    .filter(([, count]) => count)
    .map(([noun, count]) => `${count} ${noun}${count === 1 ? "" : "s"}`);
  const items = copies.map(({ reason, path }) => {
    const link = element("a", path.split("/").at(-1));
    link.href = `run/lab/index.html?path=${encodeURIComponent(path)}`;
    return element("li", `${reason} `, link, ".");
  });
  let summary = items.length ? "" : "This browser already had everything in it.";
  if (added.length) summary = `It added ${new Intl.ListFormat("en").format(added)}.`;
  showStatus(`The backup has been restored. ${summary}`, items.length ? element("ul", ...items) : "");
}

document.querySelector("#backup").addEventListener("click", async () => {
  const files = Object.fromEntries((await storage.withFiles("readonly", storage.filesIn)) ?? []);
  for (const [path, content] of [
    [GAME_FILE, storage.gameResults()],
    [DESIGNS_FILE, storage.designs()],
    [BOARD_FILE, storage.positions()],
  ])
    if (Object.keys(content).length) files[path] = { path, content };
  if (files[DESIGNS_FILE]) files[DESIGNS_FILE].dates = storage.designDates();
  if (storage.practiceProgress()) files[storage.PRACTICE_FILE] = storage.practiceFile();
  if (!Object.keys(files).length) return showStatus("This browser has no saved work yet. Run a lab first.");
  const name = `my-labs-${new Date().toLocaleDateString("sv")}.json`; // Swedish dates are year-month-day
  storage.download(name, JSON.stringify(files));
  showStatus(`Downloaded ${name}. Files in the backup: ${Object.keys(files).length}.`);
});

// Returns the backup's files by path, or null if the text isn't a backup.
function parseBackup(text) {
  try {
    const backup = JSON.parse(text);
    const files = Object.values(backup);
    return files.length && files.every((file) => typeof file?.path === "string") ? backup : null;
  } catch {
    return null;
  }
}

document.querySelector("#restore").addEventListener("change", async ({ target }) => {
  if (!target.files.length) return;
  const files = parseBackup(await target.files[0].text());
  target.value = ""; // so that choosing the same file again is a change
  if (!files) return showStatus("This file isn't a backup from this site. Choose a my-labs file that you downloaded.");
  try {
    showReport(await restore(files));
    await showProgress();
  } catch (error) {
    showStatus(
      `The browser could not store the whole backup (${error?.name}). Nothing was lost. Check your connection and disk space, and try again.`,
    );
  }
});
