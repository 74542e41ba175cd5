"""Record the README's animation of a leader crash and a partition. `make screenshots` runs this."""

from io import BytesIO

from PIL import Image, ImageDraw, ImageFont

from clusterlab import Cluster, Raft
from clusterlab.protocols.ticket_shop import BoxOffice
from clusterlab.views.page import page, replay_message
from tests.browser import browser
from tests.views.scenes import NETWORK
from tests.views.state_screenshots import FOLDER

STEP_MS, FRAME_MS, PAUSE_MS = 18, 220, 1200
CAPTION_HEIGHT = 40
STYLE = """.cl-news, .cl-playerrow { display: none !important }
.cl-stage { background: none !important } .cl-stakes { padding-bottom: 10px !important }"""
"""Leaves out the controls, and a gradient for which a GIF has too few colors."""
SEEK = "ms => document.getElementById('clusterlab').clusterView.goToTime(ms)"
PAINTED = "() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"


def record():
    """Run the shop on Ray. Return its trace, and the start, end and caption of each phase."""
    phases = []
    with Cluster(Raft.group(5), engine="live", network=NETWORK, speed=0.1) as cluster:

        def play(caption, sales):
            start_ms, goal = cluster.now_ms, len(cluster.history.ok()) + sales
            cluster.run_until(lambda: len(cluster.history.ok()) >= goal)
            phases.append((start_ms, cluster.now_ms, caption))

        first = cluster.run_until_leader()
        cluster.add_client(BoxOffice("office", servers=cluster.servers, every_ms=60, retry_ms=70))
        cluster.run(300)
        play("Five processes on Ray sell tickets. The leader replicates each order.", 2)
        cluster.kill(first)
        play("The leader's process is killed, and the others elect a new leader.", 2)
        cluster.restart(first)
        cluster.run(120)
        minority = [cluster.run_until_leader(), first]
        cluster.partition(minority, [name for name in cluster.servers if name not in minority])
        play("The network is partitioned. Only the majority side can sell.", 3)
        cluster.heal()
        play("The partition heals, and the minority catches up.", 2)
    return cluster.trace, phases


def with_caption(screenshot, caption):
    view = Image.open(BytesIO(screenshot))
    frame = Image.new("RGB", (view.width, view.height + CAPTION_HEIGHT), "white")
    frame.paste(view, (0, CAPTION_HEIGHT))
    center, font = (view.width / 2, CAPTION_HEIGHT / 2), ImageFont.load_default(20)
    ImageDraw.Draw(frame).text(center, caption, fill="black", font=font, anchor="mm")
    return frame


def main():
    trace, phases = record()
    frames, durations = [], []
    with browser() as chromium:
        viewport = {"width": 992, "height": 900}
        tab = chromium.new_page(viewport=viewport, reduced_motion="reduce", bypass_csp=True)
        tab.set_content(page({**replay_message(trace, chapters=()), "start": "end"}, "", ""))
        tab.add_style_tag(content=STYLE)
        tab.locator(".cl-shape").first.wait_for(state="attached")
        for start_ms, end_ms, caption in phases:
            for at_ms in range(int(start_ms) + 1, int(end_ms), STEP_MS):
                tab.evaluate(SEEK, at_ms)
                tab.evaluate(PAINTED)
                frames.append(with_caption(tab.locator(".clusterlab-view").screenshot(), caption))
                durations.append(FRAME_MS)
            durations[-1] = PAUSE_MS
    sample = frames[::8]
    pixels = b"".join(frame.tobytes() for frame in sample)
    strip = Image.frombytes("RGB", (frames[0].width, frames[0].height * len(sample)), pixels)
    palette = strip.quantize(255)  # one palette keeps the file small
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(
        FOLDER / "failover.gif", save_all=True, append_images=rest, duration=durations, loop=0
    )


if __name__ == "__main__":
    main()
