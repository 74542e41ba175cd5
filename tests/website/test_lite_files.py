"""The labs' files as JupyterLite serves them."""

import io
import json
import tarfile
from random import Random
from xml.etree.ElementTree import canonicalize

from website.archives import ARCHIVE, PIECE_BYTES, write_archives
from website.browser import content_for_lite
from website.paths import ROOT


def test_every_figure_becomes_ascii_and_stays_the_same_drawing():
    figures = sorted(ROOT.glob("labs/*/figures/*.svg"))
    assert not all(figure.read_bytes().isascii() for figure in figures)
    for figure in figures:
        served = content_for_lite(figure).decode("ascii")
        assert canonicalize(served) == canonicalize(figure.read_text("utf-8")), figure


def test_the_archive_and_its_parts_contain_every_file(tmp_path):
    def unpacked(*names):
        content = b"".join((tmp_path / name).read_bytes() for name in names)
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            return {entry.name: archive.extractfile(entry).read() for entry in archive}

    at_start = {"clusterlab/protocols/raft/run.py": b"a", "pygments/lexers/python.pyc": b"b"}
    files = {
        **at_start,
        "clusterlab/protocols/raft/__pycache__/run.cpython-314.pyc": b"c",
        "clusterlab/cli/run.py": b"e",
        "clusterlab/cli/__pycache__/run.cpython-314.pyc": b"f",
        "networkx/__init__.pyc": Random(0).randbytes(PIECE_BYTES + 1),
        "IPython/core/magic.pyc": b"d",
    }
    write_archives(files, {"IPython.core.magic"}, tmp_path)
    found = unpacked(ARCHIVE)
    parts = json.loads(found.pop("deferred_imports.json"))
    assert {name: content for name, content in found.items() if content} == at_start
    assert [(part["modules"], part["has_sources"], len(part["pieces"])) for part in parts] == [
        (["clusterlab.protocols.raft.run"], True, 1),
        (["clusterlab.cli.run"], False, 1),
        (["networkx"], False, 2),
        (["IPython.core.magic"], False, 1),
    ]
    for part in parts:
        found |= unpacked(*part["pieces"])
    assert found == files
