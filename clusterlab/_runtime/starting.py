"""Draw a cluster's nodes in a notebook while their processes start.

The drawing is plain HTML, so it appears before the widget libraries have been imported. It isn't
animated, because the browser would compete with the starting processes for the CPU.
"""

import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from clusterlab._runtime.waiting import kernel_shell
from clusterlab.core.display.markup import Markup, html, join_html

NODES_MAX = 12
STYLE = Markup("""<style>
.cl-starting { display: flex; flex-wrap: wrap; gap: 6px 18px; align-items: center; padding: 8px 0; }
.cl-starting svg { width: 76px; height: 84px; overflow: visible; text-anchor: middle; }
.cl-starting text { fill: currentColor; font-size: 13px; }
.cl-starting circle { fill: none; stroke: var(--jp-brand-color1, #0072b2); stroke-width: 3; }
</style>""")


def drawing(names: Sequence[str]) -> Markup:
    """Return HTML that shows these nodes, each marked as starting."""
    nodes = join_html(
        html(
            t'<svg viewBox="-38 -32 76 84" role="img" aria-label="{name}: starting" '
            t'data-node="{name}" data-health="starting">'
            t'<circle r="27" pathLength="100" stroke-dasharray="17 8"/>'
            t'<text y="5" font-weight="600">{name if len(name) <= 7 else name[:6] + "…"}</text>'
            t'<text y="46">starting</text></svg>'
        )
        for name in names[:NODES_MAX]
    )
    more = f"and {len(names) - NODES_MAX} more" if len(names) > NODES_MAX else ""
    return html(t'<div class="cl-starting">{STYLE}{nodes}{more}</div>')


@contextmanager
def shown_as_starting(names: Sequence[str]) -> Iterator[None]:
    """Show these nodes in the running cell until the block ends. Elsewhere, do nothing."""
    handle = None
    if names and kernel_shell() and threading.current_thread() is threading.main_thread():
        from IPython import display  # noqa: PLC0415 - only notebooks get here

        publish: Callable[..., Any] = display.display
        handle = publish({"text/html": drawing(names)}, raw=True, display_id=True)
    try:
        yield
    finally:
        if handle is not None:
            handle.update({"text/html": ""}, raw=True)
