import errno
import io
import json
import os
import re
import shutil
import socket
import sys
from pathlib import Path

import pytest
from jupyter_core.paths import jupyter_path
from jupyterlab.labapp import LabApp
from jupyterlab_server.config import get_federated_extensions

from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.workspace import my_labs, untouched


@pytest.fixture
def project(tmp_path, monkeypatch):
    for name in ("00_start_here", "01_how", "09_split"):
        (tmp_path / "labs" / name).mkdir(parents=True)
        (tmp_path / "labs" / name / f"{name}.ipynb").write_text(name)
    (tmp_path / "clusterlab" / "workspace").mkdir(parents=True)
    monkeypatch.setattr(my_labs, "__file__", str(tmp_path / "clusterlab" / "workspace" / "x.py"))
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_a_lab_is_copied_once_and_never_overwritten(project):
    copy = my_labs.copy_lab("00")
    assert copy == project / "my-labs" / "00_start_here" / "00_start_here.ipynb"
    copy.write_text("my own work")
    assert my_labs.copy_lab("00") == copy
    assert copy.read_text() == "my own work"
    assert (
        project / "labs" / "00_start_here" / "00_start_here.ipynb"
    ).read_text() == "00_start_here"


def test_all_labs_are_copied_at_once(project, capsys):
    assert main(["copy"]) == 0
    assert "Your 3 labs are in" in capsys.readouterr().out
    assert len([*(project / "my-labs").glob("*/*.ipynb")]) == 3
    (project / "my-labs" / "01_how" / "01_how.ipynb").write_text("my own work")
    (project / "labs" / "01_how" / "01_how.ipynb").write_text("a new lab")
    assert main(["copy"]) == 0
    assert "unchanged: 01_how" in " ".join(capsys.readouterr().out.split())


def test_labs_are_copied_into_a_given_folder(project, capsys):
    for folder in ("ada", "ada/my-labs"):  # both mean the same folder
        assert main(["copy", "00", "9", "--to", folder]) == 0
        assert "Your 2 labs are in" in capsys.readouterr().out
    copies = [path.relative_to(project) for path in project.glob("ada/**/*.ipynb")]
    assert sorted(path.parts[:2] for path in copies) == [("ada", "my-labs")] * 2
    assert not (project / "my-labs").exists()


def test_a_clone_uses_the_copies_around_the_current_folder(project, monkeypatch):
    moved = my_labs.copy_lab("00", to=project / "ada")
    monkeypatch.chdir(moved.parent)
    assert my_labs.copy_lab("00") == moved
    assert my_labs.existing_workspace() == moved.parents[1]
    clone = moved.parents[1] / "clone"
    assert my_labs.create_workspace(clone / "labs") == clone / "my-labs"


def test_fresh_backs_up_every_old_copy_even_within_one_second(project):
    copy = my_labs.copy_lab("00")
    for work in ("one", "two", "three"):
        copy.write_text(work)
        my_labs.copy_lab("00", fresh=True)
    texts = sorted(path.read_text() for path in copy.parent.glob("*.ipynb"))
    assert texts == ["00_start_here", "one", "three", "two"]


def test_other_labs_and_stray_copies_are_left_alone(project, monkeypatch):
    course = project / "course" / "labs" / "week1"
    course.mkdir(parents=True)
    (course / "week1.ipynb").write_text("theirs")
    monkeypatch.chdir(course)
    labs = project / "labs"
    (labs / "00_start_here" / "00_start_here-Copy1.ipynb").write_text("a copy")
    shutil.copytree(labs / "09_split", labs / "09_split copy")
    assert my_labs.labs_folder() == labs
    assert my_labs.copy_lab("00").name == "00_start_here.ipynb"
    assert my_labs.lab_names() == ["00_start_here", "01_how", "09_split"]
    assert my_labs.copy_lab("9").stem == "09_split"


@pytest.mark.parametrize(
    ("typed", "is_open", "is_replaced"),
    [("y\n", False, True), ("\n", False, False), ("", False, False), ("y\n", True, False)],
)
def test_a_terminal_offers_the_new_version(project, monkeypatch, typed, is_open, is_replaced):
    my_labs.copy_lab("09").write_text("my own work")
    (project / "labs" / "09_split" / "09_split.ipynb").write_text("a new lab")
    monkeypatch.setattr(os, "execve", lambda *_: None)
    monkeypatch.setattr(untouched, "possibly_open", lambda copies: {*copies} if is_open else set())
    monkeypatch.setattr(sys, "stdin", io.StringIO(typed))
    for stream in (sys.stdin, sys.stdout):
        monkeypatch.setattr(stream, "isatty", lambda: True)
    main(["lab", "09"])
    copies = [path.read_text() for path in sorted(project.glob("my-labs/09_split/*.ipynb"))]
    assert copies == ["my own work"] + ["a new lab"] * is_replaced


def test_an_outdated_copy_is_reported(project, monkeypatch, capsys):
    monkeypatch.setattr(os, "execve", lambda *_: None)  # do not replace this process by JupyterLab

    def notice(*options):
        main(["lab", "09", *options])
        return " ".join(capsys.readouterr().out.split())

    assert "another version" not in notice()
    (project / "my-labs" / "09_split" / "09_split.ipynb").write_text("my own work")
    assert "another version" not in notice()
    (project / "labs" / "09_split" / "09_split.ipynb").write_text("a new lab")
    assert "unchanged: 09_split. Run `clusterlab lab 09 --fresh`" in notice()
    assert "another version" not in notice("--fresh")
    copy = project / "my-labs" / "09_split" / "09_split.ipynb"
    (copy.parent / my_labs.DIGEST_FILE).unlink()  # as of before versions were written down
    assert not my_labs.outdated_notice(copy)
    copy.write_text("an old lab")
    assert my_labs.outdated_notice(copy)


@pytest.mark.parametrize("fresh", [False, True])
def test_a_full_disk_leaves_no_partial_copy_and_loses_nothing(project, monkeypatch, fresh):
    copy = my_labs.copy_lab("00")
    copy.write_text("my own work" if fresh else "")  # older versions left empty files

    def full(path, content):
        path.touch()
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(Path, "write_bytes", full)
        with pytest.raises(ScenarioError, match=r"No space left on device\. Free some"):
            my_labs.copy_lab("00", fresh=fresh)
    assert [path.name for path in copy.parent.glob("*.ipynb")] == ["00_start_here.ipynb"]
    assert copy.read_text() == ("my own work" if fresh else "")
    assert my_labs.copy_lab("00").read_text() == ("my own work" if fresh else "00_start_here")


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("77", "No lab starts with '77'. Choose one of 00_start_here, 01_how, 09_split"),
        ("", "Several labs start with ''"),
    ],
)
def test_an_unknown_or_ambiguous_lab_name_gives_a_clear_error(project, name, message):
    with pytest.raises(ScenarioError, match=message):
        my_labs.copy_lab(name)


@pytest.mark.long
def test_a_busy_or_invalid_port_gives_a_clear_error(project):
    copy = my_labs.copy_lab("00")
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = other.getsockname()[1]
        with pytest.raises(ScenarioError, match=f"Port {port} is in use by another program"):
            my_labs.jupyter_command(copy, port=port)
    with pytest.raises(ScenarioError, match="70000 is not a valid port"):
        my_labs.jupyter_command(copy, port=70000)


def test_two_labs_can_be_opened_concurrently(project):
    opened = {}
    for lab in ("00", "09"):
        copy = my_labs.copy_lab(lab)
        (address,) = [w for w in my_labs.jupyter_command(copy) if "default_url" in w]
        opened[address.rpartition("/")[2]] = copy.stem
    assert len(opened) == 2
    files = (project / "my-labs" / my_labs.JUPYTER_WORKSPACES).iterdir()
    layouts = {
        layout["metadata"]["id"]: str(layout["data"])
        for layout in map(json.loads, map(Path.read_text, files))
    }
    assert all(stem in layouts[name] for name, stem in opened.items())


def test_jupyterlab_fetches_no_news_and_keeps_its_other_configuration(monkeypatch):
    monkeypatch.setenv("JUPYTER_CONFIG_PATH", "elsewhere")
    first, *others = my_labs.jupyter_environment(Path())["JUPYTER_CONFIG_PATH"].split(os.pathsep)
    config = json.loads((Path(first) / "labconfig" / "page_config.json").read_text())
    assert config["disabledExtensions"]["@jupyterlab/apputils-extension:announcements"]
    assert others == ["elsewhere"]


def test_jupyterlab_gets_the_extension_that_lengthens_the_widgets_timeout(monkeypatch):
    monkeypatch.setenv("JUPYTER_PATH", "elsewhere")
    monkeypatch.setenv("JUPYTER_PATH", my_labs.jupyter_environment(Path())["JUPYTER_PATH"])
    assert "elsewhere" in jupyter_path()
    found = get_federated_extensions(jupyter_path("labextensions"))
    ours = Path(found["clusterlab-restore"]["ext_path"], "restore.js").read_text("utf-8")
    theirs = Path(found["@jupyter-widgets/jupyterlab-manager"]["ext_path"]).glob("static/*.js")
    timer = re.compile(re.search(r'includes\("(.+)"\)', ours)[1] + r'[^"]*"\),4e3\)')
    assert any(timer.search(script.read_text("utf-8")) for script in theirs)


def test_a_terminal_finds_the_command_without_an_active_environment(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    path = my_labs.jupyter_environment(Path())["PATH"]
    assert shutil.which("clusterlab", path=path)
    assert path.endswith(str(tmp_path))


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no login shells")
def test_a_terminal_is_no_login_shell_because_that_would_reset_the_path(project, monkeypatch):
    monkeypatch.setenv("SHELL", "/my shells/zsh")
    command = my_labs.jupyter_command(my_labs.copy_lab("00"), browser=False)
    server = LabApp.serverapp_class()
    server.parse_command_line([word for word in command if word.startswith("--ServerApp.")])
    assert server.terminado_settings == {"shell_command": ["/my shells/zsh"]}


@pytest.mark.parametrize(
    ("name", "text"),
    [
        (
            "jupyter_server_config.py",
            "c.ServerApp.terminado_settings = {'shell_command': ['dash']}",
        ),
        (
            "jupyter_lab_config.json",
            '{"ServerApp": {"terminado_settings": {"shell_command": "sh"}}}',
        ),
    ],
)
def test_a_configured_shell_is_kept(project, monkeypatch, tmp_path, name, text):
    (tmp_path / name).write_text(text, encoding="utf-8")
    monkeypatch.setenv("JUPYTER_CONFIG_DIR", str(tmp_path))
    command = my_labs.jupyter_command(my_labs.copy_lab("00"), browser=False)
    assert not [word for word in command if "terminado_settings" in word]


def test_a_terminal_opens_below_the_notebook():
    folder = my_labs.jupyter_environment(Path())["JUPYTER_CONFIG_PATH"].split(os.pathsep)[0]
    settings = json.loads(Path(folder, "labconfig", "default_setting_overrides.json").read_text())
    layout = settings["@jupyterlab/application-extension:shell"]["layout"]
    assert layout["multiple"]["Terminal"] == {"area": "down"}


def test_missing_jupyterlab_or_labs_give_a_clear_error(project, monkeypatch):
    monkeypatch.setattr(my_labs, "find_spec", lambda name: None)
    with pytest.raises(ScenarioError, match="JupyterLab is not installed"):
        my_labs.jupyter_command(my_labs.copy_lab("00"))
    shutil.rmtree(project / "labs")
    with pytest.raises(ScenarioError, match="Reinstall clusterlab, or clone the whole project"):
        my_labs.copy_lab("00")


def test_other_jupyter_settings_do_not_hide_the_lab(project, monkeypatch):
    monkeypatch.setenv("JUPYTERLAB_DIR", "elsewhere")
    monkeypatch.setenv("HOME", "/dev/null/home")
    copy = my_labs.copy_lab("00")
    found = my_labs.jupyter_environment(copy.parents[1])
    assert "JUPYTERLAB_DIR" not in found
    assert found["HOME"] == str(project / "my-labs" / ".home")
    command = my_labs.jupyter_command(copy, browser=False)
    for option in ("ServerApp.root_dir", "FileContentsManager.preferred_dir"):
        assert f"--{option}={project / 'my-labs'}" in command
    assert {sys.executable, "--ServerApp.ip=127.0.0.1", "--no-browser"} <= {*command}
    assert not any("token" in word for word in command), "Jupyter makes its own"


@pytest.mark.parametrize(
    ("distribution", "kernel", "is_wsl"),
    [("Ubuntu", "6.6.0", True), (None, "6.6.0-microsoft-standard", True), (None, "6.6.0", False)],
)
def test_only_wsl_passes_the_http_url_to_the_browser(
    project, monkeypatch, distribution, kernel, is_wsl
):
    monkeypatch.delenv("WSL_DISTRO_NAME", raising=False)
    if distribution:
        monkeypatch.setenv("WSL_DISTRO_NAME", distribution)
    monkeypatch.setattr(my_labs.platform, "release", lambda: kernel)
    command = my_labs.jupyter_command(my_labs.copy_lab("00"), browser=True)
    assert ("--ServerApp.use_redirect_file=False" in command) == is_wsl


def test_a_read_only_installation_puts_copies_in_the_home_folder(
    project, monkeypatch, tmp_path_factory
):
    home = tmp_path_factory.mktemp("home")
    monkeypatch.setattr(Path, "home", lambda: home)
    writable = os.access
    monkeypatch.setattr(
        my_labs.os, "access", lambda path, mode: home in Path(path).parents and writable(path, mode)
    )
    assert my_labs.copy_lab("00") == home / "my-labs" / "00_start_here" / "00_start_here.ipynb"


def test_an_installed_package_puts_copies_in_the_current_folder(project, monkeypatch):
    (project / "labs").rename(project / "clusterlab" / "labs")
    own_folder = project / "mine"
    own_folder.mkdir()
    monkeypatch.chdir(own_folder)
    copy = my_labs.copy_lab("00")
    assert copy == own_folder / "my-labs" / "00_start_here" / "00_start_here.ipynb"
    monkeypatch.chdir(copy.parent)
    assert my_labs.copy_lab("01").parents[1] == own_folder / "my-labs"


def test_a_copy_gets_its_figures_and_keeps_those_that_the_learner_changed(project):
    figure = project / "labs" / "00_start_here" / "figures" / "a.svg"
    figure.parent.mkdir()
    figure.write_text("original")
    (project / "labs" / "glossary.md").write_text("terms")
    own_figure = my_labs.copy_lab("00").parent / "figures" / "a.svg"
    assert (own_figure.parents[2] / "glossary.md").read_text() == "terms"
    own_figure.write_text("changed")
    my_labs.copy_lab("00")
    assert own_figure.read_text() == "changed"
    my_labs.copy_lab("00", fresh=True)
    assert own_figure.read_text() == "original"
    assert {file.read_text() for file in own_figure.parent.iterdir()} == {"original", "changed"}
