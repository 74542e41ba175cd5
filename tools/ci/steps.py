"""Every automatic check, in three suites.

`.ci/run` tries each feature once, `make extra-check` tries further cases, and `make release-check`
tries everything. A step doesn't depend on the steps before it, so each one can run alone.

In `.ci/run`, the tests have both cores to themselves. Most later steps use only one, so they run in
two lanes: those that depend on real time, and beside them, with a lower priority, the others.
`make release-check` has the same two lanes.
"""

import math
from dataclasses import replace
from pathlib import Path

from tools.ci.requirements import (
    BROWSER,
    CASSANDRA,
    CURL,
    GO,
    IPROUTE,
    LINUX,
    NAMESPACES,
    NODE,
    OTHER_BROWSERS,
    RUST,
    SERVERS,
    SLURM,
    SYSTEM_PYTHON,
    WINE,
)
from tools.ci.runner import Step

ROOT = Path(__file__).parents[2]
HOURS = 60

FOR_TESTS = (BROWSER, NODE, GO, CURL, SERVERS)
FOR_SITE = (BROWSER, NODE)
FOR_MACHINES = (LINUX, NAMESPACES, IPROUTE)
OWN_STEPS = "not cassandra and not slurm"
"""Leaves out the tests that have their own steps, because they need more than the others."""
RUN = ".venv/bin/clusterlab run"
TEST_PROJECT = ".venv/bin/clusterlab project test --folder solutions/project"
NOTEBOOKS = "tests/labs/test_notebooks.py"
"""These tests run whole labs, and have their own steps in the second lane."""


def script(*commands: str) -> str:
    return "\n".join(commands)


def on_localhost(command: str) -> str:
    """Give a command its own hostname, because Slurm listens on the hostname's address."""
    return f'unshare --uts bash -c "hostname localhost && {command}"'


def folders(*packages: str) -> tuple[str, ...]:
    return tuple(f"tests/{package}/" for package in packages)


COMPUTING = (
    Step(
        "notebooks",
        f"make long ARGS='-n 0 {NOTEBOOKS}'",
        (BROWSER,),
        budget_minutes=10.5,
    ),
    Step("check", script("make help", "make check"), (NODE,), budget_minutes=2.5),
    Step(
        "content-tools",
        script(
            f"{TEST_PROJECT} 1",  # the tests try a seed in every stage
            "make tool ARGS='answers 14/acceptor'",
            "make tool ARGS='planted-bugs R1'",
            "make tool ARGS='project-bugs 1'",
            "make tool ARGS='hunts mutex'",
            "make tool ARGS='mutants paxos --sample 3 --runs 4'",
            "make tool ARGS='fuzz raft --seconds 2'",
            f"{RUN} raft-failover --seeds 2",
            "make tool ARGS='queueing --loads 0.5 --seeds 8 --requests 500'",
            "make tool ARGS='cell-order 00'",
            "make tool ARGS='cell-order 09 --stray 1'",
            "make tool ARGS='grades --once --every 15'",
        ),
        budget_minutes=3,
    ),
)
"""The steps of `.ci/run` that don't depend on real time."""

CI = (
    Step("tests", "make test", FOR_TESTS, budget_minutes=3.5),
    Step(
        "long-tests",
        f"make long ARGS=\"-m '{OWN_STEPS}' --ignore {NOTEBOOKS}\"",
        FOR_TESTS,
        budget_minutes=19.5,
    ),
    *(replace(step, in_background=True) for step in COMPUTING),
    Step("wheel", "make long ARGS='-n 0 tests/ci/installed_wheel.py'", budget_minutes=2.2),
    Step(
        "cassandra",
        "make long ARGS='-n 0 tests/real/test_cassandra_server.py'",
        (CASSANDRA,),
        budget_minutes=1.5,
    ),
    Step(
        "slurm",
        on_localhost("make long ARGS='-n 0 -m slurm tests/real/test_servers.py'"),
        (LINUX, NAMESPACES, SLURM),
        budget_minutes=0.3,
        needs_root=True,
    ),
    Step(
        "site",
        script("make site ARGS=--smoke", "make tool ARGS='browsers --game'"),
        (*FOR_SITE, *OTHER_BROWSERS),
        budget_minutes=8.3,
    ),
    Step(
        "generators",
        script(
            "make labs",
            "make bundle",
            "make tool ARGS='game split-brain'",  # the long tests confirm every level
            "make golden ARGS='-k scenario'",
            "git diff --exit-code",
            "make lock",
            "make tool ARGS=wheels",
            "make tool ARGS='set-urls someone'",
            "make clean",
        ),
        (NODE,),
        budget_minutes=1.4,
        in_copy=True,
    ),
    Step("benchmarks", "make bench ARGS='--quick --only sim'", budget_minutes=0.2),
    Step(
        "binder",
        "make tool ARGS='binder --no-limits'",
        (BROWSER,),
        budget_minutes=1,
    ),
    Step(
        "machines",
        "make tool ARGS='machines --only commits'",
        FOR_MACHINES,
        budget_minutes=0.6,
        needs_root=True,
    ),
    Step(
        "shared-server",
        "make tool ARGS='shared-server --simulated 2 --live 0'",
        (LINUX, SYSTEM_PYTHON),
        budget_minutes=1.2,
        needs_root=True,
    ),
)

EXTRA = (
    Step(
        "tests", f"make long TIER=extra ARGS='--ignore {NOTEBOOKS}'", FOR_TESTS, budget_minutes=30
    ),
    Step("races", "make test ARGS='--races 1'", FOR_TESTS, budget_minutes=10),
    Step(
        "project",
        f"{TEST_PROJECT} 5 10",
        budget_minutes=5,
        concerns=folders("project", "runner", "sim"),
        in_background=True,
    ),
    Step(
        "grades",
        "make tool ARGS='grades --once'",
        budget_minutes=3,
        concerns=folders("classroom", "exercises", "runner"),
        in_background=True,
    ),
    Step(
        "notebooks",
        f"make long TIER=extra ARGS='-n 0 {NOTEBOOKS}'",
        (BROWSER,),
        budget_minutes=12,
        concerns=folders("course", "fuzz", "labs", "programs", "views"),
        in_background=True,
    ),
    Step(
        "site",
        "make site ARGS=--extra",
        FOR_SITE,
        budget_minutes=8,
        concerns=folders("game", "labs", "notebook", "views", "website"),
    ),
    Step(
        "benchmarks",
        "make bench ARGS='--quick --only design,search,histories,live'",
        (GO,),
        budget_minutes=3,
        concerns=folders("bench", "check", "design", "histories", "live"),
    ),
)

ON_ONE_CORE = (
    Step("experiments", f"{RUN} all --seeds 50", (), 5 * HOURS),
    Step("planted-bugs", "make tool ARGS=planted-bugs", (), 2 * HOURS),
    Step("mutants", "make tool ARGS=mutants", (), 2 * HOURS),
    Step("project-bugs", "make tool ARGS=project-bugs", (), 2 * HOURS),
    Step("hunts", "make tool ARGS=hunts", (), 2 * HOURS),
    Step("queueing", "make tool ARGS=queueing", (), 2 * HOURS),
    Step("cell-order", "make tool ARGS=cell-order", (), 3 * HOURS),
    Step("stray-clicks", "make tool ARGS='cell-order --stray 50 --seeds 1 2 3'", (), 2 * HOURS),
)
"""The steps of `make release-check` that use one core and don't depend on real time."""

RELEASE = (
    # These measure speed, so they come before the second lane starts.
    Step("benchmarks", "make bench", (*FOR_SITE, *OTHER_BROWSERS, GO), 3 * HOURS),
    Step("challenges", "make bench ARGS='--only challenges'", (), 2 * HOURS),
    Step("installation", "make bench ARGS='--only install'", (BROWSER,), 1 * HOURS),
    Step(
        "binder",
        script(
            "make tool ARGS=binder",
            "make tool ARGS='binder --engine live'",
            "make tool ARGS='binder --finale'",
        ),
        (BROWSER,),
    ),
    Step("machines", "make tool ARGS=machines", FOR_MACHINES, 1 * HOURS, needs_root=True),
    *(replace(step, in_background=True) for step in ON_ONE_CORE),
    # These leave a core to the second lane.
    Step("experiments-live", f"{RUN} all --engine live", (), 3 * HOURS),
    Step(
        "experiments-real",
        on_localhost(f"{RUN} all --engine real"),
        (LINUX, NAMESPACES, SERVERS, CASSANDRA, SLURM),
        3 * HOURS,
        needs_root=True,
    ),
    Step(
        "cassandra",
        "make thorough ARGS='-n 0 tests/real/test_cassandra_server.py'",
        (CASSANDRA,),
        1 * HOURS,
    ),
    Step(
        "site",
        script(
            "make site",
            "make site ARGS=--try",
            "make site ARGS='--reloads 30'",
            "make site ARGS='--try 0 1 2 3'",
        ),
        FOR_SITE,
        5 * HOURS,
    ),
    Step(
        "browsers",
        script("make site ARGS=--game", "make site ARGS=--lite", "make tool ARGS=browsers"),
        (*FOR_SITE, *OTHER_BROWSERS),
        1 * HOURS,
    ),
    Step("windows", "make tool ARGS=\"windows -k 'not other_'\"", (LINUX, WINE), 2 * HOURS),
    Step("lowest", "make tool ARGS=lowest", (BROWSER,)),
    Step("uvx", "make thorough ARGS='-n 0 tests/ci/installed_wheel.py -k uvx'"),
    Step("shared-server", "make tool ARGS=shared-server", (LINUX, SYSTEM_PYTHON), needs_root=True),
    Step("screenshots", "make tool ARGS=screenshots", FOR_SITE, in_copy=True),
    Step(
        "jars",
        script("make tool ARGS=lock-jars", "git diff --exit-code"),
        (CASSANDRA,),
        in_copy=True,
    ),
    # These use both cores.
    Step(
        "thorough",
        f"make thorough ARGS=\"-m '{OWN_STEPS}' --ignore tests/labs\"",
        (*FOR_TESTS, RUST),
        4 * HOURS,
    ),
    Step("thorough-labs", "make thorough ARGS=tests/labs", FOR_TESTS, 4 * HOURS),
    Step("answers", "make tool ARGS=answers", (), 3 * HOURS),
    Step("project", f"{TEST_PROJECT} --effort 5", (), 3 * HOURS),
    Step("fuzz", "make tool ARGS=fuzz", (), 4 * HOURS),
    Step("grades", script("make tool ARGS=grades", "make tool ARGS='grades 14'"), (), 1 * HOURS),
)

SUITES = {"ci": CI, "extra": EXTRA, "release": RELEASE}
BUDGET_MINUTES = {"ci": 40, "extra": 60}
DEADLINE_MINUTES = {"ci": 80, "extra": 120, "release": math.inf}
