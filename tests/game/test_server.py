"""`clusterlab play` and its server."""

import json
import re
from collections.abc import Iterator
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from clusterlab._entrances import LEARN, PREPARE, TEACH
from clusterlab.cli.play import fragment_for
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.course.game_levels import GAME
from clusterlab.game import server
from clusterlab.game.page import game_page
from clusterlab.workspace import progress
from tools.game.player import local_game

FIRST, SECOND = list(GAME.levels)[:2]
JSON = {"Content-Type": "application/json"}


@pytest.fixture
def url() -> Iterator[str]:
    with local_game() as address:
        yield address


def send(url: str, path: str, body: str | None, headers: dict[str, str]) -> tuple[int, str]:
    connection = HTTPConnection(urlsplit(url).netloc)
    try:
        connection.request("GET" if body is None else "POST", path, body, headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def test_the_server_answers_only_its_own_page(url: str) -> None:
    request = json.dumps({"type": "catalog"})
    assert json.loads(send(url, "/respond", request, JSON)[1]) == GAME.catalog()
    assert send(url, "/respond", request, {"Content-Type": "text/plain"})[0] == 403
    assert send(url, "/", None, {"Host": "other.invalid"})[0] == 403
    assert send(url, "/progress.jsonl", None, {})[0] == 404


def test_without_a_site_the_other_entrances_are_commands(url: str) -> None:
    (bar,) = re.findall(r'<nav aria-label="Ways to start".*</nav>', send(url, "/", None, {})[1])
    assert re.findall(r'href="([^"]*)"', bar) == ["#/levels"]
    assert re.findall(r"<code>(.*?)</code>", bar) == [LEARN.command, PREPARE.command, TEACH.command]


def test_only_valid_results_are_saved_and_only_once(url: str) -> None:
    valid = {"level": FIRST, "moves": 4, "fixed": True}
    for invalid in ({**valid, "level": "none"}, {**valid, "moves": 0}, {"level": FIRST}, []):
        assert "can't be saved" in send(url, "/progress", json.dumps(invalid), JSON)[1]
    for _ in range(2):
        assert json.loads(send(url, "/progress", json.dumps(valid), JSON)[1]) == {"error": ""}
    assert [record[1:] for record in progress.records_of("level")] == [
        (FIRST, {"moves": 4, "fixed": True})
    ]


def test_a_busy_port_is_an_error_only_if_it_was_asked_for(
    url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    busy = urlsplit(url).port
    monkeypatch.setattr(server, "USUAL_PORT", busy)
    with server.open_server(GAME) as second:
        assert second.url != url
    with pytest.raises(EngineUnavailable, match="--port"):
        server.open_server(GAME, busy)


def test_the_command_starts_at_a_level_or_a_link() -> None:
    link = GAME.play(FIRST, "", GAME.solution(FIRST) or ())["link"]
    starts = ("", "2", "02", SECOND, "sandbox", f"https://example.org/#/replay/{link}")
    assert [fragment_for(GAME, start) for start in starts] == [
        "",
        *[f"#/level/{SECOND}"] * 3,
        "#/sandbox",
        f"#/replay/{link}",
    ]
    with pytest.raises(ScenarioError, match="from 1 to 22"):
        fragment_for(GAME, "99")
    with pytest.raises(ScenarioError, match="link"):
        fragment_for(GAME, f"#/replay/{link[:-2]}")


def test_saved_text_stays_text_in_the_page() -> None:
    page = game_page({"catalog": GAME.catalog(), "progress": {"</script><b>": 1}})
    assert "</script><b>" not in page
    assert "innerHTML" not in page
