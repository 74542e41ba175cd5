"""Runs a lab's cells in this process, so that a test can compare the text with each result."""

import ast
import io
import json
import re
from contextlib import redirect_stdout
from types import SimpleNamespace
from unittest import mock

from clusterlab.notebook.questions import find_question
from tools.labs.notebooks import path_of
from tools.labs.solution_steps import IS_PUZZLE, clicks_of, solution_of

NOT_NEEDED = ("check_exercise", "run_answer", "check_prediction", "predict", "practice", "watch")
NOT_NEEDED += ("explorable", "display", "show")
IMPORT_OR_SETTING = re.compile(r"from |import |network = |[A-Z][A-Z_]+ = ")


def imports_in(cells):
    """The imports of a notebook's cells, and the settings that those cells define."""
    codes = ("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    importing = (code for code in codes if re.search(r"(?m)^(from|import) ", code))
    statements = (ast.unparse(one) for code in importing for one in ast.parse(code).body)
    return "\n".join(one for one in statements if IMPORT_OR_SETTING.match(one))


def _with_cards(source):
    """A cell's text, and the explanations of the prediction cards that it shows."""
    names = re.findall(r'predict\(\s*"([^"]+)"', source)
    return "\n".join([source, *(find_question(name).because for name in names)])


class Reader:
    """A learner who runs a solution notebook from the top, and plays each puzzle's solution."""

    def __init__(self, lab):
        self.cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
        self._sources = ["".join(cell["source"]) for cell in self.cells]
        self._names = {"__name__": "__main__", "display": mock.Mock()}
        self._next, self._checked, self._imports = 0, set(), set()

    def __getattr__(self, name):
        """A variable of the notebook."""
        return self._names[name]

    def run_through(self, code):
        """Run the cells up to the next one that contains `code`. Return its value and output."""
        while True:
            index, self._next = self._next, self._next + 1
            if self.cells[index]["cell_type"] == "code":
                result = self.run(self._sources[index])
                if IS_PUZZLE.search(self._sources[index]):
                    self.play(*solution_of(self.cells, index))
                if code in self._sources[index]:
                    return result

    def run_imports(self):
        """Run only the imports and settings. Cells then skip them, to keep a test's changes."""
        self._imports, source = set(), imports_in(self.cells)
        self.run(source)
        self._imports = {*source.splitlines()}

    def skip_to(self, text):
        """Continue at the next cell that contains `text`."""
        self._next = next(i for i in range(self._next, len(self.cells)) if text in self._sources[i])

    def source_with(self, text):
        return next(source for source in self._sources if text in source)

    def run(self, source):
        value, printed = None, io.StringIO()
        with redirect_stdout(printed):
            for statement in ast.parse(source).body:
                if ast.unparse(statement) in self._imports:
                    continue
                is_value = isinstance(statement, ast.Expr)
                tree = ast.Expression(statement.value) if is_value else ast.Module([statement], [])
                code = compile(tree, "<cell>", "eval" if is_value else "exec")
                value = eval(code, self._names)
                if isinstance(statement, ast.ImportFrom):
                    self._names |= {name: mock.Mock() for name in NOT_NEEDED}
        return SimpleNamespace(value=value, printed=printed.getvalue())

    def play(self, *steps):
        for step in steps:
            for click in clicks_of(step, self.game.position):
                self.game.request(*click)

    def says(self, words, *facts):
        """Assert that the lab or a card has these words, and that the facts behind them hold."""
        texts = (re.sub(r"[`*]", "", _with_cards(source)) for source in self._sources)
        found = {index for index, text in enumerate(texts) if words in text}
        assert found, f"The lab doesn't say {words!r}."
        assert facts
        assert all(facts), f"The lab says {words!r}, but the facts are {facts}."
        self._checked |= found

    def unchecked(self):
        """The explanations of runs that no call of `says` has compared with a run."""
        boxes = (i for i, source in enumerate(self._sources) if "After the run" in source)
        return [
            self._sources[i].partition("what happened")[2][:90] for i in {*boxes} - self._checked
        ]
