"""Record the README's animation of a pause and a well-timed crash.

The cluster runs on Ray, behind its real view. This script passes the messages between the kernel's
side and the page, and decides when real time passes, so that the frames are evenly spaced.
"""

import json
from io import BytesIO

from PIL import Image, ImageDraw, ImageFont

from clusterlab import Buy, Cluster, Raft, watch
from clusterlab.views.page import page
from tests.views.scenes import NETWORK
from tools.browser import browser
from tools.screenshots.state import FOLDER

FRAME_MS = 200
SLOW_MOTION_SPEEDUP = 1.5
TITLE_HEIGHT = 40
STYLE = ".cl-news { display: none !important } .cl-stage { background: none !important }"
"""Leaves out the status line, and a gradient for which a GIF has too few colors."""
PAINTED = "() => new Promise(done => setTimeout(() => requestAnimationFrame(done), 150))"
POINTER = [(0, 0), (0, 22), (6, 17), (10, 26), (14, 24), (10, 15), (17, 15)]


class Film:
    """Drives a live view, and keeps a picture of each frame."""

    def __init__(self, cluster, tab):
        self.cluster, self.tab, self.outbox, self.now_s = cluster, tab, [], 0.0
        self.frames, self.durations, self.title = [], [], ""
        widget = watch(cluster, hide=["index", "voted", "confirmed", "pid", "disk"])
        widget.send = lambda content: self.outbox.append(json.loads(json.dumps(content)))
        self.feed = widget.feed
        self.feed._stopping = True  # no thread sends batches
        self.feed._flow = None
        self.feed.open("page")
        tab.set_content(page(self.outbox.pop(), "", ""))
        tab.add_style_tag(content=STYLE)
        self.view = tab.locator(".clusterlab-view")

    @property
    def caption(self):
        return (self.feed.playback.describe()["caption"] or {"text": ""})["text"]

    def exchange(self):
        for command in self.tab.evaluate("window.clusterlab.channel.sent.splice(0)"):
            self.feed.handle_message({**command, "view": "page"})
        for _ in range(4):
            self.now_s += SLOW_MOTION_SPEEDUP * FRAME_MS / 4000
            self.feed._tick()
        while self.outbox:
            self.tab.evaluate("m => window.clusterlab.channel.deliver(m)", self.outbox.pop(0))
        self.tab.evaluate(PAINTED)

    def shoot(self, ms=FRAME_MS, pointer=None):
        view = Image.open(BytesIO(self.view.screenshot()))
        frame = Image.new("RGB", (view.width, view.height + TITLE_HEIGHT), "white")
        frame.paste(view, (0, TITLE_HEIGHT))
        draw, center = ImageDraw.Draw(frame), (view.width / 2, TITLE_HEIGHT / 2)
        draw.text(center, self.title, fill="black", font=ImageFont.load_default(20), anchor="mm")
        if pointer:
            x, y = pointer[0], pointer[1] + TITLE_HEIGHT
            draw.polygon([(x + dx, y + dy) for dx, dy in POINTER], "black", "white", 2)
        self.frames.append(frame)
        self.durations.append(ms)

    def click(self, selector, ms=700):
        target = self.view.locator(selector).first
        box, origin = target.bounding_box(), self.view.bounding_box()
        x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
        self.shoot(ms, (x - origin["x"], y - origin["y"]))
        self.tab.mouse.click(x, y)
        self.tab.mouse.move(0, 0)
        self.exchange()

    def play_until(self, is_over):
        while not is_over():
            self.exchange()
            self.shoot()


def record(film):
    cluster = film.cluster
    film.title = "Five processes on Ray sell tickets. Send an order ..."
    film.exchange()
    film.click("[data-do=request]", 1500)
    film.play_until(lambda: "appends" in film.caption)
    film.title = "... pause the cluster, and step until two nodes have the order."
    film.click("[data-do=play]", 1200)
    while "2 of 5" not in film.caption:
        film.click("[data-do=step]")
    film.shoot(1500)
    film.title = "Now crash the leader. Does the order survive?"
    film.click(f"[data-node={cluster.leader()}] .cl-body", 1800)
    while "crashes" not in film.caption:  # a process takes a moment to die
        film.exchange()
    film.click("[data-do=play]", 1200)
    film.play_until(lambda: len(cluster.history.ok()) == 2 and not film.caption)
    film.title = "A new leader has committed the order, and Bob gets his ticket."
    film.exchange()
    film.shoot(3500)


def main():
    with (
        Cluster(Raft.group(5), engine="live", network=NETWORK, speed=0.1) as cluster,
        browser() as chromium,
    ):
        cluster.invoke("client", Buy(1, "Ada"))
        cluster.run(100)
        tab = chromium.new_page(viewport={"width": 800, "height": 900}, bypass_csp=True)
        film = Film(cluster, tab)
        film.feed.playback.clock = lambda: film.now_s
        record(film)
    frames = [frame.crop((0, 0, *film.frames[-1].size)) for frame in film.frames]
    sample = frames[::8]
    pixels = b"".join(frame.tobytes() for frame in sample)
    strip = Image.frombytes("RGB", (frames[0].width, frames[0].height * len(sample)), pixels)
    palette = strip.quantize(255)  # one palette keeps the file small
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(
        FOLDER / "failover.gif", save_all=True, append_images=rest, duration=film.durations, loop=0
    )


if __name__ == "__main__":
    main()
