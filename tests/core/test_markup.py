"""Templates escape each value for its place, or refuse it."""

import pytest

from clusterlab.core.display.markup import Markup, html, join_html, xml

TEXT = """<b a="1" c='2'>&"""
ESCAPED = "&lt;b a=&quot;1&quot; c=&#x27;2&#x27;&gt;&amp;"
BOLD = html(t"<b>x</b>")


def test_text_is_escaped_and_markup_is_kept():
    assert html(t"<p>{TEXT}{BOLD}") == f"<p>{ESCAPED}<b>x</b>"


def test_a_value_is_converted_and_formatted_before_it_is_escaped():
    assert html(t"{0.5:.0%} {'a':<<3} {'<'!r}") == "50% a&lt;&lt; &#x27;&lt;&#x27;"
    assert html(t"{BOLD:.2}") == "&lt;b"


def test_an_attribute_holds_text_even_if_it_is_given_markup():
    assert html(t"<a b='{TEXT}' c=\">{BOLD}\">{BOLD}") == (
        f"<a b='{ESCAPED}' c=\">&lt;b&gt;x&lt;/b&gt;\"><b>x</b>"
    )


def test_a_tag_takes_names_and_attributes_from_another_template():
    title = html(t' title="{BOLD}"')
    assert html(t"<{'h1'}{' hidden'}{title}>") == '<h1 hidden title="&lt;b&gt;x&lt;/b&gt;">'


def test_an_unquoted_value_ends_at_a_space_or_with_its_tag():
    assert html(t"<p id=a {'hidden'} class=b>{BOLD}") == "<p id=a hidden class=b><b>x</b>"


def test_an_assignment_in_prose_is_not_an_attribute():
    assert html(t'Set x="{BOLD}"') == 'Set x="<b>x</b>"'
    with pytest.raises(ValueError, match="wrap trusted code"):
        html(t'<p>Type x=" first.<script>{TEXT}</script>')


def test_a_script_takes_trusted_code_and_its_own_syntax_is_ignored():
    code = Markup("a < b")
    page = html(t"<script id='{'<'}'>c='<i';{code}</script>{'<'}")
    assert page == "<script id='&lt;'>c='<i';a < b</script>&lt;"


@pytest.mark.parametrize(
    ("template", "advice"),
    [
        (t"<a href={'b'}>", "quotation marks"),
        (t"<p class=x{'a b'}>", "quotation marks"),
        (t"<p class = x{'a b'}>", "quotation marks"),
        (t" class=x{'a b'}", "quotation marks"),
        (t"<a {'onclick=b'}>", "a template of its own"),
        (t"<script>{'b'}</script>", "wrap trusted code"),
        (t"<STYLE media='print'>{'b'}</STYLE>", "wrap trusted code"),
        (t"<script>{Markup('</SCRIPT>')}</script>", "would end the element"),
    ],
)
def test_a_value_that_cannot_be_escaped_is_refused(template, advice):
    with pytest.raises(ValueError, match=advice):
        html(template)


def test_xml_escapes_only_the_quotation_mark_that_would_end_an_attribute():
    text = "'\"<\n"
    assert xml(t'<g a="{text}">{text}') == '<g a="\'&quot;&lt;&#10;">\'"&lt;\n'


def test_joining_escapes_plain_parts_and_separators():
    assert html(t"{join_html([BOLD, '<'], '&')}") == "<b>x</b>&amp;&lt;"


def test_only_a_sum_of_markup_is_trusted():
    assert isinstance(BOLD + BOLD, Markup)
    assert not isinstance(BOLD + TEXT, Markup)
    assert not isinstance(TEXT + BOLD, Markup)
