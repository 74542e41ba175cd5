"""The parts and operations that a challenge allows, as HTML. The text is from their docstrings."""

import inspect
import re
from dataclasses import fields
from functools import cache

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.spec import CompareAndSet, Get, Put
from clusterlab.design import Append, Design, Increment, Part, Users
from clusterlab.interviews.challenges.challenge import DesignChallenge
from clusterlab.interviews.challenges.rules import CLIENT_SETTINGS, HARDWARE
from clusterlab.protocols.load_balancing import POLICIES
from clusterlab.views import page_frames as ui

TITLE = "Parts and settings"
PARTS: list[type[Part]] = [Users, *HARDWARE]
OPERATIONS = (Get, Put, CompareAndSet, Increment, Append)
REFUSED = ("node", "options")
_PROMPT = re.compile(r"^[>.]{3} ", re.MULTILINE)
_ARGUMENT = re.compile(r"^    (\w+): (.*(?:\n {8}.*)*)", re.MULTILINE)


@cache
def parts_reference(*, has_handler: bool) -> Markup:
    """Return a folded section, with one folded section for each part."""
    content = _paragraphs(Design)
    for part in PARTS:
        settings = join_html(
            html(t"<dt><code>{example}</code></dt><dd>{prose_html(text)}</dd>")
            for example, text in settings_of(part, has_handler=has_handler).items()
        )
        has_introduction = part is not Users and (has_handler or "handler" not in vars(part))
        introduction = _paragraphs(part) if has_introduction else Markup()
        content += ui.folded(part.__name__, html(t"{introduction}<dl>{settings}</dl>"))
    if has_handler:
        operations = join_html(
            html(
                t"<dt><code>{kind.__name__}({', '.join(inspect.signature(kind).parameters)})</code>"
                t"</dt><dd>{_paragraphs(kind)}</dd>"
            )
            for kind in OPERATIONS
        )
        content += ui.folded("Operations for a handler", html(t"<dl>{operations}</dl>"))
    return ui.folded(TITLE, content)


def settings_of(part: type[Part], *, has_handler: bool) -> dict[str, str]:
    """Describe each setting that a design may choose. The keys look like `ttl_ms=60000`."""
    defaults = {field.name: repr(field.default).replace("'", '"') for field in fields(part)}
    texts = allowed_settings(part, has_handler=has_handler)
    return {f"{name}={defaults[name]}": text for name, text in texts.items()}


def allowed_settings(
    part: type[Part], *, has_handler: bool, is_own: bool = False
) -> dict[str, str]:
    """Describe the settings by name. In a design of one's own, no challenge decides any."""
    texts: dict[str, str] = {}
    for base in part.__mro__:
        for name, text in _ARGUMENT.findall(inspect.cleandoc(base.__doc__ or "")):
            texts.setdefault(name, " ".join(text.split()))
    if "policy" in texts:  # its docstring points to the source code
        texts["policy"] = "One of " + ", ".join(f'"{name}"' for name in POLICIES) + "."
    fixed = (*REFUSED, *HARDWARE.get(part, ()), *(() if has_handler else ("handler",)))
    return {
        name: text
        for name, text in texts.items()
        if is_own or (name in CLIENT_SETTINGS if part is Users else name not in fixed)
    }


def summary_of(kind: type) -> str:
    """Return the first line of a docstring."""
    return (kind.__doc__ or "").partition("\n")[0]


def completions(challenge: DesignChallenge | None) -> dict[str, dict[str, str]]:
    """Return names with their help, by what precedes them, such as "Cache(" or "request."."""
    has_handler = challenge is None or challenge.is_audited
    classes: list[type] = [Design, *PARTS]
    names = {"": {kind.__name__: summary_of(kind) for kind in classes}}
    for kind in OPERATIONS if has_handler else ():
        arguments = ", ".join(inspect.signature(kind).parameters)
        names[""][kind.__name__] = f"yield {kind.__name__}({arguments}): {summary_of(kind)}"
    for part in PARTS:
        settings = allowed_settings(part, has_handler=has_handler, is_own=challenge is None)
        names[f"{part.__name__}("] = {f"{name}=": text for name, text in settings.items()}
    rules = " ".join(challenge.text["rules"]) if challenge else "`request.key` `request.value`"
    for owner, name in re.findall(r"`(\w+\.)(\w+)", rules):
        names.setdefault(owner, {})[name] = ""
    return names


def _paragraphs(kind: type) -> Markup:
    """Return the text of a docstring up to its arguments."""
    text = inspect.cleandoc(kind.__doc__ or "").partition("\nArgs:")[0].strip()
    return join_html(
        html(t"<pre>{_PROMPT.sub('', block)}</pre>")
        if block.startswith(">>>")
        else html(t"<p>{prose_html(block)}</p>")
        for block in text.split("\n\n")
    )
