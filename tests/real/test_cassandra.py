"""Cassandra's configuration, lock file and outcomes. No test here starts a server."""

import re
from pathlib import Path
from xml.etree import ElementTree as ET

import pytest

from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.spec import Add, CompareAndSet, Get, Put
from clusterlab.real import GetAt, PutAt, RealCluster
from clusterlab.real.cassandra import cluster, install, installation, settings
from clusterlab.real.cassandra.client import LEVELS, CassandraSession, exception_for
from clusterlab.real.cassandra.installation import Installation
from clusterlab.real.clients import Refused

CONFIGURATION = settings.configuration(
    position=0, storage_port=1, client_port=2, seeds=["127.0.0.1:3"], password="secret"
)


def test_a_node_listens_only_on_loopback():
    addresses = {value for key, value in CONFIGURATION.items() if key.endswith("_address")}
    assert addresses == {"127.0.0.1"}
    assert CONFIGURATION["endpoint_snitch"] == "GossipingPropertyFileSnitch"


def test_clients_and_peers_must_authenticate():
    assert CONFIGURATION["authenticator"] == "PasswordAuthenticator"
    peers = CONFIGURATION["server_encryption_options"]
    assert peers["internode_encryption"] == "all"
    assert peers["require_client_auth"]
    assert not peers["optional"]


def test_the_command_opens_no_jmx_port():
    command = settings.command(Installation(Path("/x")), Path("/n1"), "127.0.0.1:3", 3, ())
    assert not [part for part in map(str, command) if part.startswith("-D") and "jmx" in part]
    assert "-XX:+DisableAttachMechanism" in command


def test_every_jar_of_the_selected_release_has_a_checksum():
    pom = ET.parse(installation.HERE / "pom.xml")
    assert installation.version() == pom.findtext(".//{*}dependency/{*}version")
    assert all(
        re.fullmatch("[0-9a-f]{64}", checksum) for checksum in installation.pinned().values()
    )


def test_changed_missing_and_extra_jars_are_found(tmp_path, monkeypatch):
    for name in ("same.jar", "changed.jar", "missing.jar"):
        (tmp_path / name).write_text(name)
    lock = install.checksums(tmp_path)
    monkeypatch.setattr(install, "pinned", lambda: lock)
    assert install.differences(tmp_path) == []
    (tmp_path / "changed.jar").write_text("other")
    (tmp_path / "missing.jar").rename(tmp_path / "extra.jar")
    assert install.differences(tmp_path) == ["changed.jar", "extra.jar", "missing.jar"]


def test_a_download_with_a_wrong_checksum_is_not_installed(tmp_path, monkeypatch, capsys):
    def download(files, scratch):
        (scratch / "jamm-0.4.0.jar").write_text("something else")
        return scratch

    monkeypatch.setattr(install, "HOME", tmp_path)
    monkeypatch.setattr(install, "_install_tools", lambda *_: None)
    monkeypatch.setattr(install, "_download", download)
    assert install.main([]) == 1
    assert "don't match" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("stamp", "problem"), [(None, "not installed"), ("1", "another version")])
def test_a_missing_or_outdated_installation_says_how_to_install(
    stamp, problem, tmp_path, monkeypatch
):
    monkeypatch.setattr(cluster, "HOME", tmp_path)
    if stamp:
        Installation(tmp_path).stamp.write_text(stamp)
    advice = re.escape(installation.install_advice())
    with pytest.raises(EngineUnavailable, match=f"{problem}.*{advice}"):
        RealCluster("cassandra", 3)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"size": 0}, "1 to 7 nodes"),
        ({"size": 8}, "1 to 7 nodes"),
        ({"write": "MOST"}, "Choose from ANY, ONE"),
        ({"write": "SERIAL"}, "Choose from ANY, ONE"),
        ({"read": "ANY"}, "Choose from ONE"),
        ({"programs": "bin"}, "Remove `programs`"),
    ],
)
def test_bad_options_are_refused_before_anything_starts(options, message):
    with pytest.raises(ScenarioError, match=message):
        RealCluster("cassandra", **options)


@pytest.mark.parametrize(
    ("code", "level", "conditional", "had_no_effect"),
    [
        pytest.param(0x1000, "QUORUM", False, True, id="unavailable"),
        pytest.param(0x1000, "SERIAL", True, True, id="unavailable before Paxos"),
        pytest.param(0x1000, "ALL", True, False, id="unavailable while committing"),
        pytest.param(0x2200, None, False, True, id="invalid"),
        pytest.param(0x1100, "QUORUM", False, False, id="write timeout"),
        pytest.param(0x1200, "QUORUM", False, False, id="read timeout"),
        pytest.param(0x1500, "QUORUM", False, False, id="write failure"),
        pytest.param(0x1001, None, False, False, id="overloaded"),
        pytest.param(0x0000, None, False, False, id="server error"),
    ],
)
def test_only_errors_without_an_effect_count_as_failures(code, level, conditional, had_no_effect):
    error = exception_for(code, "", {"consistency": LEVELS.get(level)}, conditional=conditional)
    assert isinstance(error, Refused) == had_no_effect


class FakeConnection:
    def __init__(self, reply=(), reachable=True):
        self.reply, self.reachable, self.asked = reply, reachable, []

    def open(self, limit_s):
        if not self.reachable:
            raise ConnectionRefusedError

    def ask(self, query, values, level, limit_s):
        self.asked.append((query.split()[0], values, level))
        if isinstance(self.reply, Exception):
            raise self.reply
        return self.reply


def session(*lines):
    return CassandraSession({f"n{i}": line for i, line in enumerate(lines)}, "QUORUM", "ONE")


@pytest.mark.parametrize("operation", [Put("x", 1), Get("x"), CompareAndSet("x", 1, 2)])
def test_a_request_that_times_out_is_not_retried(operation):
    slow, other = FakeConnection(TimeoutError()), FakeConnection()
    client = session(slow, other)
    with pytest.raises(TimeoutError):
        client.execute(operation, 10)
    assert (len(slow.asked), other.asked) == (1, [])
    client.execute(Put("y", 1), 10)
    assert len(other.asked) == 1


def test_an_unreachable_coordinator_is_skipped():
    line = FakeConnection([{"value": "[1]"}])
    assert session(FakeConnection(reachable=False), line).execute(Get("x"), 10) == [1]


@pytest.mark.parametrize(
    ("operation", "expected"),
    [
        (Put("x", 0), ("UPDATE", ["0", "x"], "QUORUM")),
        (PutAt("x", None, "ALL"), ("DELETE", ["x"], "ALL")),
        (Get("x"), ("SELECT", ["x"], "ONE")),
        (GetAt("x", "SERIAL"), ("SELECT", ["x"], "SERIAL")),
        (CompareAndSet("x", None, "'"), ("UPDATE", ['"\'"', "x", None], "QUORUM")),
    ],
)
def test_keys_and_values_are_sent_as_parameters_at_the_chosen_level(operation, expected):
    line = FakeConnection([{"value": None, "[applied]": True}])
    session(line).execute(operation, 10)
    assert line.asked == [expected]


@pytest.mark.parametrize("operation", [Add(), Put(1, 1), Put("x", b""), GetAt("x", "ANY")])
def test_an_impossible_operation_is_refused_without_being_sent(operation):
    line = FakeConnection()
    with pytest.raises(Refused):
        session(line).execute(operation, 10)
    assert not line.asked
