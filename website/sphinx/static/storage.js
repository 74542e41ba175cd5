// Access to the learner's files. JupyterLite stores them in IndexedDB, with one record per file.

const DATABASE = "clusterlab";
const STORE = "files";

export const resultOf = (request) =>
  new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });

// Calls `action` with the object store and waits for the commit. Returns null if JupyterLite hasn't created the store.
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
