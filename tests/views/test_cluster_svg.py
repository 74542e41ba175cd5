import xml.etree.ElementTree as ET

from clusterlab import Link, Trace
from clusterlab.views.palette import role_style
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import HEIGHT, WIDTH, cluster_svg
from clusterlab.views.static.layout import lay_out
from tests.views.conftest import FIVE, Alarm, Hello, TraceBuilder

SVG = "{http://www.w3.org/2000/svg}"
HOSTILE = "<img src=x onerror=alert(1)>\"'&]]>"


def drawn(trace: Trace) -> ET.Element:
    return ET.fromstring(cluster_svg(State.of(trace)))


def texts(svg: ET.Element) -> list[str]:
    return [text.text or "" for text in svg.iter(f"{SVG}text")]


def test_five_nodes_with_role_label_and_crown(builder: TraceBuilder) -> None:
    builder.set_state("n1", "leader", 2, "view 2 · 7 done")
    builder.set_state("n2", "leader", 3, "2 done")
    builder.add("n2", "set_timer", timer=Alarm(), after_ms=100.0)
    svg = drawn(builder.trace)
    nodes = [g for g in svg.iter(f"{SVG}g") if g.get("class") == "node"]
    assert [node.get("data-node") for node in nodes] == list(FIVE)
    assert {"leader · epoch 3", "2 done"} <= set(texts(svg))
    assert "leader" in texts(svg), "an epoch that the label tells is not told twice"
    leaders = "n1 is the leader in view 2, n2 is the leader in epoch 3"
    assert svg.get("aria-label") == f"Five nodes at 0 ms: {leaders}."
    assert [c for c in svg.iter(f"{SVG}circle") if c.get("class") == "timer"]


def test_text_from_a_trace_is_never_markup() -> None:
    builder = TraceBuilder([HOSTILE, "n2"], (f"c{HOSTILE}",))
    builder.set_state(HOSTILE, HOSTILE, 1, HOSTILE)
    builder.send("n2", HOSTILE, HOSTILE)
    svg = drawn(builder.trace)
    assert {part.tag.removeprefix(SVG) for part in svg.iter()} <= {
        "svg", "title", "rect", "path", "g", "circle", "polygon", "text", "line",
    }  # fmt: skip
    assert any(HOSTILE[:20] in text for text in texts(svg))
    assert all(not name.startswith("on") for part in svg.iter() for name in part.attrib)


def test_faults_are_drawn(builder: TraceBuilder) -> None:
    builder.add("n1", "kill", effects=None)
    builder.add("n1", "restart", disk="lose")
    builder.add("n1", "kill", effects=None)
    builder.add("n2", "pause")
    builder.add("n3", "isolate")
    builder.add("n4", "save", values={"x": 1})
    builder.add("n5", "skew", offset_ms=-500, rate=1.5)
    builder.add(None, "partition", groups=(("n1", "n2"), ("n3", "n4", "n5")))
    builder.add(None, "link", **Link("n1", "n2", delay_ms=(200, 400), loss=0.5).data())
    builder.add(None, "link", **Link("n3", "n4", block=True).data())
    held = builder.send("n4", "n5", Hello())
    builder.add("n4", "duplicate", cause=held, dst="n5", msg=Hello(), delay_ms=9.0)
    builder.add(None, "hold_message", message=held)
    regions = {"eu": FIVE[:2], "us <img>": FIVE[2:]}
    svg = ET.fromstring(cluster_svg(State.of(builder.trace), regions))
    words = {
        "blocked",
        "crashed",
        "paused",
        "isolated",
        "−500 ms ×1.5",
        "loses 50%",
        "takes 200 to 400 ms",
    }
    assert words | {"us <img>"} <= set(texts(svg))
    classes = [part.get("class") for part in svg.iter()]
    assert [classes.count(part) for part in ("wall", "disk", "region", "message")] == [1, 2, 2, 2]
    paths = [part.get("d") or "" for part in svg.iter(f"{SVG}path")]
    assert any(d.startswith("M-10.5") for d in paths), "bars beside the message that is held"


def test_a_line_separates_the_sides_of_a_partition() -> None:
    partitioned = lay_out(FIVE, (("n1", "n2"), ("n3", "n4", "n5")), WIDTH, HEIGHT)
    x = {name: partitioned.positions[name][0] for name in FIVE}
    left, right = max(x["n1"], x["n2"]), min(x["n3"], x["n4"], x["n5"])
    assert all(left < x < right for wall in partitioned.partition_lines for x, _ in wall)


ROLES_TOGETHER = """leader follower candidate pre-candidate
proposer acceptor learner
leader backup manager power
leader backup witness disk
leader backup lock disk
balancer server"""


def test_roles_without_a_style_of_their_own_get_different_colors_in_a_run() -> None:
    roles = ["follower", "waiting", "inside", *(f"phase {number}" for number in range(0, 40, 8))]
    styles = [role_style(role, roles) for role in roles]
    assert len({style.color for style in styles}) == len(roles)
    assert styles[:3] == [role_style(role, roles[:3]) for role in roles[:3]], "no style changes"
    assert role_style("waiting") != role_style("manager"), "which may appear later"


def test_roles_that_appear_together_look_different() -> None:
    """The roles of one cluster each, as the labs show them."""
    for line in ROLES_TOGETHER.splitlines():
        styles = [role_style(role) for role in line.split()]
        assert len({style.color for style in styles}) == len(styles), line
        assert len({style[2:4] for style in styles}) == len(styles), line
