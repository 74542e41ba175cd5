"""A wrong answer opens as a puzzle, with the learner's own class in it."""

import threading
from dataclasses import replace
from html import unescape
from random import Random

import pytest
from IPython import display

from clusterlab import Bounds, Message, Model, Node, Raft, ScenarioError, always, durable
from clusterlab.core.history import Operation
from clusterlab.core.spec import Read, Register, Write
from clusterlab.exercises import Exercise, FuzzCheck, ModelCheck, check, check_exercise
from clusterlab.exercises.catalog import answers, damage, find_exercise, mistakes
from clusterlab.exercises.running.in_place import check_in_place
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.notebook import own_puzzle
from clusterlab.notebook.own_puzzle import OwnPuzzle, display_feedback, repeat_attack
from clusterlab.notebook.playing.attacks import MOVES_MAX, find_attack, wins_by_mashing
from clusterlab.protocols.delivery import Shop
from clusterlab.protocols.primary_backup import Granted, Witness
from clusterlab.protocols.raft import VoteReply
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.feeds.lab_game_feed import position_message
from clusterlab.workspace import progress

RESTRICTION = "15/election-restriction"


@pytest.fixture(autouse=True)
def screen(monkeypatch, tmp_path):
    """The HTML and the games that are displayed. Checks run in this process, as on the site."""
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(check, "_verdict_on", check_in_place)
    monkeypatch.setattr(own_puzzle, "_wins", {})
    shown = []

    class Handle:
        def __init__(self):
            self.index = len(shown) - 1

        def update(self, data, **_):
            shown[self.index] = unescape(data["text/html"])

    def publish(data, **_):
        shown.append(unescape(data["text/html"]) if isinstance(data, dict) else data)
        return Handle()

    monkeypatch.setattr(display, "display", publish)
    monkeypatch.setattr(OwnPuzzle, "_ipython_display_", lambda game: publish(game))  # noqa: PLW0108
    return shown


def show_me(game):
    for _ in range(MOVES_MAX + 1):
        if not game.reached:
            game.request("show", 0)
    assert game.reached


# --- a lecturer's own exercise, without a lab, a reference or any wording ---


class Reserve(Message):
    pass


class Reserved(Message):
    pass


class Customer(Node):
    has_seat: bool = durable(False)

    def on_start(self):
        self.send("desk", Reserve())

    def on_reserved(self, src, m):
        self.has_seat = True


class Desk(Node):
    owner: str = durable("")

    def on_reserve(self, src, m):
        """Removed, as in the student version of a course."""


class CorrectDesk(Desk):
    def on_reserve(self, src, m):
        if self.owner in ("", src):
            self.owner = src
            self.send(src, Reserved())


class Forgetful(Desk):
    def on_reserve(self, src, m):
        if self.owner == "":
            self.send(src, Reserved())


ONE_OWNER = always("OneOwner", lambda state: not all(n.has_seat for n in state.having("has_seat")))


def desk_model(answer):
    nodes = [answer("desk"), Customer("Ada"), Customer("Bob")]
    return Model(nodes, properties=ONE_OWNER, bounds=Bounds(network="multiset"))


def desk_exercise(search=ModelCheck("two customers", desk_model)):  # noqa: B008
    return Exercise("70/desk", Desk, ("on_reserve",), (), (search,), "a lecture")


def shown_for(exercise, answer, screen):
    screen.clear()
    feedback = check_exercise(exercise, answer)
    before = feedback.explain()
    display_feedback(feedback)
    assert feedback.explain() == before
    return next((one for one in screen if isinstance(one, OwnPuzzle)), None)


@pytest.mark.parametrize(
    "search",
    [ModelCheck("two customers", desk_model), FuzzCheck("random runs", desk_model, range(3))],
    ids=["model", "fuzz"],
)
def test_a_lecturers_exercise_needs_no_puzzle_of_its_own(search, screen):
    game = shown_for(desk_exercise(search), Forgetful, screen)
    assert "Your code can violate OneOwner. Can you make it happen?" in screen[0]
    assert screen[-1].count("<details>") >= 1
    assert "see the diagnosis" in screen[-1]
    assert game.position()["own"]["lines"] == ()
    show_me(game)
    assert "    if self.owner == '':  # '' == '' → True" in game.finding.lines


def test_the_check_offers_no_second_puzzle_if_the_lab_has_one(screen, monkeypatch):
    exercise = desk_exercise()
    monkeypatch.setattr(own_puzzle, "ATTACKED_IN_THE_LAB", (exercise.name,))
    shown_for(exercise, Forgetful, screen)
    assert screen
    assert "Can you make it happen?" not in str(screen)


def test_the_next_answer_meets_the_same_attack(screen):
    class StillForgetful(Desk):
        def on_reserve(self, src, m):
            if not self.owner:
                self.send(src, Reserved())

    exercise = desk_exercise()
    show_me(shown_for(exercise, Forgetful, screen))
    assert shown_for(exercise, Forgetful, screen).reached, "the same code keeps its win"
    assert "as your attack has shown" in screen[0]
    assert shown_for(exercise, StillForgetful, screen).reached
    assert "Your attack still works" in screen[0]
    game = shown_for(exercise, CorrectDesk, screen)
    assert "passed" in screen[0]
    assert not game.reached
    assert game.position()["own"]["passed"]
    assert game.finding.text.startswith("Your last attack no longer works.")
    assert any("self.owner in" in line for line in game.finding.lines)
    assert game.description == "Try your last attack on this code."


def test_a_repeated_attack_names_the_damage_that_it_does_now(screen, monkeypatch):
    class Counting(Desk):
        sold: int = durable(0)

        def on_reserve(self, src, m):
            is_taken = not self.owner == ""  # noqa: SIM201
            if not is_taken:
                self.sold += 1
                self.send(src, Reserved())

    exercise = desk_exercise()
    first = shown_for(exercise, Forgetful, screen)
    monkeypatch.setattr(own_puzzle, "in_words", lambda *_: "do one thing")
    show_me(first)
    assert "other damage than the goal asked for" in first.outcome
    monkeypatch.setattr(own_puzzle, "in_words", lambda *_: "do another")
    game = shown_for(exercise, Counting, screen)
    assert "still works: your new code can do another." in screen[0]
    remarks = [line.partition("  # ")[2] for line in game.finding.lines]
    assert "'' == '' → True, so the result is False" in remarks
    assert "is_taken is False, so the condition is True" in remarks
    assert "in this step, self.sold goes from 1 to 2" in remarks
    game.reset()
    assert game.description == "Make your code do another."


def test_a_puzzle_leaves_out_times_that_only_number_the_events():
    write, read = Operation("c1", Write(1), 0, 1, "ok"), Operation("c2", Read(), 2, 3, "ok")
    message = check_linearizability([write, read], Register()).message
    assert " ms" in message
    seat = always("One", lambda s: not all(n.has_seat for n in s.having("has_seat")) or message)
    search = ModelCheck("two customers", lambda cls: replace(desk_model(cls), properties=(seat,)))
    exercise = desk_exercise(search)
    game = OwnPuzzle(exercise, Forgetful, find_attack(exercise, Forgetful, None, 60))
    game.request("hint", 0)
    hint = game.hint
    show_me(game)
    for text in (hint, game.position()["explanation"]):
        assert "c2 Read() returned None, which" in text


@pytest.mark.parametrize("name", ["16/append-entries", "17/snapshot"])
def test_the_goal_for_an_assertion_names_the_event_that_trips_it(name):
    goals = [goal for key, goal in damage(name).items() if key.startswith("assertion")]
    assert goals
    assert all("AppendEntries" in goal or "leader's message" in goal for goal in goals)


def test_an_answer_that_raises_keeps_its_replay(screen):
    class Raises(Desk):
        def on_reserve(self, src, m):
            raise ValueError(src)

    assert shown_for(desk_exercise(), Raises, screen) is None
    headline, replay, *_ = screen
    assert "not passed yet" in headline
    assert "make it happen" not in headline
    assert isinstance(replay, ClusterView)
    replay.close()


@pytest.mark.parametrize("trouble", ["loop", "exit", "raise"])
def test_a_move_survives_code_that_loops_or_raises_even_on_another_thread(trouble):
    class Troubled(Desk):
        def on_reserve(self, src, m):
            if src == "Bob" and not self.owner:  # the shortest attack starts with Ada
                while trouble == "loop":
                    pass
                raise SystemExit if trouble == "exit" else ValueError
            self.owner = src
            self.send(src, Reserved())

    class Generous(Desk):
        def on_reserve(self, src, m):
            self.send(src, Reserved())

    attack = find_attack(desk_exercise(), Generous)
    whole = type(attack)(attack.scene, attack.goal, (), (*attack.opening, *attack.moves))
    game, reported = OwnPuzzle(desk_exercise(), Troubled, whole), []

    def click():
        try:
            game.deliver("Bob", "desk")
        except ScenarioError as error:
            reported.append(str(error))
        reported.append(game.outcome)

    thread = threading.Thread(target=click)
    thread.start()
    thread.join()
    expected = {"loop": "doesn't terminate", "exit": "calls exit()", "raise": "ValueError"}
    assert expected[trouble] in reported[0]
    game.reset()
    game.deliver("Ada", "desk")
    assert game.state("desk")["owner"] == "Ada"


# --- the core course ---


class LongerLogWins(Raft):
    def is_up_to_date(self, m):
        return m.last_log_index >= self.last_log_index


@pytest.mark.long
def test_hints_lead_to_the_win_which_shows_the_line_but_not_the_repair():
    exercise = find_exercise(RESTRICTION)
    trace = exercise.checks[1](LongerLogWins, lambda _: None).trace
    game = OwnPuzzle(exercise, LongerLogWins, find_attack(exercise, LongerLogWins, trace))
    assert game.description.endswith("a new leader that doesn't know about Ada's committed ticket.")
    assert not wins_by_mashing(game.attack, LongerLogWins)
    hints = []
    for _ in range(3):
        game.request("hint", 0)
        hints.append(game.hint)
    assert "in move 3 of our solution, when you deliver “Vote for me" in hints[1]
    assert hints[2].startswith("Next, ")
    show_me(game)
    assert game.finding.text == "Your code did this on n2, in move 3:"
    cause = "n2 voted for n1, although n1 lacked Ada's order for seat 7, which n2 had."
    shown = position_message(game)["game"]
    assert (shown["explanation"], shown["evidence"]["entry"]) == (cause, 2)
    assert not game.position()["own"]["passed"]
    assert "return m.last_log_index >= self.last_log_index  # 3 >= 2 → True" in str(game.finding)
    assert "last_log_term" not in str([game.finding, hints])
    game.undo()
    assert not game.reached
    assert not game.finding.lines


@pytest.mark.long
def test_a_vote_that_was_not_recorded_is_blamed_when_it_is_repeated():
    class ForgetsItsVote(Raft):
        def on_request_vote(self, src, m):
            granted = m.term == self.current_term and self.voted_for in (None, src)
            self.send(src, VoteReply(self.current_term, granted))

    exercise = find_exercise("15/request-vote")
    game = OwnPuzzle(exercise, ForgetsItsVote, find_attack(exercise, ForgetsItsVote, None, 60))
    show_me(game)
    votes = [at for at, step in enumerate(game.run.steps, 1) if step.kind == "RequestVote"]
    assert len(votes) == 2
    assert game.finding.text.endswith(f"in move {votes[-1]}:")
    assert "it had already voted for" in game.position()["explanation"]
    assert sum(line.startswith("def ") for line in game.finding.lines) == 1


@pytest.mark.long
def test_every_line_that_changed_the_wrong_field_is_quoted():
    class AlwaysTruncates(Raft):
        def merge_entries(self, prev, entries):
            self.truncate(prev)
            self.store(entries)

    exercise = find_exercise("16/append-entries")
    game = OwnPuzzle(exercise, AlwaysTruncates, find_attack(exercise, AlwaysTruncates, None, 60))
    show_me(game)
    assert "self.truncate(prev)" in game.finding.lines[1]


@pytest.mark.long
def test_a_careless_witness_is_told_which_order_was_missing():
    class IgnoresLogs(Witness):
        def on_claim(self, src, m):
            if m.epoch > self.epoch:
                self.epoch = m.epoch
                self.send(src, Granted(m.epoch))

    exercise = find_exercise("09/witness")
    game = OwnPuzzle(exercise, IgnoresLogs, find_attack(exercise, IgnoresLogs, None, 60))
    show_me(game)
    assert "although n2 lacked Ada's order" in game.position()["explanation"]


@pytest.mark.long
def test_a_step_that_trips_an_assertion_is_described_as_far_as_it_ran():
    class StaysLeader(Raft):
        def handle_higher_term(self, term):
            self.current_term = term
            self.voted_for = self.leader_id = None

    exercise = find_exercise("15/step-down")
    game = OwnPuzzle(exercise, StaysLeader, find_attack(exercise, StaysLeader, None, 60))
    show_me(game)
    assert "saw the higher term 2 and stayed leader" in game.position()["explanation"]
    assert len(game.finding.lines) == 3


@pytest.mark.long
def test_blame_and_repair_show_the_move_that_differs_not_the_one_that_sets_a_private_field():
    class ReusesKeys(Shop):
        def pay(self, amount):
            number = max(self.waiting, default=0) + 1
            self.waiting[number] = amount
            self.send_payment(number)

    exercise = find_exercise("03/retry")
    game = OwnPuzzle(exercise, ReusesKeys, find_attack(exercise, ReusesKeys, None, 60))
    show_me(game)
    second_sale = max(at for at, step in enumerate(game.run.steps, 1) if step.kind == "Sale")
    assert game.finding.text == f"Your code did this on shop, in move {second_sale}:"
    assert game.finding.lines[1].endswith("+ 1  # self.waiting is {} → 1")

    class CountsKeys(Shop):
        def pay(self, amount):
            super().pay(amount)

    repeated = repeat_attack(exercise, CountsKeys)
    assert f"Your new code did this on shop, in move {second_sale}:" in repeated.finding.text


def test_damage_that_the_protocols_assertion_notices_first_is_a_win():
    class Checked(Desk):
        def on_reserve(self, src, m):
            assert not self.owner, "the seat is sold twice"
            self.owner = src

    attack = find_attack(desk_exercise(), Forgetful)
    steps = (*attack.opening, *attack.moves)
    for alarms in ((), ("sold twice",)):
        whole = type(attack)(attack.scene._replace(alarms=alarms), "", (), steps)
        game = OwnPuzzle(desk_exercise(), Checked, whole)
        game.follow(steps)
        assert game.reached == bool(alarms)


def test_a_failed_unit_test_is_folded_below_the_puzzle(screen):
    class Failing:
        description = "the desk records the owner"

        def problem(self, answer, **_):
            return "Set self.owner."

    exercise = desk_exercise()._replace(tests=(Failing(),))
    game = shown_for(exercise, Forgetful, screen)
    assert "self.owner" not in str(screen[: screen.index(game)])
    assert "Set self.owner." in screen[-1].partition("<details>")[2]


def test_damage_that_a_correct_answer_suffers_too_is_no_win():
    attack = find_attack(desk_exercise(), Forgetful)
    unfair = type(attack)(attack.scene, "", attack.opening, attack.moves, reference=Forgetful)
    game = OwnPuzzle(desk_exercise(), Forgetful, unfair)
    game.follow(attack.moves)
    assert not game.reached
    assert "don't show your bug" in game.finding.text


WITH_PUZZLES = {
    "05/manager": (0, 5, 9),
    "05/catch-up": (0, 1, 2),
    "09/fencing": (0, 3),
    "09/witness": (0, 1, 2, 4, 8),
    "12/merge": (0, 1, 2, 3, 4),
    "14/acceptor": (0, 1, 2, 5, 6),
    "14/proposer": (0, 1, 2, 5, 6, 7, 12, 13, 14, 16, 17, 18),
    "14/slots": (0, 1),
    "15/step-down": (3,),
    "15/request-vote": (0, 2, 8),
    "15/election-restriction": (0, 1, 2, 7, 9, 10, 11),
    "16/append-entries": (0, 1, 2, 3, 8),
    "16/commit-rule": (0,),
}
"""The known mistakes that open as a puzzle, by their positions in `answers.toml`."""


def known_mistakes():
    for name, numbers in WITH_PUZZLES.items():
        for number in numbers:
            marks = (
                pytest.mark.extra if number == numbers[0] else pytest.mark.extra(release_only=True)
            )
            yield pytest.param(name, number, marks=marks, id=f"{name}-{number}")


@pytest.mark.parametrize(("name", "number"), [*known_mistakes()])
def test_a_known_mistake_is_won_by_moves_that_do_no_damage_to_the_solution(name, number):
    exercise, answer = find_exercise(name), mistakes(name)[number].answer
    attack = find_attack(exercise, answer, search_s=60)
    game = OwnPuzzle(exercise, answer, attack)
    show_me(game)
    assert len(game.moves) <= MOVES_MAX
    assert attack.goal in game.description
    assert game.trace.point is not None, "the lab has a sentence about the cause"
    for correct in answers(name)[0]:
        unharmed = OwnPuzzle(exercise, correct, attack)
        unharmed.follow(game.run.steps)
        assert unharmed.run.violation is None
        assert unharmed._written_cause(None) is None
    random = Random(0)
    for _ in range(5):  # other ways to win
        game.reset()
        for step in attack.moves:
            detours = [game.run.step_for(message) for message in game.messages]
            game.follow([*random.sample(detours, min(len(detours), random.randrange(2))), step])
        assert (game.trace.point is not None) == game.reached


def test_only_the_lines_that_decided_are_quoted():
    class Wordy(Desk):
        def on_reserve(self, src, m):
            previous = self.owner
            reply = Reserved()
            is_free = previous != src
            customer = src
            if is_free:
                self.owner = customer
                self.send(customer, reply)

    attack = replace(find_attack(desk_exercise(), Wordy), reference=CorrectDesk)
    game = OwnPuzzle(desk_exercise(), Wordy, attack)
    show_me(game)
    code = [line.partition("#")[0].strip() for line in game.finding.lines[1:]]
    assert code == ["previous = self.owner", "is_free = previous != src", "if is_free:"]
