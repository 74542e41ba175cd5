"""Where a long simulation prints its progress."""

import sys
from types import SimpleNamespace

from clusterlab.sim import progress


def test_a_notebook_gets_progress_on_stdout_because_it_shows_stderr_in_red(monkeypatch, capsys):
    monkeypatch.setattr(progress, "MINUTE_S", -1.0)
    list(progress.with_progress(0, 100))
    assert "1% simulated" in capsys.readouterr().err
    # JupyterLab and JupyterLite have different kernels, but both run IPython.
    shell = SimpleNamespace(kernel=object())
    monkeypatch.setitem(sys.modules, "IPython", SimpleNamespace(get_ipython=lambda: shell))
    list(progress.with_progress(0, 100))
    printed = capsys.readouterr()
    assert "1% simulated" in printed.out
    assert not printed.err
