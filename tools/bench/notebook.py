"""Write a notebook with a single cell, which `clusterlab lab 00` opens."""

from pathlib import Path

import nbformat.v4 as notebooks


def write_notebook(folder: Path, code: str, lab: str = "00") -> None:
    """Write a notebook with the cell `code` into the labs of a project folder."""
    kernel = {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"}
    cells = [notebooks.new_code_cell(code)]
    notebook = notebooks.new_notebook(cells=cells, metadata={"kernelspec": kernel})
    path = folder / "labs" / f"{lab}_bench" / f"{lab}_bench.ipynb"
    path.parent.mkdir(parents=True)
    path.write_text(notebooks.writes(notebook), encoding="utf-8")
