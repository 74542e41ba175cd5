"""The last part of lab 33, from the new `my_raft.py` to the shop and the term project."""

import ast
import inspect
import json
import re
import shutil
import threading
import tomllib
from pathlib import Path

import cloudpickle
import pytest
from IPython.core.interactiveshell import InteractiveShell

from clusterlab import Buy, Cluster
from clusterlab.cli import USAGE, main
from clusterlab.core.cluster import control_of
from clusterlab.core.files.edits import apply_edits
from clusterlab.course.lab_33_your_own_raft import assembly
from clusterlab.course.lab_33_your_own_raft.finale import check_my_raft, load_my_raft, write_my_raft
from clusterlab.course.lab_33_your_own_raft.gaps import GAPS
from clusterlab.course.shop import count_tickets
from clusterlab.exercises import catalog
from clusterlab.exercises.feedback import Feedback
from clusterlab.workspace import progress
from tools.labs.notebooks import path_of

FINISHED = path_of("solutions", "33").with_name("my_raft.py")
FILE = Path("my_raft.py")

MISTAKES = {
    1: [
        ("self.voted_for = self.id", "pass", "its vote for itself"),
        ("self.votes = {self.id}", "self.votes.add(self.id)", "votes of an earlier term"),
        ("self.reset_election_timer()", "pass", "reset its election timer"),
        ("self.term_at(last)", "self.current_term", "the last entry"),
        ("self.peers", "self.members", "asks itself"),
        ("{self.id}", "[self.id]", "isn't a set"),
        ("self.current_term += 1", "self.current_term += 1 +", "syntax error"),
        ("self.voted_for =", "self.votedFor =", "Did you mean `voted_for`"),
    ],
    2: [
        (" and m.granted", "", "counts a refusal"),
        (
            "self.count_votes()",
            "self.count_votes()\n        else: self.role = FOLLOWER",
            "gives up",
        ),
        (" and m.term == self.current_term", "", "earlier term"),
        ("self.role == CANDIDATE and ", "", "takes office again"),
        ("self.role == CANDIDATE", "self.role != LEADER", "stepped down"),
        (">= self.quorum", ">= len(self.members) / 2", "without a majority"),
        (">= self.quorum", "> self.quorum", "doesn't win"),
        ("self.become_leader()", "self.role = LEADER", "`become_leader`"),
    ],
    3: [
        ("self.last_log_index + 1", "self.last_log_index", "next_index doesn't start"),
        ("self.peers, 0)", "self.peers, 0) | self.match_index", "in an earlier term"),
        ("[peer] - 1", "[peer]", "just before next_index"),
        ("self.term_at(prev)", "self.current_term", "just before next_index"),
        ("(prev, self.entries_max)", "(prev + 1, self.entries_max)", "from next_index on"),
        (", self.entries_max", "", "exactly entries_max"),
        (
            "entries_after(prev, self.entries_max)",
            "log[prev : self.entries_max]",
            "exactly entries",
        ),
        ("self.peers, 0", "self.members, 0", "exactly the peers"),
        ("self.send(peer, m)", "if entries: self.send(peer, m)", "heartbeat"),
        ("self.commit_index", "self.last_log_index", "commit index"),
    ],
    4: [
        (" or m.term != self.current_term", "", "earlier term"),
        ("self.role != LEADER or ", "", "no longer the leader"),
        ("[src] = m.match_index\n", "[src] = self.last_log_index\n", "from the reply"),
        ("elif m.match_index > self.match_index[src]", "else", "lower match_index"),
        ("self.advance_commit_index()", "pass", "try to commit"),
        ("max(m.match_index, self.match_index[src])", "m.match_index", "already match"),
        ("m.match_index < self.last_log_index", "True", "never ends"),
    ],
    5: [
        ("while", "if", "all newly committed"),
        ("< self.commit_index", "< self.last_log_index", "the committed entry"),
        ("self.entry(self.last_applied)", "self.log[self.last_applied]", "the committed entry"),
        ("command is not None", "True", "the no-op"),
        ("command is not None", "command", "empty command"),
        ("self.last_applied += 1", "pass", "stopped in apply_committed"),
    ],
}
"""For each gap: a piece of the solution, its replacement, and words from the first sentence."""

OTHER_STYLE = """
class Replica:
    def start_election(self):
        self.role, self.leader_id = CANDIDATE, None
        self.current_term = self.current_term + 1
        self.voted_for, self.votes = self.id, {self.id}
        match self.log:
            case (*_, Entry(last_term)):
                pass
            case _:
                last_term = 0
        for peer in self.peers:
            self.send(peer, RequestVote(self.current_term, len(self.log), last_term))
        self.set_timer(ElectionTimeout(), self.election_timeout_ms)

    def on_vote_reply(self, src, m):
        if m == VoteReply(self.current_term, True):
            self.votes |= {src}
        self.count_votes()

    def count_votes(self):
        if self.role == CANDIDATE and 2 * len(self.votes) > len(self.members):
            self.become_leader()

    def reset_progress(self):
        for peer in self.peers:
            self.next_index[peer], self.match_index[peer] = len(self.log) + 1, 0

    def send_entries(self, peer):
        prev = self.next_index[peer] - 1
        entries = self.log[prev : prev + self.entries_max]
        self.next_index[peer] += len(entries)  # pipelining
        m = AppendEntries(self.current_term, prev, self.term_at(prev), entries, self.commit_index)
        self.send(peer, m)

    def on_append_reply(self, src, m):
        if self.role == LEADER and m.term == self.current_term:
            if isinstance(m, AppendReply) and m.success:
                self.match_index[src] = max(self.match_index[src], m.match_index)
                self.next_index[src] = max(self.next_index[src], m.match_index + 1)
                self.advance_commit_index()
            else:
                self.next_index[src] = max(self.match_index[src], m.match_index) + 1
            if self.next_index[src] <= self.last_log_index:
                self.send_entries(src)

    def apply_committed(self):
        new, self.last_applied = self.log[self.last_applied : self.commit_index], self.commit_index
        for _, command in new:
            if command is not None:
                self.apply(command)
"""


@pytest.fixture
def save_lab(tmp_path, monkeypatch):
    """Returns a function that saves a solved lab with some replacements. All answers pass."""
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(assembly, "check", lambda name, _: Feedback(name, True, ""))
    (finale := tmp_path / "my-labs" / "33_your_own_raft").mkdir(parents=True)
    monkeypatch.chdir(finale)

    def save(lab, *replacements):
        source = path_of("solutions", lab)
        text = source.read_text(encoding="utf-8")
        for old, new in replacements:
            assert old in text
            text = text.replace(old, json.dumps(new)[1:-1])
        finale.with_name(source.stem).mkdir()
        (finale.with_name(source.stem) / source.name).write_text(text, encoding="utf-8")

    return save


def method_in(text, name):
    node = next(n for n in ast.walk(ast.parse(text)) if getattr(n, "name", None) == name)
    return ast.get_source_segment(text, node)


def fill(gap, source, old="", new=""):
    """Write a gap's methods as they are in `source`, with one replacement."""
    text = before = FILE.read_text(encoding="utf-8")
    assert any(old in method_in(source, name) for name in gap.methods)
    for name in gap.methods:
        text = text.replace(method_in(before, name), method_in(source, name).replace(old, new))
    FILE.write_text(text, encoding="utf-8")
    return before


def sells_tickets(server, engine="sim"):
    with Cluster(server.group(3), engine=engine) as shop:
        first = shop.invoke("west", Buy(7, "Ada"))
        shop.kill(shop.run_until_leader())
        return first and not shop.invoke("east", Buy(7, "Bob")) and not count_tickets(shop).lost


@pytest.mark.long
def test_a_learner_fills_the_gaps_and_each_mistake_is_named_at_its_own_gap(save_lab, capsys):
    save_lab("15")
    save_lab("16")
    assert "write_my_raft()" in check_my_raft().sentence
    write_my_raft()
    assert "OURS" not in capsys.readouterr().out
    assert "# Tuples compare the terms first" in FILE.read_text(encoding="utf-8")
    assert "SOLUTION" not in FILE.read_text(encoding="utf-8")
    assert "Write `start_election`" in check_my_raft().sentence
    finished = FINISHED.read_text(encoding="utf-8")
    for number, gap in enumerate(GAPS, 1):
        assert load_my_raft() is None
        for old, new, words in MISTAKES[number]:
            before = fill(gap, finished, old, new)
            feedback = check_my_raft()
            assert not feedback.ok, old
            assert words in (feedback.mistake or feedback.sentence), str(feedback)
            assert feedback.exercise.startswith((f"Gap {number}", FILE.name))
            FILE.write_text(before, encoding="utf-8")
        fill(gap, finished)
        assert check_my_raft().headline == f"Gap {number} of 5 ({gap.title}) passed."
    mine = FILE.read_bytes()
    write_my_raft()
    assert FILE.read_bytes() == mine
    assert sells_tickets(cloudpickle.loads(cloudpickle.dumps(load_my_raft())))
    assert not Path("../../progress.jsonl").exists()


@pytest.mark.long
@pytest.mark.usefixtures("save_lab")
def test_other_correct_rules_pass_and_missing_answers_are_marked_as_ours():
    write_my_raft()
    assert FILE.read_text(encoding="utf-8").count("# Our answer to") == 6
    for gap in GAPS:
        fill(gap, OTHER_STYLE)
        assert (feedback := check_my_raft()).ok, str(feedback)
    assert sells_tickets(load_my_raft())


@pytest.mark.long
@pytest.mark.usefixtures("save_lab")
@pytest.mark.parametrize(
    ("method", "old", "new"),
    [
        ("handle_higher_term", "        self.voted_for = None\n", ""),
        (
            "handle_higher_term",
            "None\n        self.become_follower()",
            "None; self.role = FOLLOWER",
        ),
        ("has_entry", "index <= self.last_log_index and", "index < self.last_log_index and"),
        ("merge_entries", "for i, entry in", "self.truncate(prev)\n        for i, entry in"),
        ("advance_commit_index", "sorted((self.last_log_index, *", "sorted((0, *"),
        ("on_request_vote", "self.voted_for in (None, src)", "True"),
        ("is_up_to_date", "m.last_log_index) >= (self.term_at(last), last)", "1) > (0, 0)"),
        ("has_entry", " and self.term_at(index) == term)", ")"),
        ("merge_entries", "self.term_at(index) != entry.term", "True"),
        ("advance_commit_index", " and self.term_at(index) == self.current_term", ""),
        ("advance_commit_index", "indexes[self.quorum - 1]", "indexes[1]"),
    ],
)
def test_a_later_mistake_in_a_method_from_the_labs_is_named(method, old, new):
    FILE.write_text(FINISHED.read_text(encoding="utf-8").replace(old, new), encoding="utf-8")
    assert method in check_my_raft().mistake


def verdict_after(old, new):
    text = FINISHED.read_text(encoding="utf-8")
    assert old in text
    FILE.write_text(text.replace(old, new, 1), encoding="utf-8")
    return check_my_raft()


@pytest.mark.long
@pytest.mark.usefixtures("save_lab")
def test_handlers_get_the_files_own_classes_whose_fields_must_stay():
    checks = {
        "on_heartbeat_due(self, t):": "t == HeartbeatDue()",
        "on_request_vote(self, src, m):": "type(m) is RequestVote",
        "merge_entries(self, prev, entries):": "{*map(type, entries + self.log)} <= {Entry}",
    }
    for method, check in checks.items():
        assert verdict_after(method, f"{method}\n        assert {check}").ok
    added = verdict_after("last_log_term: int", "last_log_term: int\n    candidate_id: str")
    assert "`RequestVote` themselves, so it must keep exactly the fields" in added.sentence
    assert "must define `VoteReply`" in verdict_after("class VoteReply", "class Vote").sentence


@pytest.mark.long
@pytest.mark.usefixtures("save_lab")
def test_only_the_failing_test_shows_what_it_printed(capsys):
    feedback = verdict_after("self.votes.add(src)", "print(src); self.votes.update(src)")
    assert (feedback.printed, capsys.readouterr().out) == (("n2",), "")
    assert "'2'" in feedback.sentence


@pytest.mark.long
def test_the_project_finds_the_mistake_of_figure_8_in_the_file(tmp_path, capsys):
    text, rule = FINISHED.read_text("utf-8"), " and self.term_at(index) == self.current_term"
    (tmp_path / FILE).write_text(text.replace(rule, ""), encoding="utf-8")
    assert main(["project", "start", str(tmp_path / "store"), "--raft", str(tmp_path / FILE)]) == 0
    assert main(["project", "test", "5/figure_8", "--folder", str(tmp_path / "store")]) == 1
    assert "commit rule is violated" in capsys.readouterr().out


@pytest.mark.usefixtures("save_lab")
@pytest.mark.parametrize("before", ["    def on_start(self):", "    def on_request(self"])
def test_a_pasted_rule_is_never_ignored_or_left_untested(before):
    pasted = "    def is_up_to_date(self, m):\n        return True\n\n"
    feedback = verdict_after(before, pasted + before)
    assert re.match(r"`is_up_to_date` is defined at lines \d+ and \d+", feedback.sentence)


def verdict_with(source):
    """Check the finished file with the members of a class from a lab in place of its own."""
    members, end = source.partition("\n")[2], "\n\nclass Command("
    text = FINISHED.read_text(encoding="utf-8")
    for name in re.findall(r"^    def (\w+)", members, re.MULTILINE):
        text = text.replace(f"def {name}(", f"def replaced_{name}(")
    FILE.write_text(text.replace(end, f"\n{members}{end}"), encoding="utf-8")
    return check_my_raft()


@pytest.mark.extra(except_for=["16/append-entries"])
@pytest.mark.long
@pytest.mark.usefixtures("save_lab")
@pytest.mark.parametrize("exercise", assembly.EXERCISES)
def test_the_file_and_the_labs_agree_about_every_known_answer(exercise):
    right, mistakes = catalog.answers(exercise)
    module = inspect.getmodule(right[0])
    sources = {cls.__name__: inspect.getsource(cls) for cls in module.RIGHT[exercise]}
    listed = tomllib.loads(Path(module.__file__).with_suffix(".toml").read_text(encoding="utf-8"))
    for name, source in sources.items():
        entries = listed.get("correct", {}).get(name, ())
        variants = [edits for one in entries for edits in (one["edits"], *one.get("variants", ()))]
        for edited in (apply_edits(source, edits) for edits in ([], *variants)):
            assert verdict_with(edited).ok or "self.replicate" in edited  # only `Raft` has that
    for wrong, feedback, change in mistakes:
        verdict = verdict_with(apply_edits(sources[wrong.__name__], change.edits))
        # In the file, deleting committed entries and storing them again makes no difference.
        assert verdict.ok == ("tries to delete committed" in feedback), feedback
        assert verdict.ok or verdict.exercise.startswith("The methods from labs"), feedback


@pytest.mark.usefixtures("save_lab")
@pytest.mark.parametrize("field", ["current_term", "voted_for", "log"])
def test_a_field_that_is_no_longer_saved_is_named(field):
    text = FINISHED.read_text(encoding="utf-8")
    FILE.write_text(re.sub(rf"(\b{field}: .*)durable", r"\1volatile", text), encoding="utf-8")
    assert f"`{field}` isn't saved to disk" in check_my_raft().mistake


@pytest.mark.long
def test_an_answer_moves_with_its_helpers_unless_it_needs_our_class(save_lab, capsys):
    helpers = (
        "from operator import ge\nfrom clusterlab import Raft, majority, volatile\n\n"
        "def at_least(a, b):\n    return ge(a, b)\n\n"
        "class MyStrictRaft(Raft):\n    asked: int = volatile(majority(3))\n\n"
        "    @property\n    def end(self):\n"
        "        return self.term_at(len(self.log)), len(self.log)\n"
    )
    comparison = "(m.last_log_term, m.last_log_index) >= (self.term_at(last_index), last_index)"
    call = "at_least((m.last_log_term, m.last_log_index), self.end)"
    save_lab("15", ("class MyStrictRaft(Raft):", helpers), (comparison, call))
    save_lab("16", ("sorted((self.last_log_index,", "sorted((self.synced_index,"))
    write_my_raft()
    printed = capsys.readouterr().out
    assert printed.count("OURS") == 1
    assert "OURS: yours can't be moved, because of synced_index" in printed
    for gap in GAPS:
        fill(gap, FINISHED.read_text(encoding="utf-8"))
    assert load_my_raft().group(1)[0].end == (0, 0)
    assert sells_tickets(load_my_raft())


def test_two_functions_of_one_name_are_not_mixed_up(save_lab, capsys):
    for lab, name, index in (
        ("15", "MyStrictRaft", "last_index = "),
        ("16", "MyLeader", "sorted(("),
    ):
        helper = f"def last(node):\n    return min(len(node.log), {lab}00)\n\nclass {name}("
        save_lab(
            lab, (f"class {name}(", helper), (f"{index}self.last_log_index", f"{index}last(self)")
        )
    write_my_raft()
    assert "OURS: yours can't be moved, because of last" in capsys.readouterr().out
    assert FILE.read_text(encoding="utf-8").count("def last(") == 1


@pytest.mark.ray
@pytest.mark.long
def test_the_shop_runs_on_the_finished_file_on_ray(monkeypatch):
    monkeypatch.chdir(FINISHED.parent)
    assert sells_tickets(load_my_raft(), "live")


@pytest.mark.ray
@pytest.mark.long
def test_running_the_shops_cell_again_ends_the_old_shop(monkeypatch, request):
    monkeypatch.chdir(FINISHED.parent)
    request.addfinalizer(InteractiveShell.clear_instance)
    shell, stopped = InteractiveShell.instance(), threading.Event()
    monkeypatch.setenv("CLUSTERLAB_ENGINE", "live")
    cells = json.loads(path_of("labs", "33").read_text(encoding="utf-8"))["cells"]
    (cell,) = (text for one in cells if "own_shop = " in (text := "".join(one["source"])))
    shell.run_cell(cell, store_history=True).raise_error()
    control_of(shell.user_ns["own_shop"]).at_stop(stopped.set)
    shell.run_cell(cell, store_history=True).raise_error()
    shell.user_ns["own_shop"].stop()
    assert stopped.wait(120)


@pytest.mark.extra
def test_the_commands_of_the_lab_accept_the_finished_file(tmp_path, monkeypatch):
    shutil.copy(FINISHED, tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    cells = json.loads(path_of("labs", "33").read_text(encoding="utf-8"))["cells"]
    commands = [line for cell in cells for line in cell["source"] if line.startswith("clusterlab ")]
    assert [main(command.split()[1:]) for command in commands] == [0, 0, 0]


def test_a_project_starts_from_the_file_but_never_replaces_code(tmp_path):
    start = ["project", "start", str(tmp_path), "--raft"]
    assert main([*start, str(tmp_path / "missing.py")]) == USAGE
    assert main([*start, __file__.replace("test_own_file", "test_finale")]) == USAGE
    assert main([*start, str(FINISHED)]) == 0
    assert "from my_raft import Replica" in (tmp_path / "store.py").read_text(encoding="utf-8")
    assert (tmp_path / FILE).read_text(encoding="utf-8") == FINISHED.read_text(encoding="utf-8")
    (tmp_path / FILE).write_text("mine")
    assert main([*start, str(FINISHED)]) == USAGE
    assert (tmp_path / FILE).read_text() == "mine"
