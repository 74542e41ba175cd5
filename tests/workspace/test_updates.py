"""After an update, the copies without any work are replaced, and all others stay as they are."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import nbformat
import pytest

from clusterlab.classroom.grading.submissions import reading
from clusterlab.cli import main
from clusterlab.notebook import overview
from clusterlab.workspace import lab_list, lab_tasks, my_labs, untouched
from tools.labs import generate
from tools.labs.notebooks import ROOT, path_of

LAB = Path("14_paxos/14_paxos.ipynb")
FIGURE, GLOSSARY = Path("14_paxos/figures/a.svg"), Path("glossary.md")


class Kit:
    """A clone with one real lab, which the learner has copied."""

    def __init__(self, root):
        self.labs, self.mine = root / "labs", root / "my-labs"
        self.copy = self.mine / LAB
        (self.labs / FIGURE).parent.mkdir(parents=True)
        shutil.copy(ROOT / "labs" / LAB, self.labs / LAB)
        for name in (FIGURE, GLOSSARY):
            (self.labs / name).write_text("old")
        main(["copy"])

    def update(self, command="copy"):
        lab = self.labs / LAB
        lab.write_bytes(lab.read_bytes().replace(b"Paxos", b"new Paxos", 1))
        for name in (FIGURE, GLOSSARY):
            (self.labs / name).write_text("new")
        main([command, "14"])

    def save(self, edit=lambda notebook: None):
        """Save the copy as JupyterLab does."""
        notebook = nbformat.read(self.copy, as_version=4)
        notebook.metadata.language_info |= {"version": "3.12.1", "file_extension": ".py"}
        notebook.metadata.kernelspec.display_name = "My Python"
        edit(notebook)
        nbformat.write(notebook, self.copy)

    def is_new(self, name=LAB):
        return (self.mine / name).read_bytes() == (self.labs / name).read_bytes()


@pytest.fixture
def kit(tmp_path, monkeypatch):
    monkeypatch.setattr(my_labs, "__file__", str(tmp_path / "clusterlab" / "workspace" / "x.py"))
    monkeypatch.setattr(my_labs, "open_lab", lambda *_, **__: None)
    monkeypatch.setenv("JUPYTER_RUNTIME_DIR", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    return Kit(tmp_path)


@pytest.mark.parametrize(("command", "was_opened"), [("lab", False), ("copy", True)])
def test_a_copy_that_was_at_most_opened_is_replaced(kit, capsys, command, was_opened):
    if was_opened:
        kit.save()
    for _ in range(2):
        kit.update(command)
        assert all(map(kit.is_new, (LAB, FIGURE, GLOSSARY)))
        printed = capsys.readouterr().out
        assert "Updated 1 lab that" in printed
        assert "another version" not in printed
    assert len([*kit.mine.rglob("[!.]*.*")]) == 3, "there is nothing to back up"


def first_code(notebook):
    return next(cell for cell in notebook.cells if cell.cell_type == "code")


WORK = {
    "typed": lambda notebook: first_code(notebook).update(source="x = 1"),
    "took a note": lambda notebook: notebook.cells.append(nbformat.v4.new_markdown_cell("Why?")),
    "deleted a cell": lambda notebook: notebook.cells.pop(),
    "ran a cell": lambda notebook: first_code(notebook).update(execution_count=1),
    "added a tag": lambda notebook: notebook.cells[0].metadata.update(tags=["exam"]),
    "signed it": lambda notebook: notebook.metadata.update(authors=[{"name": "Ada"}]),
}


@pytest.mark.parametrize("work", WORK)
def test_a_copy_with_any_work_is_left_alone_with_its_figures(kit, capsys, work):
    kit.save(WORK[work])
    before = kit.copy.read_bytes()
    kit.update()
    assert kit.copy.read_bytes() == before
    assert (kit.mine / FIGURE).read_text() == "old"
    assert "another version" in " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize("content", [b"[]", b'{"cells": [1]}', b"\xff", b'{"cells": ['])
def test_a_damaged_copy_is_left_alone(kit, content):
    kit.copy.write_bytes(content)
    kit.update()
    assert kit.copy.read_bytes() == content


def test_work_that_was_done_in_labs_before_it_was_copied_is_kept(kit):
    kit.save(WORK["ran a cell"])
    kit.copy.replace(kit.labs / LAB)
    before = my_labs.copy_lab("14").read_bytes()
    shutil.copy(ROOT / "labs" / LAB, kit.labs / LAB)  # git restore
    kit.update()
    assert kit.copy.read_bytes() == before


def test_a_changed_figure_or_glossary_survives_an_update(kit):
    for name in (FIGURE, GLOSSARY):
        (kit.mine / name).write_text("mine")
    kit.update()
    assert kit.is_new()
    assert [(kit.mine / name).read_text() for name in (FIGURE, GLOSSARY)] == ["mine", "mine"]


@pytest.mark.parametrize("is_listed", [True, False])
def test_files_without_a_digest_are_replaced_only_if_a_release_had_them(
    kit, monkeypatch, is_listed
):
    names = (LAB, FIGURE, GLOSSARY)
    listed = {untouched._entry(name, (kit.mine / name).read_bytes()) for name in names}
    monkeypatch.setattr(untouched, "_old_entries", lambda: listed if is_listed else set())
    (kit.copy.parent / untouched.DIGEST_FILE).unlink()
    (kit.mine / untouched.LINKED_DIGESTS_FILE).unlink()
    kit.update()
    assert [*map(kit.is_new, names)] == [is_listed] * 3


def test_a_copy_is_not_replaced_while_its_kernel_runs(kit):
    command = [sys.executable, "-S", "-c", "print(flush=True); input()", "ipykernel_launcher"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=kit.copy.parent, **pipes) as kernel:
        kernel.stdout.readline()
        kit.update()
        kernel.communicate(b"\n")
    assert not kit.is_new()
    kit.update()
    assert kit.is_new()


def test_a_copy_is_not_replaced_while_the_server_that_opened_it_runs(kit, tmp_path):
    server = tmp_path / "jpserver-1.json"
    server.write_text(json.dumps({"pid": os.getpid(), "root_dir": str(tmp_path)}))
    kit.update()
    assert kit.is_new(), "it has no checkpoint, so it was never opened"
    (checkpoints := kit.copy.with_name(".ipynb_checkpoints")).mkdir()
    shutil.copy(kit.copy, checkpoints / "14_paxos-checkpoint.ipynb")
    kit.update()
    assert not kit.is_new()
    server.unlink()
    kit.update()
    assert kit.is_new()


@pytest.mark.parametrize("is_renamed", [False, True])
def test_a_duplicated_or_renamed_notebook_in_labs_is_harmless(kit, monkeypatch, is_renamed):
    shutil.copy(ROOT / "labs" / "README.md", kit.labs)
    shutil.copytree(path_of("labs", "00").parent, kit.labs / "00_start_here")
    lab = kit.labs / LAB
    lab.with_name("Untitled.ipynb").touch()
    if is_renamed:
        lab = lab.rename(lab.with_name("My Paxos #2.ipynb"))
    else:
        shutil.copy(path_of("solutions", "14"), duplicate := lab.with_stem("14_paxos-Copy1"))
        assert reading._provided.__wrapped__("14") == attempts_provided_by(lab)
        monkeypatch.setattr(generate, "labs_from", lambda _: {})
        assert duplicate.relative_to(kit.labs) not in generate.stale(kit.labs, kit.labs)
    assert [kit.labs / listed.path for listed in lab_list.listed_labs()[1:]] == [lab]
    assert 'predict("14/' in lab_tasks.text_of("14")
    monkeypatch.chdir(lab.parent)
    assert overview._url_of(lab.relative_to(kit.labs)) in ("My%20Paxos%20%232.ipynb", LAB.name)


def attempts_provided_by(lab):
    found = reading.attempts_in(lab.name, lab.read_text("utf-8"))
    return {reading._code_of(attempt) for attempts in found.values() for attempt in attempts}
