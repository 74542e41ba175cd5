"""All HTML pages get their head from one function."""

from pathlib import Path

import clusterlab
from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import html


def test_a_page_blocks_network_requests_unless_its_server_sends_the_policy():
    page = html_document("</title>", html(t"<p>Hello</p>"), "p { margin: 0; }")
    assert page.index("content=\"default-src 'none'; ") < page.index("<style>")
    assert "<title>&lt;/title&gt;</title>" in page
    assert "Content-Security-Policy" not in html_document("", "", "", policy=None)


def test_no_other_module_writes_its_own_head():
    sources = Path(clusterlab.__file__).parent.rglob("*.py")
    found = [path.name for path in sources if b"<!doctype html" in path.read_bytes().lower()]
    assert found == ["document.py"]
