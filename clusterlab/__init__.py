"""clusterlab: learn how clusters work by running them, breaking them and writing their protocols.

Most programs need only the names in this module: `from clusterlab import Cluster, Raft, watch`.
Importing it is fast and starts no processes, because each name is loaded on first use.
"""

import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any

import lazy_loader

from clusterlab.core.display.tables import set_drawing_source, set_renderer

if TYPE_CHECKING:
    from clusterlab.core.trace import Trace

# The names are listed in __init__.pyi, which type checkers read too.
_load, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)

# lazy_loader looks each name up in its package, which has a submodule only once that is imported.
_PACKAGE_OF_MODULE = {
    "charts": "views",
    "draw": "core.display",
    "faults": "core",
    "interview": "interviews",
    "load_balancing": "protocols",
}


def __getattr__(name: str) -> Any:
    """Load a public name on first use (PEP 562)."""
    if name == "__version__":
        return import_module("importlib.metadata").version("clusterlab")
    if name in _PACKAGE_OF_MODULE:
        import_module(f"clusterlab.{_PACKAGE_OF_MODULE[name]}.{name}")
    return _load(name)


def _draw(value: object) -> str | None:
    """Return an SVG drawing of a value. The views are loaded on the first call."""
    svg: str | None = import_module("clusterlab.views").svg_of(value)
    return svg


def _compute_drawings(trace: "Trace") -> dict[str, Any] | None:
    """Return what the nodes hold over a run, for its file. The code is loaded on the first call."""
    stored: dict[str, Any] | None = import_module("clusterlab.replay.drawings").for_file(trace)
    return stored


if sys.platform == "win32":
    import_module("clusterlab._runtime.windows").tolerate_code_page()
set_drawing_source(_compute_drawings)
set_renderer(_draw)
if "IPython" in sys.modules:
    import_module("clusterlab.notebook.guide").load_in_current_kernel()
