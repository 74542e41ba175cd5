"""The sources that Sphinx builds the site from. Sphinx itself checks links during `make site`."""

import re
from importlib import import_module
from inspect import signature
from pathlib import Path

import nbformat
import pytest

from clusterlab._authoring.release import as_text, release
from clusterlab._entrances import LEARN, TEACH
from tools.website import old_links
from website import kernel, lab_pages, manual, redirects, reference, sidebar
from website.docstrings import to_rst
from website.links import relink
from website.mentions import BUTTONS
from website.public_api import LAB_SUPPORT, PROTOCOLS, REFERENCE_MODULES

ROOT = Path(__file__).parents[2]
CELLS = (
    nbformat.v4.new_markdown_cell("# Lab 14 · A short one\n\nNext: [lab 15](../15_x/15_x.ipynb)"),
    nbformat.v4.new_code_cell("from clusterlab import *"),
    nbformat.v4.new_code_cell("print(*check_exercise('19/faults'))  # shows the task"),
    nbformat.v4.new_code_cell("cluster = Cluster(Raft.group(3))\nwatch(cluster)"),
    nbformat.v4.new_code_cell("predict('14/second-proposal')"),
    nbformat.v4.new_code_cell("# BEGIN SOLUTION\nprint('forty')\n# END SOLUTION"),
    nbformat.v4.new_code_cell("practice('14', count=1)"),
    nbformat.v4.new_code_cell("check_prediction('14/second-proposal', cluster)"),
)


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A project with a single short lab."""
    solution = nbformat.v4.new_notebook(cells=[dict(cell) for cell in CELLS])
    for kind, notebook in (("solutions", solution), ("labs", release(solution))):
        path = tmp_path / kind / "14_short" / "14_short.ipynb"
        path.parent.mkdir(parents=True)
        path.write_text(as_text(notebook), encoding="utf-8")
    monkeypatch.setattr(lab_pages, "ROOT", tmp_path)
    return tmp_path


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    files = manual.sources(tmp_path_factory.mktemp("recordings"))
    return {name: content.decode(errors="replace") for name, content in files.items()}


@pytest.fixture(scope="module")
def places(sources):
    return old_links.places(sources) | old_links.recorded_lecture_places()


def test_a_recording_accepts_every_argument_that_a_lab_can_pass():
    for owner, name, replacement in kernel.replacements():
        names = [*signature(getattr(owner, name)).parameters]
        if "self" in names:
            signature(replacement).bind(owner, **dict.fromkeys(names[1:]))
        else:
            signature(replacement).bind(**dict.fromkeys(names))


@pytest.mark.long
def test_a_lab_page_has_the_runs_but_none_of_the_answers(project):
    recordings = project / "recordings"
    (lab,) = lab_pages.labs(["14"])
    lab_pages.record(lab, recordings)
    page = lab_pages.page(lab, recordings).replace('\\"', '"')
    assert "YOUR CODE HERE" in page
    assert "forty" not in page
    assert "Make a prediction:" in page
    assert "A B C D" in page
    assert "What did you see?" not in page
    assert "(15_x.ipynb)" in page
    assert page.count("to use this cell's controls") == 1
    assert "Run this cell to answer" not in page
    assert "VBox" not in page
    (run,) = re.findall(r'<iframe[^>]* src="([^"]+)"', page)
    assert "clusterlab-data" in (recordings / run).read_text(encoding="utf-8")
    assert "run/lab/index.html?path=my-labs/14_short/14_short.ipynb" in page


@pytest.mark.long
def test_the_course_map_has_a_title_prerequisites_and_a_run_link_for_every_lab(sources):
    rows = sorted(re.findall(r"^\| \[.*", sources["course.md"], re.MULTILINE))
    for lab, row in zip(lab_pages.labs([]), rows, strict=True):
        assert re.match(rf"\| \[{lab.stem[:2]} [^]]+\]\({lab.name}\)", row)
        assert lab_pages.run_url(lab) in row
        assert lab.stem.startswith("00") or re.search(r"\blabs? \d\d", row.lower().split(")", 1)[1])


@pytest.mark.long
def test_every_page_is_in_the_sidebar_once(places):
    parts = sidebar.sidebar().values()
    listed = [name for groups in parts for group in groups.values() for name in group]
    pages = [name for name in places if not re.search(r"#|api/clusterlab|^lectures/", name)]
    assert sorted([*listed, "manual", "questions"]) == sorted(pages)


def test_a_page_that_the_index_omits_fails_the_build():
    with pytest.raises(SystemExit, match=r"docs/README\.md for: forgotten$"):
        sidebar.toctree(["tutorial", "forgotten"])


@pytest.mark.long
def test_the_entrances_lead_to_pages(places):
    pages = {entrance.page.removesuffix(".html") for entrance in (LEARN, TEACH)}
    assert pages <= places


def test_every_button_belongs_to_a_heading(places):
    assert {f"{page}#{anchor}".rstrip("#") for page, anchor in BUTTONS} <= places


def test_every_old_link_still_works_or_is_forwarded(places):
    table, old = redirects.read_table(), old_links.recorded()
    assert {"class", "machines#running-on-kubernetes", "14_paxos", "glossary#quorum"} <= {*old}
    broken = [link for link in old if link not in places and link not in table]
    assert not broken, f"Add these to website/redirects.txt: {broken}"


def test_every_redirect_leads_from_a_place_that_is_gone_to_one_that_exists(places):
    table = redirects.read_table()
    assert [old for old in table if old in places] == []
    assert [new for new in table.values() if new not in places] == []


def test_a_stub_forwards_without_javascript(tmp_path):
    redirects.write_stubs(tmp_path)
    stub = (tmp_path / "class.html").read_text(encoding="utf-8")
    assert re.search(r'<noscript><meta http-equiv="refresh" content="0; url=teach\.html', stub)
    assert not (tmp_path / "teach.html").exists()


def test_every_link_to_a_page_has_a_target(sources):
    for name, text in sources.items():
        for target in re.findall(r"\]\(([\w./-]+\.(?:md|ipynb|rst))[#)]", text):
            assert target in sources, f"{name} links to {target}"


@pytest.mark.parametrize(
    ("on_github", "on_site"),
    [
        ("[a](../labs/14_paxos/14_paxos.ipynb)", "[a](14_paxos.ipynb)"),
        ('<a href="../14_paxos/14_paxos.ipynb">', '<a href="14_paxos.html">'),
        ("[a](../../docs/glossary.md#quorum)", "[a](glossary.md#quorum)"),
        ("[a](#Design-challenges)", "[a](#design-challenges)"),
        ("[a](../labs/README.md)", "[a](course.md)"),
        ("[a](../docs/README.md#teach)", "[a](manual.md#teach)"),
        ("[the code](../clusterlab/cluster.py)", "the code"),
        ("![a](images/raft.png)", "![a](images/raft.png)"),
    ],
)
def test_links_between_files_become_links_between_pages(on_github, on_site):
    assert relink(on_github) == on_site


@pytest.mark.long
@pytest.mark.parametrize("module", REFERENCE_MODULES)
def test_every_public_name_has_an_entry_in_the_api_reference(module, sources):
    page = sources[f"api/{module}.rst"]
    for name in vars(import_module(module)).get("__all__", ()):
        has_entry = re.search(rf"^\.\. (auto\w+|py:data):: {name}$", page, re.MULTILINE)
        assert has_entry or f"api/{module}.{name}.rst" in sources, name
        assert f"{module}.{name}" in reference.public_names()  # which the build checks


@pytest.mark.long
def test_the_index_lists_every_top_level_name_once_and_every_protocol():
    index = reference.pages()["api/index.rst"]
    rows = re.findall(r"\* - :py:\w+:`([\w.]+) <([\w.]+)>`\n +- (.*)", index)
    top_level = [name for name, _, _ in rows[: -len(PROTOCOLS)] if "." not in name]
    assert sorted(top_level) == sorted(import_module("clusterlab").__all__)
    assert tuple(target for _, target, _ in rows[-len(PROTOCOLS) :]) == PROTOCOLS
    assert [name for name, _, summary in rows if not summary] == []


@pytest.mark.long
def test_a_protocols_page_has_its_nodes_first_and_its_messages_below():
    page = reference.pages()["api/clusterlab.protocols.raft.rst"]
    classes = re.findall(r"autoclass:: (\w+)", page)
    assert classes[0] == "Raft"
    assert classes.index("PreVote") < classes.index("AppendEntries")
    assert reference.url_of("clusterlab.Raft").startswith("api/clusterlab.protocols.raft.html#")


def test_what_only_labs_import_is_neither_in_the_reference_nor_in_the_search():
    assert not {f"api/{module}.rst" for module in LAB_SUPPORT} & {*reference.pages()}
    assert not {name.rpartition(".")[0] for name in reference.public_names()} & {*LAB_SUPPORT}


def test_methods_of_internal_base_classes_are_documented_only_once(sources):
    entry = r"autoclass:: {}\n.*\n   :inherited-members: (.*)"
    page = sources["api/clusterlab.rst"]
    assert re.findall(entry.format("Node"), page) == ["object"]
    paxos = sources["api/clusterlab.protocols.paxos.rst"]
    assert "Node" in re.findall(entry.format("Acceptor"), paxos)[0]
    assert "under :py:class:`~clusterlab.Cluster`" in sources["api/clusterlab.sim.rst"]


def test_a_constant_gets_the_docstring_from_the_module_that_defines_it(sources):
    assert re.search(r"py:data:: WORLD\n\n   \S", sources["api/clusterlab.rst"])
    assert "at most one leader" in sources["api/clusterlab.check.invariants.raft.rst"]


@pytest.mark.parametrize(
    ("markdown", "rst"),
    [
        pytest.param("Use `a | b`.", "Use ``a | b``.", id="inline code"),
        pytest.param("Two `Node`s", "Two ``Node``\\ s", id="code next to a letter"),
        pytest.param("on_ or |x| or *a", "on\\_ or \\|x\\| or \\*a", id="special characters"),
        pytest.param("[Ray](https://ray.io)", "`Ray <https://ray.io>`__", id="link"),
        pytest.param("Steps:\n- one\n- two", "Steps:\n\n- one\n- two", id="list"),
        pytest.param("Args:\n    x: A `str`.", "Args:\n    x: A ``str``.", id="section"),
        pytest.param(
            "Args, besides `a`:\n    x: One.",
            "It takes these arguments, besides ``a``.\n\nArgs:\n    x: One.",
            id="qualified section",
        ),
        pytest.param("```sh\nls *_\n```", ".. code-block:: sh\n\n   ls *_", id="fenced code"),
        pytest.param(">>> a_\n1", ".. code-block:: pycon\n\n   >>> a_\n   1", id="doctest"),
        pytest.param("So:\n\n    a_", "So:\n\n\n.. code-block:: default\n\n       a_", id="code"),
        pytest.param(
            "| a | b |\n|---|---|\n| `1` | 2 |",
            ".. list-table::\n   :header-rows: 1\n\n   * - a\n     - b\n   * - ``1``\n     - 2",
            id="table",
        ),
    ],
)
def test_markdown_in_a_docstring_is_converted(markdown, rst):
    assert to_rst(markdown).strip() == rst
