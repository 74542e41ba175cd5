"""Runs the code of lab 31's solution. Run this module to record its fuzz runs again."""

import json
import tempfile
from contextlib import chdir
from unittest import mock

from IPython.core.interactiveshell import InteractiveShell

from clusterlab import fuzz
from clusterlab.course.lab_31_testing_real_software import library
from clusterlab.course.lab_31_testing_real_software.recordings import RECORDINGS, name_of
from tools.labs.notebooks import path_of


def code_cells():
    cells = json.loads(path_of("solutions", "31").read_text(encoding="utf-8"))["cells"]
    return ["".join(cell["source"]) for cell in cells if cell["cell_type"] == "code"]


def record():
    recordings, names = {}, {}

    def fuzz_model(model, seeds, **options):
        report, name = fuzz.fuzz_model(model, seeds, **options), name_of(model, seeds)
        assert name not in recordings, f"two runs are called {name}"
        recordings[name] = {"text": str(report), "diagnosis": None}
        recordings[name] |= {key: getattr(report, key) for key in ("ok", "seeds", "operations")}
        names[id(report)] = name
        return report

    def diagnose(report, _diagnose=fuzz.FuzzReport.diagnose):
        found = _diagnose(report)
        text, crashes = str(found), len(found.trace.of("kill"))
        recordings[names[id(report)]]["diagnosis"] = {"text": text, "crashes": crashes}
        return found

    with (
        tempfile.TemporaryDirectory() as folder,
        chdir(folder),
        mock.patch.dict("os.environ", CLUSTERLAB_PROGRESS=f"{folder}/progress.jsonl"),
        mock.patch.object(library, "fuzz_model", fuzz_model),
        mock.patch.object(fuzz.FuzzReport, "diagnose", diagnose),
    ):
        shell = InteractiveShell.instance()  # a diagnosis quotes the source of the cells
        for cell in code_cells():
            shell.run_cell(cell, store_history=True).raise_error()
    RECORDINGS.write_text(json.dumps(recordings, indent=1) + "\n", encoding="utf-8")


if __name__ == "__main__":
    record()
