import os
import subprocess

import pytest

from clusterlab._runtime.cleanup_process import working_in


@pytest.mark.skipif(os.name != "posix", reason="it sets a process's title")
@pytest.mark.parametrize(
    ("title", "log_folder", "is_found"),
    [
        ("ray::DashboardAgent", "ours", True),
        ("ray::DashboardAgent", "theirs", False),
        ("viewer", "ours", False),
    ],
)
def test_an_orphaned_agent_of_ray_is_found_by_its_log(tmp_path, title, log_folder, is_found):
    (tmp_path / log_folder).mkdir()
    with (
        (tmp_path / log_folder / "agent.log").open("w") as log,
        subprocess.Popen([title], executable="cat", stdin=subprocess.PIPE, stdout=log) as agent,
    ):
        found = [process.pid for process in working_in(str(tmp_path / "ours"))]
    assert (agent.pid in found) == is_found
