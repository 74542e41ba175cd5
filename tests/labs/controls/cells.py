"""Runs single cells of a lab in the simulator, with one class or one line replaced."""

from clusterlab import Cluster
from clusterlab.exercises.catalog import find_exercise
from clusterlab.notebook.run_answer import _add_load, demo_of
from tools.labs.reader import Reader
from tools.labs.solution_steps import solution_of


class Cells(Reader):
    """A lab whose imports have run. `replaced` takes the place of the names that it imports."""

    def __init__(self, lab, seed=0, **replaced):
        def start(nodes, **options):
            return Cluster(nodes, **{"seed": seed, **options, "engine": "sim"})

        super().__init__(lab)
        self.run_imports()
        self._names |= {"Cluster": start, **replaced}

    def cell(self, text, edits=None, *, until=None):
        """Run the first code cell that contains `text`, up to `until`, and return its value."""
        source = self._code_with(text)
        for old, new in (edits or {}).items():
            assert old in source, f"The cell no longer contains {old!r}."
            source = source.replace(old, new)
        result = self.run(source[: source.index(until)] if until else source)
        self.printed = result.printed
        return result.value

    def _code_with(self, text):
        codes = ("".join(cell["source"]) for cell in self.cells if cell["cell_type"] == "code")
        return next(code for code in codes if text in code)

    def solution(self, text):
        """The printed steps for the puzzle whose cell contains `text`."""
        return solution_of(self.cells, self._sources.index(self.source_with(text)))


def start_demo(exercise, answer):
    """The cluster that `run_answer` starts, even for an answer that doesn't pass."""
    demo = demo_of(find_exercise(exercise), answer)
    cluster = Cluster(demo.nodes, engine="sim", network=demo.network)
    _add_load(cluster, demo)
    return cluster
