// A worker that runs during the build. It imports the modules that the first lab needs, and then posts a snapshot of
// Python's memory as a data URL, with the names of the modules in it.
import { download, ENVIRONMENT, unpack } from "./pyodide.mjs";
import { loadPyodide } from "./runtime.mjs";

const IMPORTS = `
def imports():
    import piplite.piplite, pyodide_kernel  # before clusterlab, which registers its error hints with the kernel's shell
    import anywidget, clusterlab.sim, ipywidgets
    from clusterlab import Client, Cluster, Network, Raft, charts, counting_writes, lost_writes, check_prediction, predict, watch

imports()
del imports
`;
const packages = await download("packages.bin");
const fsInit = async (FS, { sitePackages }) => unpack(FS, packages, sitePackages);
const indexURL = new URL(".", import.meta.url).href;
const python = await loadPyodide({ indexURL, env: ENVIRONMENT, _makeSnapshot: true, fsInit });
python.runPython(IMPORTS);
const modules = python.runPython(`" ".join(__import__("sys").modules)`);
for (const name of Object.keys(python.loadedPackages)) delete python.loadedPackages[name]; // required for a snapshot

// Returns the path within Pyodide's API to a JavaScript object that Python refers to.
function path(value) {
  const api = python._api;
  for (const [prefix, owner] of [
    [[], api],
    [["public_api"], api.public_api],
  ]) {
    const name = Object.getOwnPropertyNames(owner).find((key) => owner[key] === value);
    if (name) return [...prefix, name];
  }
  throw new Error(`The snapshot can't store this JavaScript value: ${value}`);
}

const memory = new Blob([python.makeMemorySnapshot({ serializer: path })]);
const packed = await new Response(memory.stream().pipeThrough(new CompressionStream("gzip"))).blob();
postMessage({ memory: new FileReaderSync().readAsDataURL(packed), modules });
