// Adds a backup to the work in this browser. Records and stars are merged, and nothing else is ever discarded: of two
// versions of a file, the newer one has the file's name, and the other one becomes a copy beside it. A lab that was
// only opened counts as older than one that was edited.

import * as storage from "./storage.js";

export const GAME_FILE = "break-the-cluster.json"; // the name of the game's results in a backup
export const DESIGNS_FILE = "practice-designs.json";
export const BOARD_FILE = "analysis-board.json";

const isSame = (a, b) => JSON.stringify(a.content) === JSON.stringify(b.content);
const countRecords = (text) => storage.recordsIn(text).length;

// What a learner can change in a notebook: the text of the cells, and what was clicked or typed into their widgets.
const workIn = (notebook) =>
  JSON.stringify(
    notebook?.cells?.map(({ source, metadata }) => [
      [source].flat().join(""),
      Object.values(metadata?.clusterlab_input ?? {}).flatMap(Object.values),
    ]),
  );

// Returns the site's own version of each of these notebooks that is a lab, by path.
async function releasedLabs(paths) {
  const labs = new Map();
  for (const path of paths.filter((path) => /^my-labs\/(\w+)\/\1\.ipynb$/.test(path))) {
    const response = await fetch(`run/files/${path}`);
    if (response.ok) labs.set(path, await response.json());
  }
  return labs;
}

// JupyterLite's files during one transaction.
class Files {
  constructor(store, stored, report) {
    Object.assign(this, { store, stored, report });
  }

  put(path, file) {
    const record = { ...file, path, name: path.split("/").at(-1) };
    this.stored.set(path, record);
    this.store.put(record, path);
  }

  // Returns the path of a copy, such as lab-older.ipynb or lab-older-2.ipynb. An equal copy is reused.
  putCopy(path, label, file) {
    for (let number = 1; ; number++) {
      const copy = path.replace(/(\.[^./]*)?$/, (suffix) => `-${label}${number > 1 ? `-${number}` : ""}${suffix}`);
      if (!this.stored.has(copy)) this.put(copy, file);
      if (isSame(this.stored.get(copy), file)) return copy;
    }
  }

  reconcile(path, file, released) {
    const own = this.stored.get(path);
    if ((own.type === "directory" && file.type === "directory") || isSame(own, file)) return;
    if (storage.isProgressFile(path)) return this.addRecords(path, storage.textOf(own), storage.textOf(file));
    const isEdited = ({ content }) => !released || workIn(content) !== workIn(released);
    const isLater = Date.parse(file.last_modified) > Date.parse(own.last_modified);
    const isNewer = isEdited(file) === isEdited(own) ? isLater : isEdited(file);
    const takesName = own.type !== "directory" && (isNewer || file.type === "directory"); // a folder can't move
    const copy = this.putCopy(path, "older", takesName ? own : file);
    if (takesName) this.put(path, file);
    const reason = takesName
      ? `The backup has newer work in ${path}. This browser's version is now`
      : `This browser has newer work in ${path}, which was kept. The backup's version is`;
    this.report.copies.push({ reason, path: copy });
  }

  addRecords(path, own, added) {
    const merged = storage.mergedProgress(own, added);
    const count = countRecords(merged) - countRecords(own);
    if (count) this.put(path, storage.textFile(path, merged));
    this.report.records += count;
  }

  // Keep the version of a design or a position that isn't in its editor as a file.
  setAside({ name, suffix, label, reason }, code) {
    const path = `my-labs/${name.replace(/[^\w-]/g, "-")}${suffix}`;
    this.report.copies.push({ reason, path: this.putCopy(path, label, storage.textFile(path, code)) });
  }

  // Without dates, the version in the editor stays.
  addUndated(noun, key, suffix, code) {
    const reason = `This browser has another ${noun} for ${key}, which was kept. The backup's version is`;
    this.setAside({ name: `${noun}-${key}`, suffix, label: "from-backup", reason }, code);
  }

  addOlderDesign(key, code, isOwn) {
    const reason = isOwn
      ? `The backup has a newer design for ${key}. This browser's version is now`
      : `This browser has a newer design for ${key}, which was kept. The backup's version is`;
    this.setAside({ name: `design-${key}`, suffix: ".py", label: "older", reason }, code);
  }
}

// `backup` maps paths to files. Returns how many files, records, designs, positions and levels were added, and the copies.
export async function restore(backup) {
  const report = { files: 0, records: 0, designs: 0, positions: 0, levels: 0, copies: [] };
  const {
    [GAME_FILE]: game,
    [DESIGNS_FILE]: designs,
    [BOARD_FILE]: board,
    [storage.PRACTICE_FILE]: practice,
    ...labFiles
  } = backup;
  const own = storage.designs();
  const programs = Object.entries(designs?.content ?? {}).filter(([, code]) => typeof code === "string");
  const ownDates = storage.designDates();
  // How much later a design in the backup was changed than the browser's. One without a date is older than any other.
  const leadOf = (key) => (Date.parse(designs.dates?.[key]) || 0) - (Date.parse(ownDates[key]) || 0);
  const ownTexts = storage.positions();
  const { protocol, ...byProtocol } = board?.content ?? {};
  const texts = Object.entries(byProtocol).filter(([, text]) => text && typeof text === "string");
  const released = await releasedLabs(Object.keys(labFiles));
  await storage.pinSessions();
  await storage.createFiles();
  await storage.withFiles("readwrite", async (store) => {
    const files = new Files(store, await storage.filesIn(store), report);
    const shared = Object.entries(labFiles).filter(([path]) => files.stored.has(path));
    // New files come first, so that no copy takes the name of one.
    for (const [path, file] of Object.entries(labFiles).filter(([path]) => !files.stored.has(path))) {
      files.put(path, file);
      if (storage.isProgressFile(path)) report.records += countRecords(storage.textOf(file));
      else if (file.type !== "directory") report.files++;
    }
    for (const [path, file] of shared) files.reconcile(path, file, released.get(path));
    for (const [key, code] of programs.filter(([key, code]) => Object.hasOwn(own, key) && own[key] !== code)) {
      const lead = leadOf(key);
      if (lead) files.addOlderDesign(key, lead > 0 ? own[key] : code, lead > 0);
      else files.addUndated("design", key, ".py", code);
    }
    for (const [key, text] of texts)
      if (ownTexts[key] && ownTexts[key] !== text) files.addUndated("position", key, ".txt", text);
  });

  const newDesigns = programs.filter(
    ([key, code]) => !Object.hasOwn(own, key) || (own[key] !== code && leadOf(key) > 0),
  );
  for (const [key, code] of newDesigns) {
    storage.setDesign(key, code, designs.dates?.[key]);
    storage.reopenDesign(key);
  }
  report.designs = newDesigns.length;
  const newTexts = texts.filter(([key]) => !ownTexts[key]);
  if (newTexts.length) storage.addPositions({ protocol, ...Object.fromEntries(newTexts) });
  report.positions = newTexts.length;
  report.levels = storage.addGameResults(game?.content ?? {});
  const records = storage.practiceProgress();
  storage.setPracticeProgress(storage.mergedProgress(records, storage.textOf(practice)));
  report.records += countRecords(storage.practiceProgress()) - countRecords(records);
  return report;
}
