"""A lecturer's course for tests, created with `clusterlab course new`."""

import shutil
import sys
from contextlib import contextmanager

from clusterlab._authoring.scaffold import create_course
from clusterlab.exercises import catalog, courses
from tools.sample_class import notebook

EXERCISE = "50/highest"
CORRECT = "self.number = m.number if m.number > self.number else self.number"
PASSES_PUBLIC_TESTS = "self.number = max(self.number, m.number % 10)"


@contextmanager
def forgetting_courses():
    """Undo every `use_course` in the block."""
    path = [*sys.path]
    try:
        yield
    finally:
        sys.path[:] = path
        for name in [*filter(courses.is_course_module, sys.modules)]:
            del sys.modules[name]
        catalog.own_exercises.cache_clear()
        courses._added.clear()
        courses.PACKAGES.clear()


def new_course(parent, lab="50"):
    """The example course, with only one of its labs."""
    create_course(course := parent / "ds101")
    other = {"50": "60_mutex", "60": "50_highest"}[lab]
    shutil.rmtree(course / "solutions" / other)
    shutil.rmtree(course / "ds101" / f"lab_{other}")
    (course / "ds101" / f"{other[3:]}.py").unlink()
    (course / f"homework-{2 if lab == '50' else 1}.toml").unlink()
    return course


def submission(body, module="ds101.highest"):
    """A notebook whose handler has this body."""
    return notebook(
        f"from clusterlab import check_exercise, use_course\nuse_course()\nimport {module}",
        f"from {module} import Highest",
        f"class Mine(Highest):\n    def on_announce(self, src, m):\n        {body}\n",
        f'check_exercise("{EXERCISE}", Mine)',
    )
