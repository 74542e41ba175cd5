"""The line, tree, regions and force layouts, and the partition lines between fixed nodes."""

from collections import Counter
from math import dist

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusterlab import Client, Cluster, Raft, Trace
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.sharding import SlotServer
from clusterlab.sim import Simulation
from clusterlab.views.arrangements import LayoutName, arrange, arrangements
from clusterlab.views.static.cluster_svg import HEIGHT, WIDTH
from clusterlab.views.static.layout import lay_out, voronoi
from tests.views.conftest import FIVE, Hello, TraceBuilder

REGIONS = {"eu": ["n1", "n2"], "us <img>": ["n3", "n4", "n5"]}


def names(count: int) -> list[str]:
    return [f"n{i}" for i in range(1, count + 1)]


@pytest.mark.parametrize("layout", ["ring", "line", "tree", "force"])
@pytest.mark.parametrize("count", [1, 2, 5, 12, 50])
def test_nodes_do_not_overlap_in_any_layout(layout: str, count: int) -> None:
    laid = lay_out(names(count), (), WIDTH, HEIGHT, arrange(layout, names(count)))
    places = list(laid.positions.values())
    assert len(places) == count
    for i, (x, y) in enumerate(places):
        assert laid.radius < x < WIDTH - laid.radius
        assert laid.radius < y < HEIGHT - laid.radius
        assert all(dist((x, y), other) > 2 * laid.radius for other in places[i + 1 :])


def test_the_nodes_of_a_region_lie_within_its_box() -> None:
    laid = lay_out(FIVE, (), WIDTH, HEIGHT, arrange(REGIONS, FIVE))
    for box, nodes in zip(laid.boxes, REGIONS.values(), strict=True):
        for x, y in (laid.positions[name] for name in nodes):
            assert box.x + laid.radius < x < box.x + box.width - laid.radius
            assert box.y + laid.radius < y < box.y + box.height - laid.radius


def test_a_tree_layout_is_in_heap_order() -> None:
    laid = arrange("tree", names(7))
    assert laid is not None
    heights = [laid.positions[name][1] for name in names(7)]
    assert heights[0] < heights[1] == heights[2] < heights[3] == heights[6]


def test_real_servers_use_the_tiers_in_their_trace() -> None:
    trace = Trace(servers=["a", "b", "c"], tiers=[["a"], ["b", "c"]])
    shown = arrangements("auto", ("a", "b", "c"), trace)
    assert shown["layout"] == "tiers"
    assert shown["links"] == [["a", "b"], ["a", "c"]]
    (places,) = [layout["places"] for layout in shown["layouts"] if layout["name"] == "tiers"]
    assert places["a"][0] < min(places["b"][0], places["c"][0])


def test_tiers_go_from_left_to_right_as_requests_do() -> None:
    """The tiers are users, the balancer and its servers. Identical servers form no tiers."""
    nodes = behind_balancer(servers=3, service_ms=(20, 60))
    shop = Cluster(nodes, engine="sim")
    shop.add_client(Users("users", to=("lb",)))
    laid = arrange("auto", shop.servers, shop.trace)
    assert laid is not None
    assert laid.positions["lb"][0] < min(laid.positions[name][0] for name in ("n1", "n2", "n3"))
    links = arrangements("auto", shop.servers, shop.trace)["links"]
    assert links == [["lb", "n1"], ["lb", "n2"], ["lb", "n3"], ["users", "lb"]]
    shards = Simulation(SlotServer.group(3))
    assert arrangements("auto", shards.servers, shards.trace)["links"] == [], "they only answer"
    uniform = Cluster(Raft.group(3), engine="sim")
    assert arrange("auto", uniform.servers, uniform.trace) is None


def test_a_client_is_placed_in_the_region_that_it_talks_to() -> None:
    raft = Cluster(Raft.group(5), engine="sim")
    raft.add_client(Client("fans", servers=("n1", "n2")))
    raft.add_client(Client("critic", servers=FIVE))
    laid = arrange(REGIONS, FIVE, raft.trace)
    assert laid is not None
    assert laid.positions["fans"][0] < 0.5
    assert "critic" not in laid.positions


def test_nodes_that_communicate_are_placed_close_together() -> None:
    builder = TraceBuilder()
    for _ in range(20):
        builder.send("n1", "n2", Hello())
        builder.send("n4", "n5", Hello())
    laid = arrange("force", FIVE, builder.trace)
    assert laid is not None
    at = laid.positions
    far = [dist(at[a], at[b]) for a in ("n1", "n2") for b in ("n4", "n5")]
    assert max(dist(at["n1"], at["n2"]), dist(at["n4"], at["n5"])) < min(far)


@pytest.mark.parametrize(
    ("layout", "words"),
    [
        ("circle", "no layout 'circle'. Choose one of ring, tiers, line, tree, force"),
        ({"eu": ["n1"]}, "no region for n2, n3, n4, n5"),
        ({"eu": [*FIVE, "n9"]}, "no node 'n9'"),
        ({"eu": FIVE, "us": ["n1"]}, "n1 is in two regions"),
    ],
)
def test_an_invalid_layout_gives_a_clear_error(layout: LayoutName, words: str) -> None:
    with pytest.raises((ScenarioError, UnknownName), match=words):
        arrange(layout, FIVE)


def test_the_browser_gets_all_layouts_and_starts_with_the_requested_one() -> None:
    given = arrangements(REGIONS, FIVE)
    assert given["layout"] == "regions"
    assert [layout["name"] for layout in given["layouts"]] == ["line", "tree", "force", "regions"]
    assert arrangements("ring", FIVE)["layout"] == "ring"


spots = st.tuples(st.integers(20, WIDTH - 20), st.integers(20, HEIGHT - 20))


@pytest.mark.long
@given(st.lists(spots, min_size=2, max_size=7, unique=True), st.data())
def test_partition_lines_separate_the_sides_and_avoid_nodes(
    points: list[tuple[int, int]], data: st.DataObject
) -> None:
    places = {f"n{i}": (float(x), float(y)) for i, (x, y) in enumerate(points)}
    side = {name: data.draw(st.integers(0, 1)) for name in places}
    groups = [[name for name in places if side[name] == k] for k in (0, 1)]
    walls = voronoi(places, groups, WIDTH, HEIGHT)
    assert bool(walls) == all(groups)
    for a, b in walls:
        middle = ((a[0] + b[0]) / 2, (a[1] + b[1]) / 2)
        near = sorted(dist(middle, place) for place in places.values())
        by_side = [min(dist(middle, places[name]) for name in group) for group in groups]
        assert by_side[0] == pytest.approx(by_side[1], abs=1e-6), "no side is nearer to its wall"
        assert near[0] == pytest.approx(by_side[0], abs=1e-6)


def test_a_large_force_layout_spreads_its_nodes_out():
    servers = [f"n{number}" for number in range(120)]
    laid = arrange("force", servers)
    quarters = Counter((x < 0.5, y < 0.5) for x, y in laid.positions.values())
    assert len(quarters) == 4
    assert min(quarters.values()) > 15
