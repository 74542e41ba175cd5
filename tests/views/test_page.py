import json
import re
from pathlib import Path

import pytest

import clusterlab.views
from clusterlab.core.errors import TraceError
from clusterlab.core.trace import Trace
from clusterlab.views import save_html
from clusterlab.views.page import page, replay_message, script, style
from clusterlab.views.state import State, describe_state
from tests.views.conftest import FIVE, Alarm, Hello, TraceBuilder
from tools import bundle

FOLDER = Path(clusterlab.views.__file__).parent


def data_of(text: str) -> dict[str, object]:
    inside = re.search(r'<script type="application/json" id="clusterlab-data">(.*?)</script>', text)
    assert inside is not None
    read = json.loads(inside[1])
    assert isinstance(read, dict)
    return read


def test_the_page_is_self_contained(builder: TraceBuilder, tmp_path: Path) -> None:
    builder.at(7).send("n1", "n2", Hello("</script><b>"))
    text = save_html(builder.trace, tmp_path / "run.html").read_text(encoding="utf-8")
    assert "default-src 'none'" in text
    addresses = set(re.findall(r"https?://[^\s\"'`)]+", text))
    assert addresses == {"http://www.w3.org/2000/svg"}, "the name of SVG is no address to fetch"
    assert not re.search(r"<link|@import|\bimport\s*\(|src\s*=\s*[\"']|url\((?!#)", text)
    data = data_of(text)
    assert (data["live"], data["servers"]) == (False, list(FIVE))
    assert len(json.loads(str(data["records"]))) == len(builder.events)
    assert "</script><b>" not in text
    assert describe_state(State.of(builder.trace)) in text
    assert "<title>&lt;b&gt;</title>" in page(replay_message(builder.trace), "<b>", "")


def test_the_page_of_a_long_run_has_the_newest_events_and_the_earlier_state(
    builder: TraceBuilder,
) -> None:
    builder.set_state("n1", "leader", 1)
    builder.add("n1", "set_timer", timer=Alarm(), after_ms=1000.0)
    builder.add("n5", "kill", effects=None)
    for time in range(100):
        builder.deliver(builder.at(time).send("n1", "n2", Hello()))
    data = replay_message(builder.trace, limit=20)
    assert data["left_out"] == len(builder.events) - 20
    assert len(json.loads(data["records"])) == 20
    kinds = [r["kind"] for r in json.loads(data["base"])]
    assert sorted(kinds) == ["kill", "set_timer", "start", "start", "start", "start", "state"]
    assert data["roles"] == ["leader"]


def test_a_handwritten_trace_needs_no_list_of_servers() -> None:
    trace = Trace()
    first = trace.append(0, "a", "send", {"dst": "b", "msg": "hello", "delay_ms": 3})
    trace.append(3, "b", "deliver", {"src": "a", "msg": "hello"}, cause=first)
    data = replay_message(trace)
    assert data["servers"] == ["a", "b"]


def test_a_page_that_cannot_be_written_says_why(builder: TraceBuilder, tmp_path: Path) -> None:
    with pytest.raises(TraceError, match="a file in a folder"):
        save_html(builder.trace, tmp_path / "missing" / "run.html")


def test_the_view_knows_no_protocol() -> None:
    files = [p for p in FOLDER.rglob("*") if p.suffix in (".py", ".js", ".css")]
    files = [p for p in files if p.parent != bundle.BUNDLES]
    files.remove(FOLDER / "palette.py")  # how each role and each message looks
    files.remove(FOLDER / "js" / "search.js")  # its terms are words
    # On the pages of a room, guests vote, not nodes.
    files = [p for p in files if p.stem not in ("guest", "screen") and p.parent.name != "room"]
    assert len(files) > 15
    words = re.compile(
        r"(?i)(?<!d)raft|paxos|\bterms?\b|ballot|\bvotes?\b|voted|follower|candidate"
    )
    found = [(p.name, m[0]) for p in files for m in words.finditer(p.read_text(encoding="utf-8"))]
    assert found == []


SHARED_CLASSES = {
    *("cl-caption", "cl-chaptertext", "cl-harms", "cl-movestitle", "cl-movetext", "cl-spoken"),
    *("cl-transport", "pl-actions", "pl-small", "pl-spoken"),
}


def test_no_two_components_share_a_class_by_accident() -> None:
    """All views of a notebook share their style sheets. Different tags suggest different uses."""
    created = re.compile(r'''(?:html|svg)\(\s*"(\w+)",\s*\{\s*class: "([^"]+)"''')
    uses: dict[str, set[tuple[Path, str]]] = {}
    for path in (FOLDER / "js").rglob("*.js"):
        for tag, names in created.findall(path.read_text(encoding="utf-8")):
            for name in names.split():
                uses.setdefault(name, set()).add((path, tag))
    shared = {
        name
        for name, places in uses.items()
        if len({path for path, _ in places}) > 1 and len({tag for _, tag in places}) > 1
    }
    assert shared == SHARED_CLASSES


def test_no_descendant_of_the_view_is_styled_by_what_else_the_view_has() -> None:
    """The browser would restyle such elements in every frame. Set an attribute instead."""
    rule = r"\.clusterlab-view(?:\[[^\]]*\])*:has\([^{>\n]*\) [^>{\n]+\{"
    assert re.findall(rule, style()) == []


def test_the_bundles_were_built_from_the_current_sources() -> None:
    assert (bundle.BUNDLES / bundle.CHECKSUM).read_text("utf-8") == bundle.checksum(), bundle.STALE


def test_the_scripts_never_parse_text_as_html() -> None:
    writes_html = r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\("
    assert not re.search(writes_html, script())
    assert ".cl-node" in style()
