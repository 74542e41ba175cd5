"""Run only some cells of a lab, and measure an animation that they start."""

from clusterlab.views.traffic.samples import Sample
from tools.labs.reader import Reader


def run_cells(number, *codes, edit=("", ""), **names):
    """Run a lab's imports, and the cell that has each piece of code, with a replacement.

    `names` become variables of the notebook. Return the lab, and the value of the last cell.
    """
    lab, value = Reader(number), None
    lab.run_imports()
    lab._names |= names
    sources = [lab.source_with(code) for code in codes]
    assert edit[0] in "".join(sources)
    for source in sources:
        value = lab.run(source.replace(*edit)).value
    return lab, value


def after(run, ms, **controls):
    """Move the controls, watch for this long, and return the last two seconds' traffic."""
    run.set(**controls)
    run.run(ms)
    return Sample.total(run.recent(2_000))
