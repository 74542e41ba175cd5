"""A lecturer's course for tests, created with `clusterlab course new`."""

import sys
from contextlib import contextmanager

from clusterlab._authoring.scaffold import create_course
from clusterlab.exercises import courses
from tests.sample_class import notebook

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
        courses._added.clear()
        courses.PACKAGES.clear()


def new_course(parent):
    create_course(parent / "ds101")
    return parent / "ds101"


def submission(body, module="ds101.highest"):
    """A notebook whose handler has this body."""
    return notebook(
        f"from clusterlab import check_exercise, use_course\nuse_course()\nimport {module}",
        f"from {module} import Highest",
        f"class Mine(Highest):\n    def on_announce(self, src, m):\n        {body}\n",
        f'check_exercise("{EXERCISE}", Mine)',
    )
