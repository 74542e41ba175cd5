"""Lab 32's experiments, as its solution defines them. Run this module to record them again."""

import ast
import json
import os
import re

from clusterlab.course.lab_32_ray.experiments import RECORDINGS, run_on_ray
from tools.labs.notebooks import path_of, settings


def solution():
    """Return the functions and classes that the solution defines, and the experiments' names."""
    cells = json.loads(path_of("solutions", "32").read_text(encoding="utf-8"))["cells"]
    code = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    kept = [one for one in ast.parse(code).body if isinstance(one, ast.FunctionDef | ast.ClassDef)]
    return define(ast.unparse(ast.Module(kept, []))), re.findall(r"run_on_ray\((\w+)\)", code)


def define(source):
    """Run some code as a cell would, and return its names."""
    names = {"__name__": "__main__"}
    exec(source, names)  # noqa: S102
    return names


def record():
    os.environ.update(settings("live"))
    names, experiments = solution()
    parts = []
    for name in experiments:
        lines = ",\n".join(f"  {json.dumps(entry)}" for entry in run_on_ray(names[name])._entries)
        parts.append(f'"{name}": [\n{lines}\n]')
    RECORDINGS.write_text("{\n" + ",\n".join(parts) + "\n}\n", encoding="utf-8")


if __name__ == "__main__":
    record()
