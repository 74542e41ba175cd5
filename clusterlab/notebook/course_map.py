"""Draw the course map: the core course as one path, and the electives as branches at its end.

The map is a few lists of links, which `views/css/course_map.css` turns into a picture. It needs no
script, so the same markup serves the notebooks, the site and the image in `labs/README.md`.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.workspace.lab_list import LabGroup, ListedLab, State, next_step


class LabStatus(NamedTuple):
    """How many of a lab's experiments and exercises a learner has done."""

    state: State = ""
    done: int = 0
    total: int = 0


def map_html(
    groups: Sequence[LabGroup],
    urls: Mapping[str, str],
    statuses: Mapping[str, LabStatus] | None = None,
    latest: str = "",
    opened: str = "",
) -> Markup:
    """Return the course map with its style sheet, as HTML that is also well-formed XML.

    Args:
        groups: The core course, followed by the electives.
        urls: The link to each lab, by its number. A lab without one is shown as text.
        statuses: The learner's progress in each lab, by its number.
        latest: The number of the lab that the learner worked on last.
        opened: The number of the lab that shows this map. The next step is then another lab.
    """
    from clusterlab.views.page import style  # noqa: PLC0415 - slow, and a terminal needs none

    known = statuses or {}
    states: dict[str, State] = {number: status.state for number, status in known.items()}
    upcoming = next_step(groups, states, latest)
    if upcoming and upcoming.number == opened:
        upcoming = next_step(groups, {**states, opened: "done"}, opened) or upcoming

    def stops(group: LabGroup) -> Markup:
        items = (
            _stop(
                lab,
                urls.get(lab.number, ""),
                known.get(lab.number, LabStatus()),
                is_next=lab == upcoming,
                step=step if group is groups[0] else None,
            )
            for step, lab in enumerate(group.labs, 1)
        )
        return html(t'<ol aria-label="{group.title}">{join_html(items)}</ol>')

    parts = [_next_step_line(upcoming, urls, known)]
    for core in groups[:1]:
        parts.append(html(t'<div class="cl-map-heading"><b>{core.title}</b> in this order</div>'))
        parts.append(html(t'<div class="cl-map-core">{stops(core)}</div>'))
    if electives := groups[1:]:
        parts.append(
            html(t'<div class="cl-map-heading cl-map-fork"><b>Electives</b> by subject</div>')
        )
        parts += (
            html(t'<div class="cl-map-branch"><b>{group.title}</b>{stops(group)}</div>')
            for group in electives
        )
    # Without the last attribute, JupyterLab would take Enter on a link to mean "edit this cell".
    return html(
        t"<style>{style('course_map')}</style>"
        t'<div class="cl-map" role="navigation" aria-label="Course map" '
        t'data-lm-suppress-shortcuts="true">{join_html(parts)}</div>'
    )


def _next_step_line(
    lab: ListedLab | None, urls: Mapping[str, str], statuses: Mapping[str, LabStatus]
) -> Markup:
    if lab is None:
        return html(t'<div class="cl-map-next"><b>You have finished every lab.</b></div>')
    verb = "Continue" if statuses.get(lab.number, LabStatus()).state else "Start"
    return html(
        t'<div class="cl-map-next"><a{_href(urls.get(lab.number, ""))}>'
        t"{verb} lab {lab.number}: {lab.title}</a> <span>{_description(lab)}</span></div>"
    )


def _stop(
    lab: ListedLab, url: str, status: LabStatus, *, is_next: bool, step: int | None
) -> Markup:
    """One lab on the map. Its note shows the progress, or the length if there is no progress.

    A lab of the core course has a `step`, which its circle shows instead of the lab's number.
    """
    note = f"{lab.minutes} min"
    if step is None and (needed := max(lab.builds_on, default="00")) != "00":
        note += f", after lab\N{NO-BREAK SPACE}{needed}"
    if status.state:
        note = "✓ done" if status.state == "done" else f"{status.done} of {status.total} done"
    percent = 100 * status.done // (status.total or 1)
    number = (
        Markup() if step is None else html(t'<span class="cl-map-lab">lab {lab.number}</span> ')
    )
    current = html(t' aria-current="step"') if is_next else Markup()
    return html(
        t'<li data-lab="{lab.number}" data-state="{status.state}" style="--done:{percent}%">'
        t'<a{_href(url)}{current} title="{_description(lab)}">'
        t'<span class="cl-map-number">{step or lab.number}</span> '
        t'<span class="cl-map-title">{lab.title}</span> {number}'
        t'<span class="cl-map-note">{note}</span></a></li>'
    )


def _description(lab: ListedLab) -> str:
    return f"You will learn to {lab.goals}. Prerequisites: {lab.prerequisites}."


def _href(url: str) -> Markup:
    return html(t' href="{url}"') if url else Markup()
