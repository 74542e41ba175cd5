"""The "Why?" panel in a browser, with the real widget's answers."""

import json
from types import SimpleNamespace

import pytest

from clusterlab import Cluster, Raft, check_exercise, show
from clusterlab.protocols.paxos import Accepted, Acceptor, Promise, Proposal
from clusterlab.views import explanations
from clusterlab.views.chapters import find_chapters
from clusterlab.views.page import replay_message
from tests.replay.test_why import Mine, paused_primary, refusals, split_brain, stale_candidate


def relay(screen, view):
    """Answer the page's requests, and return those that weren't questions."""
    view.send = lambda content: screen.send_to_page(json.loads(json.dumps(content)))
    requests = screen.sent
    for request in requests:
        view._receive(None, request, None)
    screen.wait(300)
    return [request for request in requests if request["do"] != "why"]


@pytest.mark.long
@pytest.mark.browser
def test_clicks_ask_instead_of_killing_and_values_lead_back(show_page):
    trace = stale_candidate(Mine)
    view, voter = show(trace), refusals(trace)[0].node
    message = replay_message(trace, chapters=())
    message = view._explanations.accompany(message, len(trace), counts_decisions=True)
    screen = show_page(trace, live=True, message=message, unfold=[])
    page, panel = screen.page, screen.page.locator(".cl-why")
    assert page.locator(".cl-owntile").inner_text() == "is_up_to_date 3"

    screen.button("why").click()
    screen.node(voter).click()
    assert relay(screen, view) == []
    panel.get_by_role("button", name="No, I do not vote").click()
    relay(screen, view)
    assert panel.locator("samp").inner_text() == "1 >= 2 is false"
    assert "according to your is_up_to_date" in panel.locator(".cl-whylead").inner_text()
    refused_at = screen.js("view.cursor.seq")

    panel.get_by_role("button", name="last_log_index = 2").click()
    relay(screen, view)
    assert "Append x=1" in panel.inner_text()
    assert screen.js("view.cursor.seq") < refused_at
    screen.button("why-back").click()
    screen.wait(300)
    assert screen.js("view.cursor.seq") == refused_at

    box = page.locator("svg text", has_text="x=1").last.bounding_box()
    page.mouse.click(box["x"] + 4, box["y"] + 4)
    relay(screen, view)
    assert "entry 2" in panel.locator("strong").inner_text()

    page.keyboard.press("Escape")
    assert panel.is_hidden()
    screen.node(voter).click()
    assert screen.sent == [{"do": "kill", "node": voter}]

    screen.js("Object.assign(view.past, {can_rewind: true})")
    for leave in (screen.button("heal").click, lambda: screen.send_to_page({"type": "present"})):
        page.locator(".cl-owntile").click()
        relay(screen, view)
        assert panel.is_visible()
        leave()
        assert panel.is_hidden()
        assert screen.js("view.clock.following")
        assert all("from" not in command for command in screen.sent), "nothing is rewound"


@pytest.mark.long
@pytest.mark.browser
def test_a_red_seat_and_a_crown_ask_and_a_cause_shows_its_moment(show_page):
    view = show(trace := split_brain().trace)
    message = replay_message(trace, chapters=())
    message = view._explanations.accompany(message, len(trace), counts_decisions=False)
    screen = show_page(trace, live=True, message=message, unfold=[])
    page, lead = screen.page, screen.page.locator(".cl-whylead")
    page.locator(".cl-stakes [data-state=harmed]").click()
    assert relay(screen, view) == []
    assert "sold seat 7 to Bob without knowing" in lead.inner_text()
    page.locator(".cl-whymoment").first.click()
    screen.wait(600)
    assert screen.js("view.cursor.seq") == trace.of("partition")[0].seq
    assert relay(screen, view) == []
    assert "without knowing" in lead.inner_text()

    page.locator(".cl-whymoment").last.click()
    screen.wait(600)
    screen.node("n1").locator(".cl-crown").click()
    assert relay(screen, view) == []
    assert "n1 still acts as primary" in lead.inner_text()
    assert page.locator(".cl-whyquote").first.is_hidden()


@pytest.mark.long
@pytest.mark.browser
def test_the_end_of_a_story_with_damage_offers_the_damage(show_page):
    view = show(trace := split_brain().trace)
    message = replay_message(trace, chapters=find_chapters(trace, [("end", "Both have sold.")]))
    message = view._explanations.accompany(message, len(trace), counts_decisions=False)
    screen = show_page(trace, live=True, message=message, start="chapter", unfold=[])
    screen.button("why").click()
    relay(screen, view)
    assert "sold twice" in screen.page.locator(".cl-why").inner_text()


@pytest.mark.long
@pytest.mark.browser
def test_a_saved_answer_follows_the_chapter(show_page):
    view = show(trace := paused_primary().trace)
    message = replay_message(trace)
    seqs = [chapter["seq"] for chapter in message["chapters"]]
    message["why"] = view._explanations.saved(seqs, source=False)
    screen = show_page(trace, message=message, start="chapter", unfold=[], reduced_motion="reduce")
    screen.button("why").click()
    for answer in message["why"][:3]:
        assert screen.page.locator(".cl-whyhead strong").inner_text() == answer["title"]
        screen.button("next-chapter").click()
        screen.wait(600)
        screen.wait(600)
    screen.page.locator("input[type=range]").first.press("End")
    screen.wait(600)
    screen.wait(600)
    assert "order19=paid was lost because" in screen.page.locator(".cl-whylead").inner_text()
    assert screen.sent == []
    caption = screen.page.locator(".cl-chaptertext").inner_text()
    answer = {"parts": [{"text": caption}, {"text": "A cause."}], "listing": [], "others": []}
    screen.js("view.why.show(given)", answer)
    assert caption not in screen.page.locator(".cl-why").inner_text()


class CarelessVoter(Raft):
    def is_up_to_date(self, m):
        return m.last_log_term >= self.term_at(self.last_log_index)


class CarelessAcceptor(Acceptor):
    def on_prepare(self, src, m):
        if m.ballot > self.promised:
            self.promised = m.ballot
            self.send(src, Promise(m.ballot, self.accepted))

    def on_accept(self, src, m):
        if m.ballot.round >= self.promised.round:
            self.promised = max(self.promised, m.ballot)
            self.accepted = Proposal(m.ballot, m.value)
            self.broadcast(Accepted(m.ballot, m.value), self.learners)


@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "answer", "cause"),
    [
        ("15/election-restriction", CarelessVoter, "voted for"),
        ("14/acceptor", CarelessAcceptor, "had promised"),
    ],
)
def test_a_counterexample_leads_to_the_learners_line(name, answer, cause):
    feedback = check_exercise(name, answer)
    explanations = show(feedback)._explanations

    def parts(question):
        return explanations.answer({"view": "", "number": 1, "question": question})["parts"]

    violation = parts(
        {"ask": "event", "seq": len(feedback.trace) - 1, "violation": "It is violated"}
    )
    assert cause in violation[0]["text"], "the lab's own sentence comes first"
    decision = [part for part in violation if part["text"].startswith("Your ")][-1]
    assert "1 >= 1 is true" in [part.get("result") for part in parts(decision["ask"])]
    assert not feedback.trace.nodes, "the view must not run the learner's code unasked"


@pytest.mark.parametrize("checkpoint_s", [0.005, 0.05, 0.3])
def test_preparing_answers_keeps_to_its_share_of_the_time(monkeypatch, checkpoint_s):
    clock = SimpleNamespace(idle_s=0.0, busy_s=0.0, monotonic=lambda: clock.idle_s + clock.busy_s)
    monkeypatch.setattr(explanations, "time", clock)

    def prepare(end, budget_s):
        clock.busy_s += checkpoint_s

    view = show(stale_candidate(Raft))
    monkeypatch.setattr(view.values, "prepare", prepare)
    for _ in range(3600):
        clock.idle_s += 1 / 60
        view._explanations.accompany({"type": "records"}, 0, counts_decisions=False)
    assert clock.busy_s / clock.monotonic() == pytest.approx(explanations.SHARE, rel=0.1)


@pytest.mark.long
@pytest.mark.browser
def test_a_long_rerun_shows_its_progress(show_page, monkeypatch):
    monkeypatch.setattr(explanations, "PROGRESS_S", 0)
    cluster = Cluster(Raft.group(3), engine="sim")
    cluster.run_until(lambda: len(cluster.trace) > 600)
    trace, sent = cluster.trace, []
    view = show(trace)
    message = {**replay_message(trace, chapters=()), "why": True}
    screen = show_page(trace, live=True, message=message, unfold=[])
    screen.js(f"view.why.ask({{ask: 'role', node: '{cluster.leader()}', seq: 600}})")
    view.send = sent.append
    view._receive(None, next(one for one in screen.sent if one["do"] == "why"), None)
    texts = []
    for content in sent:
        screen.send_to_page(json.loads(json.dumps(content)))
        texts.append(screen.page.locator(".cl-why").inner_text())
    assert texts[:2] == [f"Rerunning the code to find out: {share}%" for share in (41, 83)]
    assert "leader" in texts[2]
