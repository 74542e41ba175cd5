"""The styles and scripts of a page with slides, and the policy that lets no other script run."""

from base64 import b64encode
from functools import cache
from hashlib import sha256
from importlib.resources import files

from clusterlab.core.display.document import SELF_CONTAINED
from clusterlab.core.display.markup import Markup
from clusterlab.views.page import style


def room_style() -> str:
    """Return the style sheets of a room's pages."""
    return style() + style("guest", "screen", "close_up")


@cache
def plotly_script() -> Markup:
    """Return the installed copy of Plotly's script."""
    return Markup((files("plotly") / "package_data" / "plotly.min.js").read_text(encoding="utf-8"))


@cache
def policy_for(*scripts: str) -> str:
    """Return a content security policy under which nothing in a slide can run as a script."""
    digests = (b64encode(sha256(text.encode()).digest()).decode() for text in scripts)
    allowed = " ".join(f"'sha256-{digest}'" for digest in digests)
    policy = SELF_CONTAINED.replace("script-src 'unsafe-inline'", f"script-src {allowed}")
    return f"{policy}; img-src data:"
