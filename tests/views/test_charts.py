"""Charts: what they show is what the trace says."""

import json
from collections import Counter

import pytest

from clusterlab import WORLD, Cluster, Get, Put, Raft, Trace, charts
from clusterlab.core.errors import ScenarioError
from clusterlab.core.history import History
from clusterlab.exports import reachability
from clusterlab.views.charts.chart import END, INKED, MIME, apply_page_theme
from tests.replay.runs import failover


def written(*events: tuple[float, str | None, str, dict[str, object]]) -> Trace:
    trace = Trace(clients=["c"])
    for event in events:
        trace.append(*event)
    return trace


def invoke(at_ms: float, client: str = "c") -> tuple[float, str, str, dict[str, object]]:
    return (at_ms, client, "invoke", {"operation": Get("x")})


def complete(
    at_ms: float, outcome: str = "ok", client: str = "c"
) -> tuple[float, str, str, dict[str, object]]:
    return (at_ms, client, "return", {"outcome": outcome, "value": None})


@pytest.fixture(scope="module")
def trace() -> Trace:
    return failover().trace


# --- gaps and bands ---


@pytest.mark.parametrize(
    ("events", "gaps"),
    [
        (
            (
                invoke(10),
                complete(30),
                invoke(100),
                complete(150, "fail"),
                invoke(160),
                complete(400),
            ),
            [(100, 400), (10, 30)],
        ),
        (
            (invoke(0), complete(10), invoke(1000), complete(1010), (2000, "n", "fire", {})),
            [(0, 10), (1000, 1010)],
        ),
        (
            (invoke(0, "a"), invoke(5, "b"), complete(10, client="a"), complete(90, client="b")),
            [(10, 90), (0, 10)],
        ),
        ((invoke(0), (500, "n", "fire", {})), [(0, 500)]),
        ((invoke(0), (20, "c", "kill", {}), (500, "n", "fire", {})), [(0, 20)]),
        (
            (
                invoke(0, "a"),
                (5, "a", "kill", {}),
                invoke(40),
                complete(70),
                (500, "n", "fire", {}),
            ),
            [(40, 70), (0, 5)],
        ),
        ((invoke(0), invoke(40), complete(70), (500, "n", "fire", {})), [(0, 70)]),
    ],
    ids=[
        "until a success",
        "none without wishes",
        "while another waits",
        "to the end",
        "until who waits is down",
        "the dead do not wait",
        "one that was broken off",
    ],
)
def test_a_gap_lasts_from_a_request_to_the_next_success(events, gaps) -> None:
    run = written(*events)
    assert charts.gaps(run) == [charts.Gap(*gap) for gap in gaps]
    assert charts.gaps(run, at_least_ms=50) == [
        charts.Gap(begin, end) for begin, end in gaps if end - begin >= 50
    ]


def test_a_fault_is_a_band_for_as_long_as_it_lasts() -> None:
    run = written(
        (10, "n1", "pause", {}),
        (20, "n1", "kill", {}),
        (30, None, "partition", {"groups": ()}),
        (40, "n2", "isolate", {}),
        (50, None, "heal", {}),
        (60, "n1", "restart", {}),
        (70, "n3", "kill", {}),
        (80, "n3", "kill", {}),
        (90, "n2", "fire", {}),
    )
    assert charts.bands(run) == [
        charts.Band("n1 is paused", 10, 20),
        charts.Band("n1 is down", 20, 60),
        charts.Band("network fault", 30, 50),
        charts.Band("n3 is down", 70, 90),
    ]


# --- charts ---


@pytest.mark.long
def test_every_completed_operation_is_a_point(trace: Trace) -> None:
    figure = charts.operations(trace)
    points = sorted((x, y) for line in figure.data for x, y in zip(line.x, line.y, strict=True))
    ended = [op for op in History.of(trace) if op.returned_ms is not None]
    wanted = sorted((round((op.returned_ms or 0) / 1000, 6), op.latency_ms) for op in ended)
    assert points == wanted
    assert len(figure.layout.shapes) == len(charts.bands(trace)) > 1
    assert figure.layout.title.subtitle.text.startswith(f"{len(History.of(trace)):,} operations")
    run = written(
        invoke(0), complete(10), invoke(20), complete(30, "fail"), invoke(40), complete(50, "info")
    )
    lines = charts.operations(run).data
    assert len({line.marker.symbol for line in lines}) == len({line.name for line in lines}) == 3


MARKUP = "<img src=x onerror=alert(1)>"


def test_values_are_shown_as_text_not_as_html() -> None:
    call = {"operation": Put(MARKUP, "<b>")}
    mail = {"src": MARKUP, "msg": MARKUP}
    run = written(
        (0, "c", "invoke", call),
        complete(5),
        (6, MARKUP, "state", {"role": MARKUP, "epoch": MARKUP}),
        (7, MARKUP, "send", {"dst": MARKUP, "msg": MARKUP, "delay_ms": 1.0}),
        (8, MARKUP, "deliver", mail),
        (9, MARKUP, "kill", {}),
        (10, MARKUP, "restart", {}),
    )
    for chart in (
        *(charts.operations, charts.availability, charts.outages),
        *(charts.messages, charts.queues, charts.roles),
    ):
        drawn = json.loads(chart(run).to_json())
        del drawn["layout"]["meta"]  # the summary, which is shown as plain text
        assert "<img" not in json.dumps(drawn), chart.__name__
        assert "<img" not in chart(run)._repr_mimebundle_()["image/svg+xml"], chart.__name__
    (line,) = charts.operations(run).data
    assert "&lt;img" in line.text[0]


def test_a_notebook_gets_data_and_a_summary_without_network_access(trace: Trace) -> None:
    from IPython.core.formatters import DisplayFormatter

    chart = charts.operations(trace)
    bundle, _ = DisplayFormatter().format(chart)
    assert set(bundle) == {MIME, "image/svg+xml", "text/plain"}
    assert bundle["text/plain"] == chart.summary == repr(chart)
    assert chart.summary.startswith("Operations: ")
    assert bundle[MIME]["data"]

    # All text uses the page's color.
    chart.add_heatmap(z=[[1]], colorbar={"title": "waiting"})
    figure = apply_page_theme(json.loads(chart.to_json()))
    layout, scale = figure["layout"], figure["data"][-1]["colorbar"]
    labels = layout["yaxis"]["ticktext"]
    assert {f"{INKED}0.05{END}", f"{INKED}2,000{END}"} <= set(labels)
    for text in (*labels, layout["title"]["text"], scale["title"]["text"]):
        assert text.startswith(INKED)
        assert text.count(INKED) == text.count(END) == 1
    assert layout["xaxis"]["tickprefix"] == scale["tickprefix"] == INKED


def test_an_outage_is_a_gap_between_one_mark_per_acknowledged_operation(trace: Trace) -> None:
    figure = charts.availability(trace, gap_ms=100)
    (marks,) = figure.data
    assert len(marks.x) == len(list(History.of(trace).ok()))
    highlighted = [shape for shape in figure.layout.shapes if shape.line.width]
    assert len(highlighted) == len(charts.gaps(trace, 100)) > 0
    assert not [x for x in marks.x for shape in highlighted if shape.x0 < x < shape.x1]
    longest = charts.gaps(trace)[0]
    assert f"{longest.ms:,.0f} ms" in figure.summary
    assert longest.ms > 150, "the leader's death is the outage"
    calm = charts.availability(written(invoke(0), complete(5)))
    assert "no outage longer than 150 ms" in calm.layout.title.subtitle.text


def test_a_chart_zooms_to_the_faults_and_omits_idle_time() -> None:
    """A crash at 300 s and a restart at 301 s, in ten minutes: 2 s on each side is enough."""
    run = written(invoke(10), complete(30), (300_000, "n1", "kill", {}),
                  (301_000, "n1", "restart", {}),
                  invoke(600_000), complete(600_020))  # fmt: skip
    assert charts.availability(run).layout.xaxis.range == (298, 303)
    assert charts.availability(run, since_ms=5, until_ms=99_000).layout.xaxis.range == (0.005, 99)
    assert charts.availability(run, since_ms=5, until_ms=99_000).data[0].x == (0.03,)


class Growing(Trace):
    """A trace that gets a new event each time it is read."""

    def __iter__(self):
        yield from tuple(self.events)
        self.append(self.events[-1].at_ms + 1000, "n1", "note", {"name": "later", "data": None})


@pytest.mark.parametrize("draw", [charts.availability, charts.messages])
def test_a_growing_trace_is_drawn_from_a_snapshot(trace: Trace, draw) -> None:
    grows = Growing(**trace.meta)
    grows.events = trace.events.copy()
    assert draw(grows).data == draw(trace).data


def test_an_outage_is_a_bar_as_long_as_it_lasted(trace: Trace) -> None:
    bars, lost = charts.outages(trace, gap_ms=100).data
    gaps = charts.gaps(trace, 100)
    unfinished = {trace[-1].at_ms: "at least "}
    assert list(bars.text) == [f"{unfinished.get(g.until_ms, '')}{g.ms:,.0f} ms" for g in gaps]
    assert list(bars.x) == [pytest.approx(gap.ms / 1000, abs=1e-6) for gap in gaps]
    assert len(lost.x) == 0, "this cluster keeps what it acknowledges"
    assert "writes lost: 0" in charts.outages(trace).summary


def put(at_ms: float, value: object) -> list[tuple[float, str, str, dict[str, object]]]:
    call = {"operation": Put("x", value)}
    return [(at_ms, "c", "invoke", call), complete(at_ms + 5)]


def test_an_acknowledged_write_that_the_last_read_misses_is_lost() -> None:
    read = {"outcome": "ok", "value": 1}
    run = written(*put(0, 1), *put(10, 2), *put(20, 3), invoke(30), (35, "c", "return", read))
    chart = charts.outages(run)
    assert list(chart.data[1].x) == [0.015, 0.025]
    assert "writes lost: 2" in chart.summary
    later = written(*put(0, 1), invoke(10), (15, "c", "return", read), *put(20, 2))
    assert "writes lost: 0 (1 more" in charts.outages(later).summary
    known = charts.outages(later, lost=History.of(later).ok()[:1])
    assert list(known.data[1].x) == [0.005], "an experiment may know it better"


def test_a_queue_grows_with_each_send_and_shrinks_with_each_delivery() -> None:
    run = Trace(servers=["a", "b"])
    sent = [run.append(at, "a", "send", {"dst": "b", "msg": "m"}) for at in (10, 20, 150)]
    run.append(160, "b", "deliver", {"src": "a", "msg": "m"}, sent[0])
    run.append(320, "b", "drop", {"src": "a", "msg": "m", "why": "lost"}, sent[1])
    run.append(390, "b", "deliver", {"src": "a", "msg": "m"}, sent[2])
    run.append(510, "a", "fire", {})
    chart = charts.queues(run, every_ms=100)
    assert {line.name: list(line.y) for line in chart.data} == {
        "a": [0, 0, 0, 0, 0, 0, 0],
        "b": [2, 3, 2, 2, 0, 0, 0],
    }
    assert chart.data[0].x[-2:] == (0.5, 0.51), "the last window is drawn, too"
    assert "3 in flight to b" in chart.summary


def test_messages_are_counted_by_type_and_drops_separately(trace: Trace) -> None:
    figure = charts.messages(trace)
    arrived = Counter(
        type(event.data["msg"]).__name__
        for event in trace.of("deliver")
        if event.data["src"] != WORLD
    )
    lost = len(trace.of("drop"))
    assert {bar.name: sum(bar.y) for bar in figure.data} == {**arrived, "lost": lost}


def test_role_periods_are_contiguous(trace: Trace) -> None:
    figure = charts.roles(trace)
    rows: dict[str, list[tuple[float, float, str]]] = {}
    for bar in figure.data:
        rows.setdefault(bar.y[0], []).append((bar.base[0], bar.x[0], bar.name))
    assert set(rows) == {"n1", "n2", "n3"}, "clients have no row"
    end = trace.events[-1].at_ms / 1000
    for spans in rows.values():
        assert sum(length for _, length, _ in spans) == pytest.approx(end)
    (died,), (back,) = trace.of("kill"), trace.of("restart")
    dead = [span for span in rows[died.node or ""] if span[2] == charts.DEAD]
    ((begin, length, _),) = dead
    assert (begin, begin + length) == pytest.approx(
        (died.at_ms / 1000, back.at_ms / 1000), abs=1e-5
    )
    assert figure.layout.title.subtitle.text.startswith(f"leaders: {died.node}, ")
    assert figure.summary.endswith("; 1 leader change.")


def test_each_alert_has_a_row_with_its_firing_periods() -> None:
    def noted(at_ms: float, node: str, name: str, data: object) -> tuple[float, str, str, dict]:
        return (at_ms, node, "note", {"name": name, "data": data})

    trace = written(
        *(noted(minute, "m", "measured", (minute, 10, minute // 60)) for minute in range(180)),
        noted(60, "soon", "rings", 60),
        noted(90, "soon", "is quiet", 90),
        noted(150, "soon", "rings", 150),
    )
    trace.meta["classes"] = dict.fromkeys(("m", "soon", "never"), "Alarm")
    figure = charts.alarms(trace, hours=2.75)
    line, *rows = figure.data
    assert max(line.y) == 20
    spans = {row.y[0]: [*zip(row.base, row.x, strict=True)][1:] for row in rows}
    assert spans == {"soon": [(1.0, 0.5), (2.5, 0.25)], "never": []}
    assert figure.summary == "Alerts: soon fired twice, never never fired."


def test_roles_are_counted_in_a_large_cluster() -> None:
    names = [f"n{number}" for number in range(30)]
    events = [(0, name, "state", {"role": "calm"}) for name in names]
    events += [(100 * at, name, "state", {"role": "alarmed"}) for at, name in enumerate(names, 1)]
    figure = charts.roles(written(*events, (4_000, "n0", "kill", {}), (5_000, "n1", "start", {})))
    counts = {line.name: (line.y[0], line.y[-1]) for line in figure.data}
    assert counts == {"calm": (30, 0), "alarmed": (0, 29), charts.DEAD: (0, 1)}
    assert figure.layout.title.subtitle.text == "at the end of the run: 29 alarmed, 1 crashed"


def test_a_trace_that_has_nothing_to_show_says_so() -> None:
    silent = written((0, "n", "start", {}))
    for chart, advice in {
        **dict.fromkeys((charts.operations, charts.availability, charts.outages), "Add a client"),
        charts.alarms: "no measurements",
        charts.roles: "Add a status",
    }.items():
        with pytest.raises(ScenarioError, match=advice):
            chart(silent)
    with pytest.raises(ScenarioError, match="above 0"):
        charts.messages(silent, every_ms=0)
    assert charts.messages(silent).layout.meta["says"].startswith("Messages: 0 delivered")


def test_availability_can_have_a_row_for_each_client():
    run = written(invoke(0), complete(5), invoke(10, "d"), complete(15, client="d"))
    assert charts.availability(run, by_client=True).data[0].y == ("c", "d")
    assert charts.availability(run).data[0].y == ("Get", "Get")


def test_simultaneous_faults_share_one_frame_above_the_roles() -> None:
    links = [(100, None, "link", {"src": a, "dst": b, "block": True}) for a, b in ("ab", "ba")]
    states = [(at_ms, "a", "state", {"role": "leader"}) for at_ms in (0, 500)]
    layout = charts.roles(written(states[0], *links, states[1])).layout
    assert len(layout.shapes) == 1
    assert [note.text for note in layout.annotations] == ["a to b: blocked, b to a: blocked"]


def test_a_network_chart_draws_each_link_by_the_directions_in_which_it_works() -> None:
    cluster = Cluster(Raft.group(3), engine="sim")
    assert "every node reaches every other" in charts.links(reachability(cluster.trace)).summary
    for src, dst in (("n1", "n3"), ("n3", "n1"), ("n3", "n2")):
        cluster.link(src, dst, block=True)
    chart = charts.links(reachability(cluster.trace))
    *lines, nodes = chart.data
    names = dict(zip(zip(nodes.x, nodes.y, strict=True), nodes.text, strict=True))
    ends = {line.name: [names[line.x[i], line.y[i]] for i in (0, 1)] for line in lines}
    assert ends == {"link": ["n1", "n2"], "no link": ["n1", "n3"], "one-way link": ["n2", "n3"]}
    assert chart.summary == "Network: no link between n1 and n3 or from n3 to n2."
    with pytest.raises(ScenarioError, match="needs a graph"):
        charts.links(cluster.trace)
