"""What the game's page shares with the site's other pages: the mark, the head and the top bar."""

from collections.abc import Sequence
from importlib.metadata import metadata
from typing import Any
from urllib.parse import quote

from clusterlab._entrances import ENTRANCES, PLAY, Entrance
from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.views.page import HERE, embedded_json, script, style

MARK = HERE / "mark.svg"
PREVIEW = "images/preview.png"
"""The picture that chat apps show beside a link, relative to the site's root."""
POLICY = (
    "default-src 'none'; script-src 'self' 'unsafe-inline' 'wasm-unsafe-eval'; "
    "style-src 'unsafe-inline'; img-src 'self' data:; connect-src 'self'; frame-src 'self'"
)


def site_page(
    *,
    title: str,
    description: str,
    entrance: Entrance,
    entry: str,
    styles: Sequence[str],
    settings: dict[str, Any],
    is_on_site: bool = True,
    head: Markup = Markup(),
    before: Markup = Markup(),
    after: Markup = Markup(),
) -> Markup:
    """Return one HTML file, whose script `views/js/<entry>.js` fills the element `#clusterlab`.

    The script finds `settings` in the element `#clusterlab-data`. `head`, `before` and `after` are
    HTML for the page's head, and for above and below the script's element.
    """
    body = html(t"""<div class="clusterlab-view pl-game">
<header>{site_bar(entrance) if is_on_site else _local_bar()}</header>{before}
<div id="clusterlab"><noscript><p class="pl-notice">This page needs JavaScript.</p></noscript></div>
{after}</div>
<script type="application/json" id="clusterlab-data">{embedded_json(settings)}</script>
<script type="module">
{script(entry)}
</script>""")
    head = html(
        t'\n{preview_tags(title, description)}\n<link rel="icon" href="{_mark_url()}">{head}'
    )
    return html_document(title, body, style(*styles, "site_bar"), head=head, policy=POLICY)


def project_url(kind: str = "Homepage") -> str | None:
    """One of the project's URLs, if `make tool ARGS=set-urls` has named it."""
    urls = dict(url.split(", ", 1) for url in metadata("clusterlab").get_all("Project-URL") or ())
    return urls.get(kind)


def preview_tags(title: str, description: str, root: str = "") -> Markup:
    """Return the tags that describe a page to search engines and chat apps.

    `root` is the URL of the site's root, relative to the page. Most apps show the picture only if
    its URL is absolute, which it is once the site has a homepage.
    """
    properties = {
        "og:site_name": "clusterlab",
        "og:title": title,
        "og:description": description,
        "og:image": f"{project_url() or root}{PREVIEW}",
    }
    names = {"description": description, "twitter:card": "summary_large_image"}
    return join_html(
        (
            html(t'<meta {attribute}="{key}" content="{value}">')
            for attribute, tags in (("name", names), ("property", properties))
            for key, value in tags.items()
        ),
        "\n",
    )


def site_bar(current: Entrance | None, root: str = "") -> Markup:
    """Return the bar with the mark and the entrances. Its style sheet is `site_bar.css`."""
    links = [
        _link(entrance, f"{root}{entrance.page}", is_current=entrance == current)
        for entrance in ENTRANCES
    ]
    search = html(t'<a class="site-search" href="{root}search.html" aria-label="Search"></a>')
    return _bar(f"{root}index.html", links, search)


def _local_bar() -> Markup:
    """`clusterlab play` has no site to link to, so its bar shows the other entrances' commands."""
    commands = [
        html(t'<span class="site-command">{entrance.name}: <code>{entrance.command}</code></span>')
        for entrance in ENTRANCES
        if entrance != PLAY
    ]
    return _bar("#/levels", [_link(PLAY, "#/levels", is_current=True), *commands])


def _bar(home: str, items: Sequence[Markup], search: Markup = Markup()) -> Markup:
    brand = html(
        t'<a class="site-brand" href="{home}"><img src="{_mark_url()}" alt="">clusterlab</a>'
    )
    entrances = html(t'<nav aria-label="Ways to start">{join_html(items)}</nav>')
    return html(t'<div class="site-bar">{brand}{entrances}{search}</div>')


def _link(entrance: Entrance, url: str, *, is_current: bool) -> Markup:
    text = entrance.name
    if entrance.short_name:
        short = html(t'<span class="site-short">{entrance.short_name}</span>')
        text = html(t'<span class="site-long">{text}</span>{short}')
    current = html(t' aria-current="page"') if is_current else Markup()
    return html(t'<a href="{url}"{current}>{text}</a>')


def _mark_url() -> str:
    return f"data:image/svg+xml,{quote(MARK.read_text(encoding='utf-8').strip())}"
