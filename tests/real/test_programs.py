"""Where the servers' programs are found, and what is said where they could not be downloaded."""

import platform
import sys
from pathlib import Path

import pytest

from clusterlab.core.errors import EngineUnavailable
from clusterlab.real import install, postgres, programs


@pytest.fixture
def no_servers(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Hide all installed servers; returns the folder into which `install` would put them."""
    for module in (programs, install):
        monkeypatch.setattr(module, "SERVERS", tmp_path)
    monkeypatch.setattr(programs, "DEBIAN_DIRECTORIES", ())
    monkeypatch.setattr(programs, "WHEELS", {})
    monkeypatch.setenv("PATH", "")
    return tmp_path


def program_in(folder: Path, name: str) -> Path:
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / name
    path.write_text("#!/bin/sh\necho Redis server v=7.0.15 sha=00000000:0\n")
    path.chmod(0o755)
    return path


def test_installed_servers_take_precedence_over_system_servers(
    no_servers: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(no_servers / "system"))
    systems = program_in(no_servers / "system", "etcd")
    assert programs.find_program("etcd") == systems
    ours = program_in(no_servers / "bin", "etcd")
    assert programs.find_program("etcd") == ours


def test_redis_substitutes_for_valkey_and_reports_its_version(no_servers: Path) -> None:
    redis = program_in(no_servers / "bin", "redis-server")
    assert programs.program("valkey-server") == redis
    assert programs.version(redis) == "7.0.15"


def test_postgresql_tools_are_found_through_a_symlink(tmp_path: Path) -> None:
    server = program_in(tmp_path / "15" / "bin", "postgres")
    link = tmp_path / "postgres"
    link.symlink_to(server)
    with pytest.raises(EngineUnavailable, match="15/bin is missing initdb, pg_basebackup"):
        postgres.tools_directory(link)
    for tool in postgres.TOOLS:
        program_in(server.parent, tool)
    assert postgres.tools_directory(link) == server.parent


@pytest.mark.parametrize("key", ["sync_standby", "quorum_standby"])
def test_both_of_patronis_names_for_a_synchronous_replica_are_recognized(key: str) -> None:
    report = {"state": "running", "role": "replica", "replication_state": "streaming", key: True}
    assert postgres.status_from_patroni(report)["synchronous"]


def test_on_macos_haproxy_comes_from_homebrew(
    no_servers: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sys, "platform", "darwin")
    for name in install.NEEDED:
        program_in(no_servers / "bin", name)
    assert install.main() == 0
    assert "brew install haproxy" in capsys.readouterr().err
    with pytest.raises(EngineUnavailable, match="brew install haproxy"):
        programs.program("haproxy")


def test_without_an_installer_the_error_lists_alternatives(
    no_servers: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CONDA_CHANNEL_ALIAS", (no_servers / "channels").as_uri())
    program_in(no_servers / "bin", "etcd")
    (no_servers / "bin" / "postgres").symlink_to(no_servers / "gone")
    assert install.main() == 1
    stderr = capsys.readouterr().err
    assert "valkey-server and postgres could not be installed: micromamba, mamba" in stderr
    assert "sudo apt install" in stderr
    assert "Kubernetes could not be installed" in stderr
    (no_servers / "bin" / "postgres").unlink()
    for name in ("valkey-server", "postgres"):
        program_in(no_servers / "bin", name)
    assert install.main() == 0


def test_micromamba_comes_from_the_users_channels_and_its_checksum_is_verified(
    no_servers: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("CONDA_CHANNEL_ALIAS", raising=False)
    monkeypatch.setenv("HOME", str(no_servers))
    assert install.channels() == install.CHANNELS
    (no_servers / ".condarc").write_text(
        f"channel_alias: {(no_servers / 'mirror').as_uri()}/  # ours\n"
    )
    assert install.channels() == (no_servers / "mirror").as_uri()
    monkeypatch.setattr(sys, "platform", "linux")
    monkeypatch.setattr(platform, "machine", lambda: "x86_64")
    with pytest.raises(OSError, match=r"mirror/.* could not be downloaded"):
        install.fetch_micromamba(no_servers)
    folder = no_servers / "mirror" / "conda-forge" / "linux-64"
    folder.mkdir(parents=True)
    (folder / install.MICROMAMBA).write_bytes(b"another one")
    with pytest.raises(ValueError, match="expected checksum"):
        install.fetch_micromamba(no_servers)
