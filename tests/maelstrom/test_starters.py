"""The starters build and pass the echo workload, and the guide's broadcast survives a partition."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from clusterlab.cli.maelstrom import NEXT_STEPS
from clusterlab.core.errors import OperationUnknown
from clusterlab.maelstrom import ProgramCluster, ProgramError
from tests.maelstrom.programs import SLOW_S, UNTIMED

TOOLS = {"python": "python3", "javascript": "node", "go": "go", "rust": "cargo"}
GUIDE = Path(__file__).parents[2] / "docs" / "maelstrom.md"


# For each starter: its main file, the line before which a handler can go, and a handler that
# uses every helper. n1 is paused, so the last request times out.
HANDLERS = {
    "python": (
        "node.py",
        "    def on_echo(",
        """
    async def on_try(self, src, body):
        results = [await self.kv_read("lin-kv", "k", -1)]
        results += [await self.kv_cas("lin-kv", "k", 0, 1), await self.kv_cas("lin-kv", "k", 0, 2)]
        await self.kv_write("seq-kv", "k", 3)
        results += [await self.kv_read(store, "k") for store in ("lin-kv", "seq-kv")]
        results.append((await self.rpc(self.id, {"type": "echo", "echo": 4}))["echo"])
        try:
            await self.rpc("n1", {"type": "echo", "echo": 5}, 0.001)
        except RpcError as error:
            self.reply(src, body, results=[*results, error.code])

    async def on_fail(self, src, body):
        await self.rpc("lin-kv", {"type": "read", "key": "missing"})

""",
    ),
    "javascript": (
        "node.js",
        "  echo(src",
        """
  async try(src, body) {
    const results = [await kv.read("lin-kv", "k", -1)];
    results.push(await kv.cas("lin-kv", "k", 0, 1), await kv.cas("lin-kv", "k", 0, 2));
    await kv.write("seq-kv", "k", 3);
    results.push(await kv.read("lin-kv", "k"), await kv.read("seq-kv", "k"));
    results.push((await rpc(node.id, { type: "echo", echo: 4 })).echo);
    results.push(await rpc("n1", { type: "echo", echo: 5 }, 1).catch((error) => error.code));
    reply(src, body, { results });
  },
  fail: () => rpc("lin-kv", { type: "read", key: "missing" }),
""",
    ),
    "go": (
        "main.go",
        '\tcase "echo"',
        """
    case "try":
        missing, _ := n.kvRead("lin-kv", "k", -1)
        first, _ := n.kvCas("lin-kv", "k", 0, 1)
        second, _ := n.kvCas("lin-kv", "k", 0, 2)
        n.kvWrite("seq-kv", "k", 3)
        lin, _ := n.kvRead("lin-kv", "k", nil)
        seq, _ := n.kvRead("seq-kv", "k", nil)
        reply, _ := n.rpc(n.id, Body{"type": "echo", "echo": 4}, rpcTimeout)
        _, err := n.rpc("n1", Body{"type": "echo", "echo": 5}, time.Millisecond)
        code := err.(RPCError).Code
        n.reply(m, Body{"results": []any{missing, first, second, lin, seq, reply["echo"], code}})
    case "fail":
        _, err := n.rpc("lin-kv", Body{"type": "read", "key": "missing"}, rpcTimeout)
        return err
""",
    ),
    "rust": (
        "src/main.rs",
        '            "echo" =>',
        """
    "try" => {
        let (src, body) = (src.to_owned(), body.clone());
        let echo = |value| json!({"type": "echo", "echo": value});
        self.kv_read("lin-kv", "k", move |n, missing|
        n.kv_cas("lin-kv", "k", json!(0), json!(1), move |n, first|
        n.kv_cas("lin-kv", "k", json!(0), json!(2), move |n, second|
        n.kv_write("seq-kv", "k", json!(3), move |n, _|
        n.kv_read("lin-kv", "k", move |n, lin|
        n.kv_read("seq-kv", "k", move |n, seq|
        n.rpc("n0", echo(4), RPC_TIMEOUT, move |n, reply|
        n.rpc("n1", echo(5), Duration::ZERO, move |n, late|
        n.reply(&src, &body, json!({"results": [
            missing.unwrap().unwrap_or(json!(-1)), first.unwrap(), second.unwrap(),
            lin.unwrap(), seq.unwrap(), reply.unwrap()["echo"], late.unwrap_err().code
        ]}))))))))));
    }
""",
    ),
}


@pytest.mark.long
@pytest.mark.parametrize(
    "language",
    [
        "python",
        "javascript",
        # The first build on a machine compiles Go's own library.
        pytest.param("go", marks=[pytest.mark.long, pytest.mark.timeout(600)]),
        pytest.param(
            "rust", marks=pytest.mark.extra(release_only=True)
        ),  # downloads and compiles a crate
    ],
)
def test_a_starter_passes_echo_and_its_helpers_work(language, command, tmp_path, monkeypatch):
    if shutil.which(TOOLS[language]) is None:
        pytest.skip(f"{TOOLS[language]} is not installed")
    command("maelstrom", "new", language, str(tmp_path / "mine"))
    monkeypatch.chdir(tmp_path / "mine")
    name, place, handler = HANDLERS[language]
    source = Path(name).read_text().replace(place, handler + place)
    patient = re.sub(
        r"(?i)(rpc_?timeout\w*(?:: Duration)? += )(.*?)(?=;?\n)", rf"\1\2 * {SLOW_S}", source
    )
    if language == "rust":
        patient = source.replace("from_secs(1)", f"from_secs({SLOW_S})")
    Path(name).write_text(patient)
    build, program = NEXT_STEPS[language]
    if build:
        subprocess.run(build.split(), check=True)
    slow_ms = 1000 * SLOW_S
    with ProgramCluster(program, 2, init_timeout=SLOW_S) as cluster:
        cluster.pause("n1")
        results = cluster.request("n0", {"type": "try"}, slow_ms)["results"]
        assert json.dumps(results) == "[-1, true, false, 1, 3, 4, 0]"
        if language != "rust":
            with pytest.raises(OperationUnknown, match=r'"code": 13.*error 20'):
                cluster.request("n0", {"type": "fail"}, slow_ms)
        cluster.resume("n1")  # its reply comes too late, and must not crash n0
        cluster.start_workload("echo", operation_count=6, **UNTIMED)
        cluster.run_until(lambda c: len(c.history) >= 6, slow_ms)
        assert cluster.check().strict.ok
        assert any(e.data["src"] == "n1" for e in cluster.trace.of("deliver", node="n0"))
        with pytest.raises(ProgramError, match=r"(no handler for |on_)nonsense"):
            cluster.request("n0", {"type": "nonsense"}, slow_ms)


def test_a_starter_never_overwrites_files(command, tmp_path):
    (tmp_path / "node.py").write_text("mine")
    assert "already contains" in command("maelstrom", "new", "python", str(tmp_path), code=254)
    assert (tmp_path / "node.py").read_text() == "mine"


def test_the_broadcast_of_the_guide_survives_a_partition(command, tmp_path):
    command("maelstrom", "new", "python", str(tmp_path))
    blocks = re.findall(r"```py\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    classes = "\n".join(block for block in blocks if "Naive(Node):" in block or "(Naive):" in block)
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


def test_the_counter_of_the_guide_counts_concurrent_adds(command, tmp_path):
    command("maelstrom", "new", "python", str(tmp_path))
    blocks = re.findall(r"```py\n(.*?)```", GUIDE.read_text(encoding="utf-8"), re.DOTALL)
    starter, program = tmp_path / "node.py", tmp_path / "counter.py"
    starter.write_text(starter.read_text().replace("TIMEOUT_S = 1.0", f"TIMEOUT_S = {SLOW_S}"))
    program.write_text(next(block for block in blocks if "Counter(Node):" in block))
    with ProgramCluster([sys.executable, "-S", program], 1, init_timeout=SLOW_S) as cluster:
        cluster.start_workload("g-counter", operation_count=40, concurrency=8, **UNTIMED)
        cluster.run_until(lambda c: len(c.history) >= 40, 1000 * SLOW_S)
        assert cluster.check().strict.ok
