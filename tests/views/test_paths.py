"""`show(trace, path=...)` highlights a chain of events in the space-time diagram."""

import networkx as nx
import pytest

from clusterlab import Cluster, Network, Raft, show
from clusterlab.core.errors import TraceError
from clusterlab.exports import happens_before
from clusterlab.views.paths import hops_of


def path_of_write(number):
    cluster = Cluster(Raft.group(3), engine="sim", network=Network(delay_ms=(7, 7)))
    cluster.put("x", 1)
    cluster.put("x", 2)
    cluster.finish(2000)
    write, graph = cluster.history.ok()[number], happens_before(cluster.trace)
    return cluster.trace, nx.shortest_path(graph, write.invoke_seq, write.return_seq, "slack_ms")


def test_messages_and_waits_add_up_to_the_latency_of_a_write_that_was_retried():
    trace, path = path_of_write(0)
    hops = [(hop["name"], hop["to"][1] - hop["from"][1]) for hop in hops_of(trace, path)]
    assert {round(ms) for name, ms in hops if name != "wait"} == {7}
    assert max(ms for name, ms in hops if name == "wait") >= 20
    assert sum(ms for _, ms in hops) == pytest.approx(trace[path[-1]].at_ms - trace[path[0]].at_ms)


def test_anything_but_a_chain_of_events_is_refused():
    trace, path = path_of_write(1)
    for wrong in (
        [],
        path[::-1],
        ["n1", "n2"],
        [0, len(trace)],
        [e.seq for e in trace.of("start")],
    ):
        with pytest.raises(TraceError, match="Pass a path of happens_before"):
            show(trace, path=wrong)


@pytest.mark.long
@pytest.mark.browser
def test_the_diagram_opens_on_the_path_and_labels_it(show_page):
    trace, path = path_of_write(1)
    screen = show_page(trace, message=show(trace, path=path)._recorded())
    assert "hops" not in trace.meta
    texts = screen.js("""(() => {
      const { view: shown, drawing } = view.spaceTime, texts = [];
      shown.c.fillText = (text, x) => x > 0 && x < shown.width && texts.push(text);
      drawing.draw(shown);
      return texts;
    })()""")
    assert texts.count("7.0 ms") == 4
    assert {"Total: 28.0 ms", "Request", "AppendEntries", "AppendReply", "Reply"} <= {*texts}
