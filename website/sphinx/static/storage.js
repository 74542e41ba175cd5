// Access to the learner's files. JupyterLite stores them in IndexedDB, with one record per file.
// The game keeps its results in localStorage (clusterlab/views/js/play/progress.js), and so does the practice
// page, which imports a copy of this module.

const DATABASE = "clusterlab";
const STORE = "files";
const GAME = "clusterlab-game";
const DESIGNS = "clusterlab-designs";
const DESIGN_DATES = "clusterlab-design-dates";
const BOARD = "clusterlab-board";
const PRACTICE = "clusterlab-practice";
export const SESSION = "clusterlab-session:"; // the start of the key of a session on the practice page
export const PRACTICE_FILE = "my-labs/progress-practice.jsonl";

function storedObject(key) {
  try {
    return { ...JSON.parse(localStorage.getItem(key)) };
  } catch {
    return {};
  }
}

// Returns {level ID: {moves, fixed}}.
export const gameResults = () => storedObject(GAME);

// Returns the code in the practice page's editors, by the editor's key.
export const designs = () => storedObject(DESIGNS);

// Returns when each of those designs was last changed. Designs from before these dates were kept have none.
export const designDates = () => storedObject(DESIGN_DATES);

// Returns the analysis board's own position for each protocol, and the `protocol` that was edited last.
export const positions = () => storedObject(BOARD);

export function addPositions(added) {
  localStorage.setItem(BOARD, JSON.stringify({ ...positions(), ...added }));
}

export function setDesign(key, code, date) {
  localStorage.setItem(DESIGNS, JSON.stringify({ ...designs(), [key]: code }));
  localStorage.setItem(DESIGN_DATES, JSON.stringify({ ...designDates(), [key]: date }));
}

// Returns the practice page's records, in the format of progress.jsonl.
export function practiceProgress() {
  try {
    return localStorage.getItem(PRACTICE) ?? "";
  } catch {
    return "";
  }
}

export function setPracticeProgress(text) {
  localStorage.setItem(PRACTICE, text);
}

// Python merges all of these files.
export const isProgressFile = (path) => /^my-labs\/progress[^/]*\.jsonl$/.test(path);

export function textOf(file) {
  if (typeof file?.content !== "string") return "";
  if (file.format !== "base64") return file.content; // this depends on how it was written
  return new TextDecoder().decode(Uint8Array.from(atob(file.content), (byte) => byte.charCodeAt(0)));
}

// Returns the records that the labs keep, in the format of progress.jsonl.
export async function labProgress() {
  const read = async (store) => {
    const paths = (await resultOf(store.getAllKeys())).filter((path) => isProgressFile(path) && path !== PRACTICE_FILE);
    return Promise.all(paths.map((path) => resultOf(store.get(path))));
  };
  const texts = ((await withFiles("readonly", read).catch(() => null)) ?? []).map(textOf);
  return texts.length > 1 ? mergedProgress(...texts) : texts.join("");
}

// A session knows the progress at its start only by its length, which is enough while records are only appended. Call
// this before merging in other records, so that the unfinished sessions can still be continued.
export async function pinSessions() {
  const texts = [await labProgress(), practiceProgress()];
  for (const key of Object.keys(localStorage).filter((key) => key.startsWith(SESSION))) {
    const session = storedObject(key);
    if (!(session.steps?.length || session.draft) || session.frame?.is_over) continue;
    session.progress ??= texts.map((text, at) => text.slice(0, session.lengths[at]));
    localStorage.setItem(key, JSON.stringify(session));
  }
}

// An unfinished interview has its own copy of its design. Make it open with the stored design instead.
export function reopenDesign(key) {
  for (const name of Object.keys(localStorage).filter((name) => name.startsWith(SESSION))) {
    const session = storedObject(name);
    if (session.frame?.board?.key === key)
      localStorage.setItem(name, JSON.stringify({ ...session, resumesDesign: true }));
  }
}

// Returns {at, did, name, value, line} for each record in the text of a progress file.
export function recordsIn(text) {
  return text.split(/\r\n?|\n/).flatMap((line) => {
    try {
      const { at, did, name, value } = JSON.parse(line);
      return did && name ? [{ at: String(at), did, name, value, line: line.trim() }] : [];
    } catch {
      return []; // an empty or truncated line
    }
  });
}

// Returns one progress file with the records of all these, oldest first. A record that several have is listed once.
export function mergedProgress(...texts) {
  let records = [];
  for (const text of texts) {
    const known = new Set(records.map(({ line }) => line));
    records = records.concat(recordsIn(text).filter(({ line }) => !known.has(line)));
  }
  records.sort((a, b) => (a.at > b.at) - (a.at < b.at));
  return records.map(({ line }) => `${line}\n`).join("");
}

// Returns the record that JupyterLite would store for a text file.
export function textFile(path, content) {
  const now = new Date().toISOString();
  const file = { name: path.split("/").at(-1), path, type: "file", format: "text", mimetype: "text/plain" };
  return { ...file, content, size: content.length, created: now, last_modified: now, writable: true };
}

// The practice page's records as one of JupyterLite's files.
export const practiceFile = () => textFile(PRACTICE_FILE, practiceProgress());

// Copy those records to the labs, if JupyterLite has set up its storage.
export async function shareProgressWithLabs() {
  if (practiceProgress()) await withFiles("readwrite", (store) => store.put(practiceFile(), PRACTICE_FILE));
}

export function download(name, text) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000); // some browsers read the URL after the click
}

// Adds results to the stored ones, and keeps the better result for each level. Returns how many have improved.
export function addGameResults(added) {
  const results = gameResults();
  let improved = 0;
  for (const [level, result] of Object.entries(added)) {
    if (!Number.isInteger(result?.moves)) continue;
    const { moves = Infinity, fixed = false } = results[level] ?? {};
    results[level] = { moves: Math.min(moves, result.moves), fixed: fixed || result.fixed === true };
    if (results[level].moves !== moves || results[level].fixed !== fixed) improved++;
  }
  localStorage.setItem(GAME, JSON.stringify(results));
  return improved;
}

const resultOf = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

// Returns a map of all files in the object store, by path.
export async function filesIn(store) {
  const [paths, files] = await Promise.all([resultOf(store.getAllKeys()), resultOf(store.getAll())]);
  return new Map(paths.map((path, index) => [path, files[index]]));
}

// Creates the object store if no lab has run yet. JupyterLite adds its other stores when it starts.
export async function createFiles(version) {
  const request = indexedDB.open(DATABASE, version);
  request.onupgradeneeded = () => request.result.createObjectStore(STORE);
  const database = await resultOf(request);
  const exists = database.objectStoreNames.contains(STORE);
  database.close();
  if (!exists) await createFiles(database.version + 1); // JupyterLite was closed while it set up the database
}

// Calls `action` with the object store and waits for the commit. Returns null if the store doesn't exist yet.
export async function withFiles(mode, action) {
  const databases = await indexedDB.databases().catch(() => []); // opening a missing database would create it
  if (!databases.some(({ name }) => name === DATABASE)) return null;
  const database = await resultOf(indexedDB.open(DATABASE));
  try {
    if (!database.objectStoreNames.contains(STORE)) return null;
    const transaction = database.transaction(STORE, mode);
    const committed = new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(transaction.error);
    });
    const [result] = await Promise.all([action(transaction.objectStore(STORE)), committed]);
    return result;
  } finally {
    database.close();
  }
}
