"""`select`, `poll`, `epoll` and the selectors that are built on them."""

import asyncio
import os
import select
import selectors
import socket
import struct
from pathlib import Path

from tests.programs.calls.support import LOOPBACK, SHORT_S, fill, outcome, pair, timed, udp
from tests.programs.calls.support import wait_until as wait


def views(file):
    """Return what each way of polling says about a file."""
    poll, mask = select.poll(), select.POLLIN | select.POLLOUT | select.POLLRDHUP
    poll.register(file, mask)
    with select.epoll() as epoll:
        epoll.register(file, mask)
        polled = [[events for _, events in each.poll(0)] for each in (poll, epoll)]
    return polled, list(map(bool, select.select([file], [file], [file], 0)))


def case_sockets_without_a_connection():
    listener, u = socket.create_server(LOOPBACK), udp()
    seen = [views(socket.socket()), views(listener), views(u)]
    with socket.create_connection(listener.getsockname()):
        u.sendto(b"", u.getsockname())
        return [*seen, wait(listener), views(listener), wait(u), views(u)]


def case_the_life_of_a_connection():
    a, b = pair()
    seen = [views(a), b.send(b"x"), wait(a), views(a), a.recv(1)]
    seen += [b.shutdown(socket.SHUT_WR), wait(a), views(a), views(b)]
    return [*seen, a.shutdown(socket.SHUT_WR), views(a), wait(b), views(b)]


def case_a_reset_connection():
    a, b = pair()
    b.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    return [b.close(), wait(a), views(a), outcome(a.recv, 1), views(a)]


def case_a_socket_pair():
    a, b = socket.socketpair()
    return [views(a), fill(a) > 0, views(a), views(b), a.close(), views(b)]


def case_pipes():
    reader, writer = os.pipe()
    seen = [views(reader), views(writer), os.write(writer, b"x"), views(reader), os.close(writer)]
    return [*seen, views(reader), os.read(reader, 1), views(reader), os.close(reader)]


def case_timeouts():
    (a, _b), poll, epoll = pair(), select.poll(), select.epoll()
    for each in (poll, epoll):
        each.register(a, select.POLLIN)
    return [
        timed(select.select, [a], [], [a], SHORT_S),
        timed(select.select, [], [], [], SHORT_S),
        timed(poll.poll, SHORT_S * 1000),
        timed(epoll.poll, timeout=SHORT_S),
    ]


def case_misuse():
    (a, b), poll, epoll = pair(), select.poll(), select.epoll()
    epoll.register(a)
    poll.register(150)
    with Path("file").open("w") as file:
        seen = [outcome(epoll.register, file), select.select([], [file], [], 0)[1] == [file]]
    # Linux's `select` ignores a descriptor beyond the process's table, which has 64 or more.
    seen += [outcome(select.select, *lists, 0) for lists in (([], [], [63]), (["x"], [], []))]
    seen += [outcome(poll.modify, a, 1), outcome(poll.register, None), poll.poll(0)]
    seen += [outcome(epoll.register, a), outcome(epoll.modify, b, 1), outcome(epoll.unregister, b)]
    seen += [outcome(epoll.register, 150), outcome(epoll.poll, 0, 0), outcome(select.epoll, 0)]
    return [*seen, epoll.closed, epoll.close(), epoll.closed, outcome(epoll.poll, 0)]


def case_epoll_forgets_a_closed_socket():
    (a, _b), epoll = pair(), select.epoll()
    epoll.register(a)
    seen = [len(epoll.poll(0)), a.close(), epoll.poll(0)]
    return [*seen, outcome(epoll.register, udp())]


def case_edge_triggered_reading():
    (a, b), epoll = pair(), select.epoll()
    epoll.register(b, select.EPOLLIN | select.EPOLLET)
    seen = []
    for act in (lambda: a.send(b"1"), lambda: a.send(b"2"), a.close):
        act()
        seen += [[events for _, events in epoll.poll()], epoll.poll(0)]
    return seen


def case_edge_triggered_writing():
    (a, b), epoll = socket.socketpair(), select.epoll()
    epoll.register(a, select.EPOLLOUT | select.EPOLLET)
    seen = [len(epoll.poll(0)), len(epoll.poll(0))]
    b.recv(fill(a), socket.MSG_WAITALL)
    return [*seen, len(epoll.poll(0)), len(epoll.poll(0))]


def case_one_shot_and_fairness():
    (a, b), once, fair = pair(), select.epoll(), select.epoll()
    once.register(a, select.EPOLLOUT | select.EPOLLONESHOT)
    seen = [len(once.poll(0)), len(once.poll(0)), once.modify(a, select.EPOLLOUT)]
    for s in (a, b):
        fair.register(s, select.EPOLLOUT)
    turns = [fair.poll(0, 1)[0][0] == a.fileno() for _ in range(4)]
    return [*seen, len(once.poll(0)), turns, select.select([once], [], [], 0)[0] == [once]]


def case_every_selector():
    seen = []
    for name in ("Select", "Poll", "Epoll", "Default"):
        (a, b), selector = pair(), getattr(selectors, f"{name}Selector")()
        selector.register(b, selectors.EVENT_READ, name)
        seen += [timed(selector.select, SHORT_S), a.send(b"x")]
        seen += [[(key.data, mask) for key, mask in selector.select()], selector.close()]
    return seen


def case_asyncio_on_epoll():
    async def echo():
        a, b = pair()
        reader, writer = await asyncio.open_connection(sock=a)
        asyncio.get_running_loop().call_later(SHORT_S, b.send, b"late\n")
        line = await reader.readline()
        writer.close()
        return line

    loop = asyncio.SelectorEventLoop(selectors.EpollSelector())
    with asyncio.Runner(loop_factory=lambda: loop) as runner:
        return timed(runner.run, echo())
