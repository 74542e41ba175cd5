"""Read the exports, and score responses by the rules of Moodle's Cloze and of QTI 1.2.

Both readers return one `Field` for each part of each question. A response is typed text, or the
set of options that are marked.
"""

import re
from base64 import b64decode
from collections.abc import Callable
from functools import partial
from html import unescape
from io import BytesIO
from typing import NamedTuple
from xml.etree.ElementTree import fromstring
from zipfile import ZipFile


class Field(NamedTuple):
    html: str
    files: dict[str, bytes]
    points: int
    score: Callable[[str | set[str]], tuple[float, str]]
    """Returns the fraction of the points, and all feedback as HTML."""


CLOZE_FIELD = re.compile(r"\{(\d*):([A-Z_]+):(.*?)(?<!\\)\}", re.DOTALL)
CLOZE_ALTERNATIVE = re.compile(r"(=|%0%)?(.+?)(?:(?<!\\)#(.*))?", re.DOTALL)


def read_moodle(content):
    """Return the fields of each category's questions, by the names in the category's path."""
    pools = {}
    for question in fromstring(content):
        if question.get("type") == "category":
            names = re.split("(?<!/)/(?!/)", question.findtext("category/text"))
            pool = pools[tuple(name.replace("//", "/").strip() for name in names)] = []
            continue
        if question.get("type") != "cloze":
            pool.append(question)
            continue
        html, general = (
            question.findtext(f"{t}/text") for t in ("questiontext", "generalfeedback")
        )
        files = {
            f"@@PLUGINFILE@@{file.get('path')}{file.get('name')}": b64decode(file.text)
            for file in question.findall("questiontext/file")
        }
        shown = CLOZE_FIELD.sub("", html)
        pool.append(
            [
                Field(shown, files, int(points), partial(score_cloze, kind, body, general))
                for points, kind, body in CLOZE_FIELD.findall(html)
            ]
        )
    return pools


def score_cloze(kind, body, general, response):
    alternatives = []
    for alternative in re.split(r"(?<!\\)~", body):
        mark, *texts = CLOZE_ALTERNATIVE.fullmatch(alternative).groups("")
        alternatives.append((mark == "=", *(unescape(t).replace("\\#", "#") for t in texts)))
    if kind == "MULTIRESPONSE":  # each wrong mark cancels a correct one
        net = sum(1 if ok else -1 for ok, text, _ in alternatives if unescape(text) in response)
        return max(0, net) / sum(ok for ok, _, _ in alternatives), general
    for is_correct, text, feedback in alternatives:
        if cloze_matches(kind, text, response):
            return float(is_correct), feedback + general
    return 0, general


def cloze_matches(kind, text, response):
    if kind == "NUMERICAL":
        value, tolerance = map(float, text.split(":"))
        return abs(float(response.replace(",", "")) - value) <= tolerance
    if kind == "SHORTANSWER":
        pattern = ".*".join(map(re.escape, re.split(r"\*+", text)))
        return re.fullmatch(pattern, response.strip(), re.IGNORECASE)
    assert kind == "MULTICHOICE_V"
    return {unescape(text)} == response


def read_canvas(content):
    """Return the assessment, and the fields of each question group."""
    with ZipFile(BytesIO(content)) as archive:
        files = {name: archive.read(name) for name in archive.namelist()}
    resources = fromstring(files.pop("imsmanifest.xml")).find("{*}resources")
    resource = resources[0]
    assert resource.get("type") == "imsqti_xmlv1p2"
    assert {file.get("href") for file in resources.findall("*/{*}file")} == set(files)
    root = fromstring(files[resource.get("href")])
    for node in root.iter():
        node.tag = node.tag.removeprefix("{http://www.imsglobal.org/xsd/ims_qtiasiv1p2}")
    groups = []
    for group in root.findall("assessment/section/section"):
        points = group.findtext("selection_ordering/selection/selection_extension/points_per_item")
        assert {qti_field(item, files).points for item in group.findall("item")} == {int(points)}
        assert group.findtext("selection_ordering/selection/selection_number") == "1"
        groups.append([qti_field(item, files) for item in group.findall("item")])
    return root.find("assessment"), groups


def canvas_settings(content):
    """Return the quiz's settings, which Canvas finds by the resource's type and the file's path."""
    wanted = f"{read_canvas(content)[0].get('ident')}/assessment_meta.xml"
    with ZipFile(BytesIO(content)) as archive:
        resources = fromstring(archive.read("imsmanifest.xml")).find("{*}resources")
        (own,) = (r for r in resources if r.get("type").endswith("learning-application-resource"))
        assert wanted in [file.get("href") for file in own]
        return {node.tag.partition("}")[2]: node.text for node in fromstring(archive.read(wanted))}


def qti_field(item, files):
    metadata = {label.text: entry.text for label, entry in item.iter("qtimetadatafield")}
    html = item.findtext("presentation/material/mattext")
    return Field(html, files, int(metadata["points_possible"]), partial(score_qti, item))


def score_qti(item, response):
    labels = item.findall(".//render_choice/response_label")
    values = {response.strip().lower()} if not labels else set()
    values |= {each.get("ident") for each in labels if each.findtext(".//mattext") in response}
    score, feedback = 0, ""
    for rule in item.iter("respcondition"):
        # Both of Canvas's importers read the typed answers below conditionvar as alternatives.
        is_typed = item.find(".//render_fib[@fibtype='String']") is not None
        assert not is_typed or rule.find("conditionvar/or") is None
        if (any if is_typed else all)(qti_holds(t, values) for t in rule.find("conditionvar")):
            score = float(rule.findtext("setvar", score))
            for link in rule.findall("displayfeedback"):
                shown = item.find(f"itemfeedback[@ident='{link.get('linkrefid')}']")
                feedback += shown.findtext(".//mattext")
            if rule.get("continue") == "No":
                break
    return score / 100, feedback


def qti_holds(test, values):
    inner = [qti_holds(child, values) for child in test]
    return {
        "other": lambda: True,
        "and": lambda: all(inner),
        "or": lambda: any(inner),
        "not": lambda: not inner[0],
        "varequal": lambda: test.text.lower() in values,
        "vargte": lambda: float(*values) >= float(test.text),
        "varlte": lambda: float(*values) <= float(test.text),
    }[test.tag]()
