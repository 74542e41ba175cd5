"""The startup file loads the guide only into a notebook that imports clusterlab."""

import json
import os
import runpy
import shutil
import sys
from pathlib import Path
from unittest import mock

import pytest
from jupyter_client.manager import KernelManager

from clusterlab.notebook import guide
from tools.labs.client import unix_sockets
from tools.labs.notebooks import path_of

STARTUP = Path(guide.__file__).parent / "ipython" / "startup.py"
OURS, OTHER = "x = 1\nfrom clusterlab import Cluster", "# unlike clusterlab's\nCluster([1, 2])"


def write(path, *cells):
    path.write_text(json.dumps({"cells": [{"cell_type": "code", "source": c} for c in cells]}))


def loads_guide():
    with mock.patch("IPython.get_ipython") as get_shell:
        runpy.run_path(str(STARTUP))
    return get_shell().extension_manager.load_extension.called


@pytest.mark.parametrize(
    ("notebooks", "named", "expected"),
    [
        ([OURS, OTHER], "0.ipynb", True),
        ([OURS, OTHER], "1.ipynb", False),
        ([OURS], "console-1", False),
        ([OURS], "", True),
        ([OURS, OTHER], "", False),
        ([], "", False),
    ],
)
def test_the_notebook_must_import_clusterlab(tmp_path, monkeypatch, notebooks, named, expected):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("JPY_SESSION_NAME", named)
    for number, cell in enumerate(notebooks):
        write(tmp_path / f"{number}.ipynb", cell)
    assert loads_guide() is expected


def test_a_lab_gets_the_guide_unless_it_is_turned_off(monkeypatch):
    monkeypatch.setenv("JPY_SESSION_NAME", str(path_of("labs", "00")))
    assert loads_guide()
    monkeypatch.setenv("CLUSTERLAB_GUIDE", "off")
    assert not loads_guide()
    shell = mock.Mock(custom_exceptions=())
    guide.load_ipython_extension(shell)
    assert (shell.events.mock_calls, shell.set_custom_exc.called) == ([], False)


STOCK = """import os, sys
print(sorted(sys.modules), sorted(globals()), __doc__, sorted(os.environ))
print({name: len(hooks) for name, hooks in get_ipython().events.callbacks.items()})"""


KERNEL = """import IPython.core.shellapp, ipykernel.kernelapp
IPython.core.shellapp.ENV_CONFIG_DIRS[:] = ["etc"]  # in place of this environment's folder
ipykernel.kernelapp.launch_new_instance()"""


@pytest.mark.long
def test_another_notebook_behaves_as_if_clusterlab_were_not_installed(tmp_path):
    cells = ["for row in []:\n    last = row", "last", STOCK, OTHER]
    write(notebook := tmp_path / "mine.ipynb", *cells)

    def outputs():
        manager, messages = KernelManager(**unix_sockets()), []
        manager.kernel_spec.argv = [sys.executable, "-c", KERNEL, "-f", "{connection_file}"]
        manager.start_kernel(env={**os.environ, "JPY_SESSION_NAME": str(notebook)}, cwd=tmp_path)
        client = manager.client()
        try:
            client.start_channels()
            client.wait_for_ready(120)
            for cell in cells:
                client.execute_interactive(cell, timeout=120, output_hook=messages.append)
        finally:
            client.stop_channels()
            manager.shutdown_kernel(now=True)
        contents = [message["content"] for message in messages]
        return "".join(c.get("text", "") + "".join(c.get("traceback", [])) for c in contents)

    (folder := tmp_path / "etc" / "startup").mkdir(parents=True)
    (folder / "empty.py").touch()  # IPython imports a few modules to run any file
    without = outputs()
    shutil.copy(STARTUP, folder)
    assert outputs() == without
    write(notebook, *cells, OURS)
    assert "clusterlab.notebook.guide" in outputs()
