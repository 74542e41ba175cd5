// What the practice page keeps in the browser. `storage` is website/sphinx/static/storage.js, which holds the progress
// and the designs for the whole site. Sessions are kept apart, and are in no backup, so restoring one never runs code
// that came from a file.

const UNSAVED = "This browser doesn't let the site store data, so your work will be lost when you leave this page.";

// Whether the visitor has done something in a session.
export const hasWork = (session) => Boolean(session?.frame && (session.steps.length || session.draft));

export class Store {
  constructor(storage) {
    this.storage = storage;
    this.unsaved = ""; // the records that the browser has refused
    this.warning = "";
  }

  attempt(write) {
    try {
      write();
      return true;
    } catch {
      this.warning = UNSAVED;
      return false;
    }
  }

  read(key) {
    try {
      return JSON.parse(localStorage.getItem(this.storage.SESSION + key));
    } catch {
      return null;
    }
  }

  write(key, value) {
    this.attempt(() => localStorage.setItem(this.storage.SESSION + key, JSON.stringify(value)));
  }

  // Return a route's session if the visitor has done something in it, and it hasn't expired. A session that never
  // expires also keeps its summary, until the visitor starts another one.
  sessionAt(route, expiresS) {
    const session = this.read(route);
    const isFresh = !expiresS || (Date.now() - session?.savedAt < 1000 * expiresS && !session.frame?.is_over);
    return isFresh && hasWork(session) ? session : null;
  }

  // Return the texts of the labs' progress file and of this page's.
  async progress() {
    return [await this.storage.labProgress(), this.storage.practiceProgress() + this.unsaved];
  }

  addRecords(records) {
    if (!records) return;
    const { storage } = this;
    this.unsaved += records;
    if (this.attempt(() => storage.setPracticeProgress(storage.practiceProgress() + this.unsaved))) this.unsaved = "";
    storage.shareProgressWithLabs().catch(console.warn);
  }

  saveDesign(key, code) {
    const { storage } = this;
    if (storage.designs()[key] !== code) this.attempt(() => storage.setDesign(key, code, new Date().toISOString()));
  }
}
