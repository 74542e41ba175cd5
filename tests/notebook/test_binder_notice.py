"""On Binder, the first cell says how to keep one's work, and that way works."""

import re
import shutil
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import pytest

from clusterlab.course.lab_33_your_own_raft import assembly
from clusterlab.notebook import binder, guide
from clusterlab.workspace import my_labs, progress
from tools.labs.notebooks import path_of

RAFT_LAB = path_of("labs", "15")


@pytest.fixture
def start_server(tmp_path, monkeypatch):
    """Return a function that moves to lab 15 in a new home folder with a clone, as on Binder."""
    for name in (progress.VARIABLE, "JPY_SESSION_NAME", *binder.VARIABLES):
        monkeypatch.delenv(name, raising=False)

    def start(name):
        home = tmp_path / name
        (folder := home / "labs" / RAFT_LAB.stem).mkdir(parents=True)
        shutil.copy(RAFT_LAB, folder)
        monkeypatch.setattr(Path, "home", lambda: home)
        monkeypatch.setattr(my_labs, "__file__", str(home / "clusterlab" / "workspace" / "x.py"))
        monkeypatch.chdir(folder)
        return home

    return start


def shown_by_a_new_kernel():
    """Run two cells, and return what the guide displays in them."""
    shell = mock.MagicMock(custom_exceptions=(), kernel=None)
    with mock.patch.object(guide, "kernel_shell", return_value=shell):
        guide.load_ipython_extension(shell)
    hooks = [call.args for call in shell.events.register.call_args_list]
    with mock.patch("IPython.display.display") as display:
        for event, hook in hooks * 2:
            if event == "pre_run_cell":
                hook(SimpleNamespace(store_history=True))
    return [call.args[0]["text/markdown"] for call in display.call_args_list]


def test_the_notice_appears_once_and_only_on_binder(start_server, monkeypatch):
    home = start_server("first")
    monkeypatch.setenv("JUPYTERHUB_USER", "ann")
    assert shown_by_a_new_kernel() == []
    assert [*home.iterdir()] == [home / "labs"]
    monkeypatch.setenv("BINDER_LAUNCH_HOST", "https://mybinder.org/")
    assert shown_by_a_new_kernel() == [binder.NOTICE]
    assert shown_by_a_new_kernel() == []


def test_the_files_that_it_names_carry_progress_and_answers_over(start_server, monkeypatch):
    monkeypatch.setenv("BINDER_REPO_URL", "https://github.com/OWNER/clusterlab")
    first = start_server("first")
    progress_file, folder = re.findall("`(.+?)`", shown_by_a_new_kernel()[0])
    progress.add_record("passed", "15/step-down")
    notebook = shutil.copy(path_of("solutions", "15"), Path.cwd())

    second = start_server("second")
    shown_by_a_new_kernel()
    assert not progress.latest_values("passed")
    for download in (first / progress_file, notebook):
        shutil.copy(download, second / folder)
    assert [*progress.latest_values("passed")] == ["15/step-down"]
    assert second / folder / RAFT_LAB.name in assembly._Notebooks().answering("15/step-down")
