"""The HTTP API, in front of a simulation of the reference solution."""

import json
import threading
from contextlib import closing
from http.client import HTTPConnection

import pytest

from clusterlab.project import project_cluster
from clusterlab.project.http_api import Api


@pytest.fixture
def call(reference):
    with Api(10, port=0) as api, project_cluster(10, reference, engine="sim") as api.cluster:
        threading.Thread(target=api.serve_forever, args=(0.01,), daemon=True).start()

        def request(method, path, body=None, **headers):
            with closing(HTTPConnection("127.0.0.1", api.server_port)) as connection:
                connection.request(method, path, body, headers)
                response = connection.getresponse()
                return response.status, json.load(response)

        yield request
        api.shutdown()


def test_data_survives_a_move_and_the_crash_of_every_leader(call):
    assert call("PUT", "/keys/a", "x") == (200, {"result": None})
    assert call("PUT", "/shards/1", "g1")[0] == 200
    for name, role in call("GET", "/servers")[1].items():
        if role == "leader":
            assert call("POST", f"/servers/{name}/kill") == (200, {name: "crashed"})
    both = '[["append", "a", "y"], ["get", "b"]]'
    assert call("POST", "/transaction", both) == (200, {"result": ["xy", None]})


def test_bad_requests_are_refused_and_change_nothing(call):
    for body in ("", "[]", "{}", '[["put", "a", 1]]', '[["put", "a", "x"], ["drop"]]'):
        assert call("POST", "/transaction", body)[0] == 400
    assert call("PUT", "/shards/9", "g1")[0] == 400
    assert call("POST", "/servers/n9/kill")[0] == 400
    assert call("PUT", "/keys/a", b"\xff")[0] == 400
    assert call("PUT", "/members/g1n1")[0] == 404
    assert call("PUT", "/keys/a", **{"Content-Length": "1000000"})[0] == 413
    assert call("PUT", "/keys/a", "x", Origin="null")[0] == 403
    assert call("GET", "/keys/a") == (200, {"result": None})
