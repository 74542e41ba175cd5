"""The files of a test, in Maelstrom's layout: `store/WORKLOAD/TIME/`."""

import shlex
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from itertools import count
from pathlib import Path
from typing import Any

from clusterlab.core.errors import TraceError
from clusterlab.core.files.text import explain_write_errors, read_text, save_text
from clusterlab.core.result import ok_or_unknown
from clusterlab.histories.recorded.edn import Keyword, read_edn
from clusterlab.maelstrom.challenges import BASELINES
from clusterlab.maelstrom.history import Op, history_lines, keywords, to_edn
from clusterlab.maelstrom.measurements import ScheduleStats, Traffic
from clusterlab.maelstrom.options import Options, flags_for
from clusterlab.maelstrom.plan import Plan
from clusterlab.maelstrom.report import Report
from clusterlab.maelstrom.statistics import comparison, latencies_ms, metrics

_VERDICTS = {True: "passed", False: "failed"}


def create_folder(store: Path, workload: str) -> Path:
    """Create a new directory for a test, and point the `latest` links to it."""
    name = datetime.now().astimezone().strftime("%Y%m%dT%H%M%S.%f")[:-3]
    with explain_write_errors("the results", store, alternative="a --store folder"):
        (store / workload).mkdir(parents=True, exist_ok=True)
        for number in count():
            folder = store / workload / (f"{name}-{number}" if number else name)
            with suppress(FileExistsError):
                folder.mkdir()
                break
    for link in (store / "latest", store / "current", store / workload / "latest"):
        with suppress(OSError):  # never replace a real file, and some file systems have no links
            if link.is_symlink():
                link.unlink()
            link.symlink_to(folder.relative_to(link.parent))
    return folder


def save_results(folder: Path, report: Report, plan: Plan) -> None:
    """Write `report.txt` and `results.edn`."""
    save_text("the report", folder / "report.txt", [f"{report}\n"])
    entries = [f":{key} {to_edn(value)}" for key, value in _results(report, plan).items()]
    save_text("the results", folder / "results.edn", ["{", ",\n ".join(entries), "}\n"])


def compare_with_previous(folder: Path, plan: Plan, report: Report) -> list[str]:
    """Compare a challenge with its latest earlier run that had the same settings and finished."""
    names = (plan.challenge, BASELINES.get(plan.challenge or "", plan.challenge))
    earlier = (path for path in folder.parent.iterdir() if path != folder and not path.is_symlink())
    for other in sorted(earlier, reverse=True):
        # The folder may be from Maelstrom, from an earlier version or from an unfinished test.
        with suppress(OSError, ValueError, TypeError, LookupError, TraceError):
            (results,) = read_edn(read_text(other / "results.edn"), str(other))
            test = results["test"]
            if test["challenge"] in names and _same_settings(test["flags"], plan.options):
                before = {name: float(value) for name, value in dict(results["metrics"]).items()}
                notes = [other.name, _VERDICTS.get(results["strict"]["valid?"], "no verdict")]
                notes += ["overloaded"] if results["tester"]["overloaded?"] else []
                title = f"Compared with the previous run of {test['challenge']}"
                return [f"{title} ({', '.join(notes)}):", *comparison(before, metrics(report)), ""]
    return []


def _same_settings(flags: Sequence[str], options: Options) -> bool:
    quiet = [
        [w for w in arguments if not w.startswith("--log-")]
        for arguments in (flags, flags_for(options))
    ]
    return quiet[0] == quiet[1]


def check_command(folder: Path, options: Options) -> str:
    """Return the command that checks a test's history again."""
    needed = Options(
        options.workload,
        availability=options.availability,
        consistency_models=options.consistency_models,
    )
    arguments = [
        "clusterlab",
        "maelstrom",
        "check",
        *flags_for(needed),
        str(folder / "history.edn"),
    ]
    return shlex.join(arguments)


def save_history(folder: Path, ops: Sequence[Op]) -> None:
    """Write `history.edn`."""
    save_text("the history", folder / "history.edn", history_lines(ops))


def _results(report: Report, plan: Plan) -> dict[str, Any]:
    """Return the most commonly used keys of Maelstrom's results, and the strict verdict."""

    def verdict(valid: bool | None) -> Any:
        return Keyword("unknown") if valid is None else valid

    def traffic(total: int) -> Any:
        return keywords({"msg-count": total, "msgs-per-op": total / max(1, len(report.ops))})

    outcomes, findings = Counter(op.outcome for op in report.ops), report.findings
    counts = {f"{outcome}-count": outcomes[outcome] for outcome in ("ok", "fail", "info")}
    net = {name: traffic(report.messages.get(name, 0)) for name in ("clients", "servers")}
    workload: dict[str, Any] = {"errors": sorted({problem.kind for problem in findings.problems})}
    if findings.stable_latencies_ms:
        workload["stable-latencies"] = findings.stable_latencies_ms
    strict = {"valid?": verdict(ok_or_unknown(report.strict))}
    measured, load = report.traffic or Traffic(), report.load or ScheduleStats()
    injected = {"dropped-count": measured.dropped, "duplicated-count": measured.duplicated}
    tester = {"overloaded?": load.is_overloaded, "max-delay-ms": round(1000 * load.worst_s)}
    latencies = {quantile: round(ms, 3) for quantile, ms in latencies_ms(report.ops).items()}
    return {
        "test": keywords(
            {
                "command": plan.command,
                "flags": flags_for(plan.options),
                "seed": plan.seed,
                "challenge": plan.challenge,
            }
        ),
        "stats": keywords({"count": len(report.ops), **counts, "latencies": latencies}),
        "faults": keywords({**measured.faults, **injected}),
        "tester": keywords({"rate": round(load.rate, 2), **tester}),
        "cas": keywords({"count": measured.cas, "fail-count": measured.failed_cas}),
        "message-types": dict(measured.types.most_common()),
        "metrics": None if report.failure else metrics(report),
        "availability": keywords({"ok-fraction": outcomes["ok"] / max(1, len(report.ops))}),
        "net": keywords({"all": traffic(sum(report.messages.values())), **net}),
        "workload": keywords(workload),
        "strict": keywords(
            {**strict, "errors": sorted({problem.kind for problem in findings.strict})}
        ),
        "valid?": verdict(ok_or_unknown(report)),
    }
