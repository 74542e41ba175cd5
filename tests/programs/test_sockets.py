"""The simulated sockets behave like real ones: each scenario runs on both, with equal results."""

import queue
import socket
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor

import pytest

from tests.programs import scenarios
from tests.programs.harness import Nodes

LOOPBACK = "127.0.0.1"


def on_real_sockets(name):
    server, client = scenarios.SCENARIOS[name]
    ports, served = queue.Queue(), Future()

    def serve():
        try:
            served.set_result(scenarios.finish(server(LOOPBACK, ports.put)))
        except Exception as error:  # noqa: BLE001 - raised again by `result`
            served.set_exception(error)

    threading.Thread(target=serve, daemon=True).start()
    address = LOOPBACK, ports.get(timeout=60)
    with ThreadPoolExecutor(1) as pool:  # a shared browser keeps an event loop in the main thread
        observed = pool.submit(lambda: scenarios.finish(client(address))).result()
    return served.result(timeout=60), observed


def in_the_simulator(name):
    nodes = Nodes(scenarios.__name__)
    nodes.start("n1", scenarios.simulated_server, name, "n1")
    address = ("n1", nodes.wait_for("n1", "port"))
    observed = nodes.call("n2", scenarios.simulated_client, name, address)
    return nodes.wait_for("n1"), observed


@pytest.mark.long
@pytest.mark.parametrize("name", scenarios.SCENARIOS)
def test_simulated_sockets_behave_like_real_ones(name, monkeypatch):
    monkeypatch.setenv("no_proxy", "*")
    monkeypatch.setattr(socket, "getfqdn", str)  # a reverse lookup can block on macOS
    simulated = in_the_simulator(name)
    if name.startswith("dual_stack") and not socket.has_dualstack_ipv6():
        pytest.skip("this machine has no IPv6 sockets")
    if sys.platform == "linux" or name not in scenarios.LINUX_ONLY:
        assert simulated == on_real_sockets(name)
