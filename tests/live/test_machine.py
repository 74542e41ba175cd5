"""How much memory there is for live clusters: of the machine, a container, a user or a service."""

from pathlib import Path

import psutil
import pytest

from clusterlab.core.errors import EngineUnavailable
from clusterlab.live.machine import MEMORY_VARIABLE, available_mib, check_memory


def test_insufficient_memory_is_reported_before_anything_starts(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with pytest.raises(EngineUnavailable, match=r"needs about 700 MiB .* 450 MiB are free"):
        check_memory(lambda: 450)
    check_memory(lambda: 701)
    monkeypatch.setenv(MEMORY_VARIABLE, "400")
    check_memory(lambda: 450)
    monkeypatch.setenv(MEMORY_VARIABLE, "lots")
    with pytest.raises(EngineUnavailable, match="'lots' is not a number"):
        check_memory(lambda: 450)


def limit(group: Path, limit_mib: int, used_mib: int = 0, given_up_mib: int = 0) -> None:
    group.mkdir(parents=True, exist_ok=True)
    (group / "memory.max").write_text(f"{limit_mib << 20}\n")
    (group / "memory.current").write_text(f"{used_mib << 20}\n")
    (group / "memory.stat").write_text(f"anon 5\ninactive_file {given_up_mib << 20}\n")


def test_the_lowest_of_the_container_user_and_service_limits_applies(tmp_path: Path) -> None:
    own, groups = tmp_path / "own", tmp_path / "groups"
    groups.mkdir()
    whole = available_mib(groups, own)
    assert whole == pytest.approx(psutil.virtual_memory().available >> 20, rel=0.2)
    limit(groups, 512, 300, 50)
    assert available_mib(groups, own) == 262, "of a container, or of macOS, where nobody says"
    own.write_text("0::/system.slice/jupyter-ann.service\n")
    assert available_mib(groups, own) == 262
    limit(groups / "system.slice" / "jupyter-ann.service", 200)
    assert available_mib(groups, own) == 200
    limit(groups / "system.slice", 150)
    assert available_mib(groups, own) == 150
    (groups / "system.slice" / "memory.max").write_text("max\n")
    assert available_mib(groups, own) == 200


def test_a_cgroup_v1_limit_applies(tmp_path: Path) -> None:
    own, group = tmp_path / "own", tmp_path / "memory" / "user"
    own.write_text("5:cpu:/user\n4:memory,hugetlb:/user\n0::/user\n")
    group.mkdir(parents=True)
    (group / "memory.limit_in_bytes").write_text(str(400 << 20))
    (group / "memory.usage_in_bytes").write_text(str(100 << 20))
    (group / "memory.stat").write_text("total_inactive_file 0\n")
    assert available_mib(tmp_path, own) == 300
