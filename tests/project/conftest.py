import shutil
from pathlib import Path

import pytest

REFERENCE = Path(__file__).parents[2] / "solutions" / "project"


@pytest.fixture
def reference():
    return REFERENCE


@pytest.fixture
def edited(tmp_path):
    """Return a function that copies the reference solution and makes one edit."""

    def edit(file, old, new):
        for source in REFERENCE.glob("*.py"):
            shutil.copy(source, tmp_path)
        text = (tmp_path / file).read_text("utf-8")
        assert text.count(old) == 1, old
        (tmp_path / file).write_text(text.replace(old, new), "utf-8")
        return tmp_path

    return edit
