"""How a design connects and places its parts, and what it says about designs that make no sense."""

import pytest

from clusterlab import Cluster, Get, Put
from clusterlab.core.errors import BadValue, ScenarioError
from clusterlab.design import (
    AppServers,
    Cache,
    Database,
    Design,
    Increment,
    LoadBalancer,
    RateLimiter,
    Requirements,
    Spike,
    Users,
)
from clusterlab.protocols.load_balancing import POLICIES, Balancer, Server

USERS, APP, DB = Users(), AppServers(2), Database()


def test_parts_are_connected_in_the_order_in_which_they_are_listed():
    design = Design(USERS, Users(name="bots"), RateLimiter(), LoadBalancer(), APP, DB)
    assert design.links() == [
        ("users", "limiter"),
        ("bots", "limiter"),
        ("limiter", "lb"),
        ("lb", "app"),
        ("app", "db"),
    ]


@pytest.mark.parametrize(
    "front",
    [
        (),
        (APP,),
        (RateLimiter(),),
        (LoadBalancer(2), RateLimiter(machines=2, shared=True), APP),
        (LoadBalancer(), RateLimiter(), LoadBalancer(name="inner"), APP),
        (AppServers(name="gateway"), LoadBalancer(), APP),
        *((LoadBalancer(policy=policy), APP) for policy in POLICIES),
    ],
    ids=repr,
)
def test_any_chain_of_parts_reaches_the_database(front):
    design = Design(Users(0), *front, Database(shards=2, replicas=2))
    cluster = design.start(engine="sim")
    for key in "abcd":
        cluster.invoke("users", Put(key, key.upper()))
    assert [cluster.invoke("users", Get(key)) for key in "abcd"] == [*"ABCD"]
    assert design["db"].contents(cluster) == dict(zip("abcd", "ABCD", strict=True))
    assert all(cluster.state(primary)["data"] for primary in ("db1a", "db2a"))


def test_two_raft_databases_have_their_own_names_and_leaders():
    raft = {"replicas": 3, "replication": "raft"}
    design = Design(
        Users(0, to="one"),
        Users(0, name="others", to="two"),
        Database(name="one", **raft),
        Database(name="two", **raft),
    )
    cluster = Cluster(design.nodes(), engine="sim", network=design.network)
    cluster.invoke("users", Put("x", 1))
    assert (cluster.invoke("users", Get("x")), cluster.invoke("others", Get("x"))) == (1, None)
    assert design["two"].primaries(cluster) == ["two1a"]
    assert cluster.leader() in ("one1a", "two1a")


def test_put_and_get_enter_a_design_where_its_first_users_do():
    cluster = Design(Users(0), LoadBalancer(), APP, DB).start(engine="sim")
    cluster.put("x", 1)
    assert cluster.compare_and_set("x", 1, 2, client="c2")
    assert cluster.get("x") == 2
    assert cluster.state("lb1")["turn"] == len(cluster.history) == 3


def test_a_design_prints_as_the_code_that_creates_it():
    design = Design(Users(5), LoadBalancer(), APP, Database(replicas=2), zones=["us", "eu"])
    assert eval(repr(design)).parts == design.parts
    assert design.replace("app", machines=5).machines == design.machines + 3 == 8


def test_machines_take_turns_among_zones_and_fail_with_them():
    design = Design(USERS, AppServers(4), Database(replicas=3), zones=["us/a", "us/b", "eu/a"])
    assert design.machines_in("us/a") == ("app1", "app4", "db1a")
    assert design.machines_in("eu") == ("app3", "db1c")
    assert design.machines_in("db") == ("db1a", "db1b", "db1c")
    cluster = design.start(engine="sim")
    design.fail(cluster, "us")
    up = [node for node in cluster.servers if cluster.health(node) == "up"]
    assert up == ["app3", "db1c", "db1-manager"]
    with pytest.raises(ScenarioError, match="Did you mean us/a"):
        design.fail(cluster, "us-a")


def test_the_delay_between_regions_outlasts_faults_and_healing():
    design = Design(
        Users(0, region="asia"), AppServers(service_ms=0), region_delay_ms={("us", "asia"): 70}
    )
    cluster = design.start(engine="sim")
    for change in (lambda: None, lambda: cluster.link("users", "app1", loss=0.0), cluster.heal):
        change()
        cluster.invoke("users", Get("x"))
    assert [round(op.latency_ms, -1) for op in cluster.history] == [140] * 3


def test_an_app_server_prefers_the_caches_of_its_own_region():
    design = Design(USERS, APP, Cache(2), DB, zones=["us/a", "eu/a"])
    nodes = {node.id: node for node in design.start(engine="sim").trace.nodes}
    assert nodes["app1"].cache_pools == (("cache1",), ("cache2",))
    assert nodes["app2"].cache_pools == (("cache2",), ("cache1",))


class NeedsSize(Balancer):
    size: int


MISTAKES = {
    "has a cycle, a -> b -> a": lambda: Design(
        USERS, AppServers(name="a"), AppServers(name="b", to="a")
    ),
    "has a cycle, app -> app": lambda: Design(USERS, AppServers(to="app")),
    "No request can reach the database db": lambda: Design(DB, USERS, APP),
    "No request can reach the load balancer lb": lambda: Design(
        Users(to="app"), LoadBalancer(), APP
    ),
    "Two parts are named 'db'": lambda: Design(USERS, APP, DB, Database(shards=2)),
    "'app1' is already taken": lambda: Design(Users(name="app1"), APP),
    "'world' is already taken": lambda: Design(Users(name="world"), APP),
    "both named 'app'": lambda: Design(USERS, APP, zones="app/a"),
    "to named 'ap'.*Did you mean app": lambda: Design(Users(to="ap"), APP),
    "no part 'bd'": lambda: Design(USERS, DB)["bd"],
    "Did you mean replicas": lambda: Design(USERS, DB).replace("db", replica=2),
    "argument of Database named 'lag'.*Did you mean lag_ms": lambda: Database(lag=5),
    "what 3 is for.*`shards=`": lambda: Database(3),
    "has no users": lambda: Design(APP, DB),
    "users has nowhere to send": lambda: Design(USERS),
    "lb has nowhere to send": lambda: Design(USERS, LoadBalancer()),
    "only one part": lambda: Design(Users(to=["app", "db"]), APP, DB),
    "users only send requests": lambda: Design(Users(to="b"), Users(name="b"), APP),
    "doesn't send requests": lambda: Database(to="app"),
    "another load balancer": lambda: Design(USERS, LoadBalancer(), LoadBalancer(name="b"), APP),
    "hold different data": lambda: Design(USERS, LoadBalancer(), DB),
    "would call both db and other": lambda: Design(USERS, APP, DB, Database(name="other")),
    r"Write Database\(\)": lambda: Design(USERS, Database),
    "List the parts one by one": lambda: Design([USERS, APP]),
    "120 machines, but the limit is 100": lambda: Design(USERS, Database(shards=40, replicas=3)),
    "machines=0. Use a whole number from 1 to 100": lambda: AppServers(0),
    "machines=2.5": lambda: LoadBalancer(2.5),
    "shards=1000000000": lambda: Database(shards=10**9),
    "requests_per_s=nan": lambda: Users(float("nan")),
    "writes=5": lambda: Users(writes=5),
    "in a spike": lambda: Users(1_000, spikes=[Spike(0, 9, times=5), Spike(5, 9, times=5)]),
    "ends after it begins": lambda: Users(spikes=[Spike(9, 5)]),
    "returns an operation": lambda: Users(write=Increment),
    "have one `region`": lambda: Users(zones="eu"),
    "add more Users": lambda: Users(region=["us", "eu"]),
    "Pass a dict": lambda: AppServers(options=3),
    "missing .*'size'.*`options=": lambda: Design(USERS, LoadBalancer(node=NeedsSize), APP),
    "Did you mean raft": lambda: Database(replicas=3, replication="Raft"),
    "Add replicas=3": lambda: Database(replication="raft"),
    "Did you mean round robin": lambda: LoadBalancer(policy="round-robin"),
    "only a token bucket": lambda: RateLimiter(algorithm="sliding log", burst=5),
    "can't share a concurrency limit": lambda: RateLimiter(algorithm="concurrency", shared=True),
    "contains `yield`": lambda: AppServers(handler=lambda operation: 1),
    "derived from .*AppServer": lambda: AppServers(node=Server),
    "Did you mean newest_first": lambda: Design(USERS, AppServers(options={"newest": True})),
    "Start a name with a letter": lambda: AppServers(name="my app"),
    "Pass a list of names": lambda: Design(USERS, APP, zones=3),
    "no region 'ue'": lambda: Design(USERS, APP, region_delay_ms={("us", "ue"): 5}),
    "region_delay_ms=-1": lambda: Design(USERS, APP, region_delay_ms=-1),
    "leases='off'. Use True or False": lambda: Cache(leases="off"),
    "idempotency_keys='no'": lambda: Users(idempotency_keys="no"),
    "Did you mean p99_ms": lambda: Requirements(p99ms=100),
    r"reach the cache\. List": lambda: Design(USERS, AppServers(to="db"), Cache(), DB),
    "Add `width: int` to the body.*size": lambda: Design(
        USERS, LoadBalancer(node=NeedsSize, options={"width": 2}), APP
    ),
    "invalid delay": lambda: AppServers(service_ms=-1),
}


@pytest.mark.parametrize("message", MISTAKES)
def test_a_design_that_makes_no_sense_gets_a_clear_error(message):
    with pytest.raises((ScenarioError, BadValue), match=message):
        MISTAKES[message]()
