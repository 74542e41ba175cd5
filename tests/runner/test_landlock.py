"""The kernel's part of the sandbox."""

import socket
import subprocess
import sys

import pytest

from clusterlab.runner import landlock


@pytest.mark.skipif(not landlock.version(), reason="the kernel has no Landlock")
@pytest.mark.parametrize("call", ["mknod('new')", "mkdir('new')", "remove('kept')"])
def test_landlock_prevents_changes_to_files(call, tmp_path):
    (tmp_path / "kept").touch()
    command = landlock.restricted_command(
        [sys.executable, "-I", "-S", "-c", f"import os; os.{call}"]
    )
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "PermissionError" in result.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["kept"]


@pytest.mark.skipif(landlock.version() < 4, reason="the kernel's Landlock doesn't cover TCP")
def test_landlock_prevents_connections():
    with socket.create_server(("127.0.0.1", 0)) as server:
        program = f"import socket; socket.create_connection({server.getsockname()})"
        command = landlock.restricted_command([sys.executable, "-I", "-S", "-c", program])
        result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "PermissionError" in result.stderr
