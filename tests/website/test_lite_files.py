"""The labs' files as JupyterLite serves them."""

from xml.etree.ElementTree import canonicalize

from website.browser import content_for_lite
from website.paths import ROOT


def test_every_figure_becomes_ascii_and_stays_the_same_drawing():
    figures = sorted(ROOT.glob("labs/*/figures/*.svg"))
    assert not all(figure.read_bytes().isascii() for figure in figures)
    for figure in figures:
        served = content_for_lite(figure).decode("ascii")
        assert canonicalize(served) == canonicalize(figure.read_text("utf-8")), figure
