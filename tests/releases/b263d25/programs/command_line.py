"""Drive the command line from a script, and read its exit codes and JSON."""

import contextlib
import io
import json
from pathlib import Path

from clusterlab.cli import main


def run(*words):
    printed = io.StringIO()
    with contextlib.redirect_stdout(printed), contextlib.redirect_stderr(io.StringIO()):
        try:
            code = main(list(words))
        except SystemExit as stop:
            code = stop.code
    return code, printed.getvalue()


code, text = run("run", "raft-disruptive-server-cured", "--engine", "sim", "--json")
result = json.loads(text)
print(code, result["passed"], result["seed"], result["operations"], [check["holds"] for check in result["checks"]])

for read in (1, 2):
    Path("history.edn").write_text(
        "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n"
        f"{{:process 1 :type :invoke :f :read :value nil}}\n{{:process 1 :type :ok :f :read :value {read}}}\n"
    )
    print("judge", run("judge", "history.edn", "--model", "register")[0])

print("check", run("check", "bully", "--seeds", "2", "--workers", "1")[0])
print("unknown", run("run", "no-such-experiment")[0])
