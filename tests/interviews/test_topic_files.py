"""The TOML files of the interview topics."""

from pathlib import Path

import pytest

from clusterlab.core.files.content import ContentError, load
from clusterlab.exercises.catalog import COURSE
from clusterlab.interviews.questions import TopicFile, questions_in


def test_two_topics_cannot_use_the_same_question_name():
    topic = load(COURSE / "interview_topics" / "01_clusters.toml", TopicFile)
    with pytest.raises(ContentError, match=r"02_b\.toml: questions\.\S+: duplicate name.*'a'"):
        questions_in({Path("01_a.toml"): topic, Path("02_b.toml"): topic})
