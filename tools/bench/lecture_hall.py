"""A full room of imitated phones on the loopback interface, which watch a cluster on Ray."""

import asyncio
import json
import multiprocessing
import time
from concurrent.futures import ProcessPoolExecutor
from statistics import quantiles

from tornado.httpclient import AsyncHTTPClient
from tornado.websocket import websocket_connect

from clusterlab import Cluster, Network, Raft, share
from clusterlab.classroom.sharing.room import GUESTS_MAX, stage_of
from clusterlab.protocols.ticket_shop import two_offices
from tools.bench.machine import BenchPlan
from tools.bench.results import Section

LATECOMERS = 10
LIMIT_S = 120


class Phone:
    """Does what a guest's page does, and counts bytes before they are decompressed."""

    def __init__(self, number: int) -> None:
        self.number, self.option = number, 0
        self.latest: dict[str, str] = {}
        self.arrived = asyncio.Event()

    async def join(self, link: str) -> None:
        await AsyncHTTPClient(max_clients=GUESTS_MAX).fetch(link, request_timeout=LIMIT_S)
        self.socket = await websocket_connect(
            f"ws{link[4:]}/socket", on_message_callback=self._receive, compression_options={}
        )
        self.protocol = self.socket.protocol
        await self._request({"room", "full"}, do="hello", browser=self.number)

    async def vote(self) -> float:
        """Change the vote, and return the seconds until the room has confirmed it."""
        began, self.option = time.monotonic(), 1 - self.option
        await self._request({"room"}, do="vote", option=self.option)
        assert json.loads(self.latest["room"])["question"]["chosen"] == self.option
        return time.monotonic() - began

    async def watch(self) -> None:
        await self._request({"past"}, do="ready", view="view")

    async def _request(self, replies: set[str], **content: object) -> None:
        for kind in replies:
            self.latest.pop(kind, None)
        self.socket.write_message(json.dumps(content))
        while not replies & self.latest.keys():
            self.arrived.clear()
            await self.arrived.wait()

    def _receive(self, text: str | None) -> None:
        if text is None:
            self.latest["dropped"] = ""
        elif text.startswith(('{"type":"room"', '{"type":"full"')):
            self.latest[json.loads(text)["type"]] = text
        elif text.startswith('{"to"'):  # parsing 300 histories would measure this process
            self.latest["past"] = ""
        self.arrived.set()


async def _seconds(work) -> float:
    began = time.monotonic()
    await asyncio.gather(*work)
    return time.monotonic() - began


async def _vote(phones: list[Phone], watch_s: float) -> tuple[float, float]:
    """Let all phones vote at once. Return the p99 in seconds, and the most kB/s that one gets."""
    began, before = time.monotonic(), [phone.protocol._wire_bytes_in for phone in phones]
    waits = await asyncio.gather(*(phone.vote() for phone in phones))
    await asyncio.sleep(watch_s)
    most = max(p.protocol._wire_bytes_in - old for p, old in zip(phones, before, strict=True))
    return quantiles(waits, n=100)[-1], most / 1000 / (time.monotonic() - began)


async def _attend(section: Section, link: str, screen_link: str, watch_s: float) -> None:
    screens = []
    for is_projector in (True, False):
        url = f"ws{screen_link[4:]}/socket"
        screens.append(await websocket_connect(url, on_message_callback=lambda _: None))
        for content in ({"do": "hello", "screen": is_projector}, {"do": "ready", "view": "view"}):
            screens[-1].write_message(json.dumps(content))
    phones = [Phone(number) for number in range(GUESTS_MAX)]
    joined_s = await _seconds(phone.join(link) for phone in phones)
    section.add("everybody has joined", "s", joined_s, target="≤ 10")
    wait_s, traffic = await _vote(phones, watch_s)
    section.add("p99 of a vote, with the poll", "s", wait_s, target="≤ 1")
    section.add("traffic per phone, with the poll", "kB/s", traffic, target="≤ 1")
    opening = asyncio.create_task(_seconds(phone.watch() for phone in phones))
    await asyncio.sleep(0.5)
    wait_s, _ = await _vote(phones, 0)
    section.add("everybody has opened the cluster", "s", await opening)
    section.add("p99 of a vote, while they open it", "s", wait_s, target="≤ 1")
    wait_s, traffic = await _vote(phones, watch_s)
    section.add("p99 of a vote, with the cluster", "s", wait_s, target="≤ 1")
    section.add("traffic per phone, with the cluster", "kB/s", traffic, target="≤ 20")
    section.add("disconnected", "phones", sum("dropped" in p.latest for p in phones), target="≤ 0")
    late = [Phone(GUESTS_MAX + number) for number in range(LATECOMERS)]
    await _seconds(phone.join(link) for phone in late)
    refused = sum("room is full" in phone.latest.get("full", "") for phone in late)
    section.add("latecomers who get a clear refusal", "phones", refused, target=f"≥ {LATECOMERS}")


def _class(*arguments) -> Section:
    section = Section(f"A lecture hall with {GUESTS_MAX} phones")
    try:
        asyncio.run(asyncio.wait_for(_attend(section, *arguments), LIMIT_S))
    except TimeoutError:
        measured = "; ".join(line.what for line in section.lines) or "nothing"
        raise TimeoutError(f"not finished after {LIMIT_S} s. Measured so far: {measured}") from None
    return section


def measure(plan: BenchPlan) -> Section:
    """Share the Raft lecture's shop, and run the phones in another process."""
    network = Network(delay_ms=(10, 30))
    with Cluster(Raft.group(5), engine="live", speed=0.2, network=network) as shop:
        for office in two_offices(west=shop.servers, east=shop.servers[::-1]):
            shop.add_client(office)
        shop.run(300 if plan.quick else 2_000)  # long enough for a history of the full size
        room = share(shop)
        try:
            room.ask("00/leader-dies")
            room.resume()
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as hall:
                links = room.link, stage_of(room).screens.teacher_link
                section = hall.submit(_class, *links, 1 if plan.quick else 10).result()
            assert sum(room.close_vote().values()) == GUESTS_MAX
        finally:
            room.close()
    section.notes.append("All phones act at the same moment, and share the machine with the room.")
    return section
