"""HTML: the head and the content security policy of every page, and prose with code in it."""

import re

from clusterlab.core.display.markup import Markup, html, xml

SELF_CONTAINED = "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'"
"""The policy that allows a page's own scripts and styles, and blocks all network requests."""


def html_document(
    title: str,
    body: Markup,
    css: str,
    *,
    head: Markup = Markup(),
    policy: str | None = SELF_CONTAINED,
    color_scheme: str = "light dark",
) -> Markup:
    """Return a complete page. `css` is trusted, so it must not contain text from users.

    Args:
        head: More HTML for the end of the head.
        policy: The content security policy, or None if the server sends it as a header.
        color_scheme: "light" for a page that ignores the browser's dark mode.
    """
    policy_tag = xml(t'<meta http-equiv="Content-Security-Policy" content="{policy}">\n')
    return html(t"""<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
{policy_tag if policy else ""}<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="{color_scheme}">
<title>{title}</title>
<style>{Markup(css)}</style>{head}
</head>
<body>
{body}
</body>
</html>
""")


def prose_html(text: str) -> Markup:
    """Escape text, and show what is between backticks as code."""
    return Markup(re.sub(r"`([^`]+)`", r"<code>\1</code>", html(t"{text}")))
