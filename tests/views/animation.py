"""Record the README's animation of a leader crash and a partition. `make screenshots` runs this."""

from functools import partial
from io import BytesIO

from PIL import Image, ImageDraw, ImageFont

from clusterlab import Client, Put, Raft
from clusterlab.views.page import page, replay_message
from tests.browser import browser
from tests.views.scenes import simulate, stop_at
from tests.views.state_screenshots import FOLDER

STEP_MS, FRAME_MS, PAUSE_MS = 30, 130, 900
CAPTION_HEIGHT = 40
SEEK = "ms => document.getElementById('clusterlab').clusterView.goToTime(ms)"
PAINTED = "() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))"


def record():
    """Return a trace, and the start time, end time and caption of each of its phases."""
    cluster = simulate(Raft.group(5))
    workload = partial(Put, "x")
    cluster.add_client(
        Client("c1", servers=cluster.servers, workload=workload, every_ms=110, retry_ms=70)
    )
    phases = []

    def play(caption, ms):
        phases.append((cluster.now_ms, cluster.now_ms + ms, caption))
        cluster.run(ms)

    first = cluster.run_until_leader()
    cluster.run(150)
    play("The leader replicates each write to its followers.", 300)
    cluster.kill(first)
    play("The leader crashes, and the others elect a new one.", 660)
    cluster.restart(first)
    cluster.run(120)
    minority = [cluster.leader(), first]
    cluster.partition(minority, [name for name in cluster.servers if name not in minority])
    play("The network is partitioned. Only the majority side can commit.", 840)
    cluster.heal()
    play("The partition heals, and the minority catches up.", 300)
    return stop_at(cluster), phases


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
        viewport = {"width": 934, "height": 900}
        tab = chromium.new_page(viewport=viewport, reduced_motion="reduce", bypass_csp=True)
        tab.set_content(page({**replay_message(trace), "start": "end", "unfold": []}, "", ""))
        tab.locator(".cl-shape").first.wait_for(state="attached")
        for start_ms, end_ms, caption in phases:
            for at_ms in range(int(start_ms) + 1, int(end_ms), STEP_MS):
                tab.evaluate(SEEK, at_ms)
                tab.evaluate(PAINTED)
                frames.append(with_caption(tab.locator(".cl-stage").screenshot(), caption))
                durations.append(FRAME_MS)
            durations[-1] = PAUSE_MS
    palette = frames[len(frames) * 3 // 4].quantize(128)  # one palette keeps the file small
    first, *rest = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(
        FOLDER / "failover.gif", save_all=True, append_images=rest, duration=durations, loop=0
    )


if __name__ == "__main__":
    main()
