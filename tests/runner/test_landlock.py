"""The kernel's part of the sandbox."""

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
