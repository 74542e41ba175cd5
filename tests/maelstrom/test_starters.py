"""The starters build and pass the echo workload, and the guide's broadcast survives a partition."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from clusterlab.cli.maelstrom import NEXT_STEPS
from clusterlab.maelstrom import ProgramCluster
from tests.effort import THOROUGH
from tests.maelstrom.programs import SLOW_S, flags

pytestmark = pytest.mark.slow
TOOLS = {"python": "python3", "javascript": "node", "go": "go", "rust": "cargo"}
GUIDE = Path(__file__).parents[2] / "docs" / "maelstrom.md"


@pytest.mark.parametrize("language", TOOLS if THOROUGH else ["python", "javascript", "go"])
def test_a_starter_passes_echo(language, command, tmp_path, monkeypatch):
    """Rust downloads and compiles a crate, so only `make thorough` builds it."""
    if shutil.which(TOOLS[language]) is None:
        assert language == "rust" or not os.environ.get("CI"), "run .ci/run to install it"
        pytest.skip(f"{TOOLS[language]} is not installed")
    command("maelstrom", "new", language, str(tmp_path / "mine"))
    monkeypatch.chdir(tmp_path / "mine")
    build, program = NEXT_STEPS[language]
    if build:
        subprocess.run(build.split(), check=True)
    command("maelstrom", "test", "-w", "echo", "--bin", program, "--node-count=2", *flags(5))


def test_a_starter_never_overwrites_files(command, tmp_path):
    (tmp_path / "node.py").write_text("mine")
    assert "already contains" in command("maelstrom", "new", "python", str(tmp_path), code=254)
    assert (tmp_path / "node.py").read_text() == "mine"


def test_the_broadcast_of_the_guide_survives_a_partition(command, tmp_path):
    command("maelstrom", "new", "python", str(tmp_path))
    blocks = re.findall(r"```py\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    classes = "\n".join(block for block in blocks if "(Node):" in block or "(Naive):" in block)
    program = tmp_path / "broadcast.py"
    program.write_text(classes.replace("run(Naive())", ""))
    slow_ms = 1000 * SLOW_S
    with ProgramCluster([sys.executable, "-S", program], 2, init_timeout=SLOW_S) as cluster:
        cluster.partition(["n0"], ["n1"])
        cluster.request("n0", {"type": "broadcast", "message": 5}, slow_ms)
        cluster.run_until(lambda c: c.trace.of("drop"), slow_ms)
        cluster.heal()
        cluster.run_until(lambda c: c.trace.of("deliver", node="n1")[1:], slow_ms)
        assert cluster.request("n1", {"type": "read"}, slow_ms)["messages"] == [5]
