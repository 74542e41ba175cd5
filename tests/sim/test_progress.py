"""Where a long simulation prints its progress."""

import io
import sys

from clusterlab.sim import progress


def test_a_notebook_gets_progress_on_stdout_because_it_shows_stderr_in_red(monkeypatch, capsys):
    monkeypatch.setattr(progress, "MINUTE_S", -1.0)
    list(progress.with_progress(0, 100))
    assert "1% simulated" in capsys.readouterr().err
    notebook_stream = type("OutStream", (io.StringIO,), {"__module__": "ipykernel.iostream"})
    monkeypatch.setattr(sys, "stderr", notebook_stream())
    list(progress.with_progress(0, 100))
    assert "1% simulated" in capsys.readouterr().out
    assert not sys.stderr.getvalue()
