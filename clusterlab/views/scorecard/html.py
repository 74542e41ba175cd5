"""A scorecard as HTML, which css/scorecard.css styles."""

from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.views.scorecard.card import GROUP_TITLES, Card, Cell, FoldedAdvice, Line, Load

MARKS = {
    None: Markup(),
    True: html(t'<i class="cl-met" role="img" aria-label="met">✓</i>'),
    False: html(t'<i class="cl-unmet" role="img" aria-label="not met">✕</i>'),
}


def card_html(card: Card, *, has_buttons: bool) -> Markup:
    """Return the card. With `has_buttons`, each example has a button with its index."""
    body = _comparison(card) if card.is_comparison else _single(card)
    body += _groups(card) if card.groups else Markup()
    items = []
    for index, (title, text, is_first) in enumerate(card.examples):
        if is_first or has_buttons:
            buttons = _buttons(card, index) if has_buttons else Markup()
            sentence = html(t"<span><b>{title}.</b> {text}</span>")
            items.append(
                html(t"<li{' data-first' if is_first else ' hidden'}>{buttons}{sentence}</li>")
            )
    body += html(t'<ul class="cl-examples">{join_html(items)}</ul>') if items else Markup()
    advice = join_html(map(_advice_html, card.advice))
    return body + (html(t'<div class="cl-advice">{advice}</div>') if advice else Markup())


def _groups(card: Card) -> Markup:
    rows = [join_html(html(t'<th scope="col">{title}</th>') for title in GROUP_TITLES)]
    for name, *numbers in card.groups:
        cells = join_html(html(t"<td>{number}</td>") for number in numbers)
        rows.append(html(t'<th scope="row">{name}</th>{cells}'))
    body = join_html(html(t"<tr>{row}</tr>") for row in rows)
    return html(t'<table class="cl-comparison cl-groups">{body}</table>')


def _buttons(card: Card, index: int) -> Markup:
    """Return the buttons that replay an example, and that show another of its kind instead."""
    example, following = card.examples[index], card.examples[index + 1 : index + 2]
    is_last = not following or following[0].is_first

    def button(text: str, name: str, attributes: Markup) -> Markup:
        label = html(t'aria-label="{name}" title="{name}"')
        return html(t'<button type="button" class="cl-button" {label} {attributes}>{text}</button>')

    def arrow(sign: Markup, name: str, step: int, *, is_disabled: bool) -> Markup:
        state = " disabled" if is_disabled else ""
        return button(sign, name, html(t'data-step="{step}"{state}'))

    return (
        button("▶ Replay", f"Replay {example.title}", html(t'data-example="{index}"'))
        + arrow(html(t"&lsaquo;"), "Previous", -1, is_disabled=example.is_first)
        + arrow(html(t"&rsaquo;"), "Next", 1, is_disabled=is_last)
    )


def _single(card: Card) -> Markup:
    split = next(at for at, line in enumerate(card.lines) if line.is_correctness)
    rows = (join_html(map(_tile, lines)) for lines in (card.lines[:split], card.lines[split:]))
    tiles = join_html(html(t'<div class="cl-cardtiles">{row}</div>') for row in rows)
    bars = join_html(
        html(t"<b>{part}</b>{_bar(load)}") for part, (load,) in card.loads.items() if load
    )
    remarks = join_html(html(t"<p>{prose_html(remark)}</p>") for remark in card.remarks[0])
    title = "Utilization of the busiest machine: the mean, and the worst second"
    loads = html(t'<div class="cl-loads"><small>{title}</small>{bars}</div>') if bars else Markup()
    footer = html(t'<div class="cl-cardloads">{loads}<div>{remarks}</div></div>')
    return (
        html(
            t'<div class="cl-cardhead">{_headline(*card.headlines[0])}'
            t"<span>{card.conditions[0]}</span></div>"
        )
        + tiles
        + (footer if bars or remarks else Markup())
    )


def _tile(line: Line) -> Markup:
    (cell,) = line.cells
    limit = html(t"<small>{MARKS[cell.is_met]}{line.requirement}</small>")
    return html(
        t"<div{_state(cell)}><small>{line.label}</small>"
        t"<b>{cell.text}</b>{limit if line.requirement else ''}</div>"
    )


def _comparison(card: Card) -> Markup:
    has_limits = any(line.requirement for line in card.lines)

    def row(label: str, cells: list[Markup], limit: str = "") -> Markup:
        last = html(t'<td class="cl-limit">{limit}</td>') if has_limits else Markup()
        return html(t'<tr><th scope="row">{label}</th>{join_html(cells)}{last}</tr>')

    names = join_html(html(t'<th scope="col">{name}</th>') for name in card.names)
    limit_title = html(t"<th scope=col>Requirement</th>") if has_limits else Markup()
    rows = [html(t"<tr><td></td>{names}{limit_title}</tr>")]
    rows.append(
        row("Result", [html(t"<td>{_headline(*headline)}</td>") for headline in card.headlines])
    )
    rows += [row(line.label, [*map(_cell, line.cells)], line.requirement) for line in card.lines]
    for part, loads in card.loads.items():
        cells = [
            html(t'<td><div class="cl-inline">{_bar(ld) if ld else ""}</div></td>') for ld in loads
        ]
        rows.append(row(f"Utilization of {part}", cells))
    rows.append(row("Run", [html(t'<td class="cl-limit">{c}</td>') for c in card.conditions]))
    return html(t'<table class="cl-comparison">{join_html(rows)}</table>')


def _cell(cell: Cell) -> Markup:
    best = html(t"<small>best</small>") if cell.is_best else Markup()
    return html(t"<td{_state(cell)}>{MARKS[cell.is_met]}<b>{cell.text}</b>{best}</td>")


def _state(cell: Cell) -> str:
    return " data-bad" if cell.is_met is False or (cell.is_wrong and cell.is_met is None) else ""


def _headline(text: str, is_good: bool) -> Markup:
    mark = html(t'<i class="cl-{"met" if is_good else "unmet"}" aria-hidden="true">')
    return html(t"<strong>{mark}{'✓' if is_good else '✕'}</i>{text}</strong>")


def _bar(load: Load) -> Markup:
    percent, flag = f"{load.utilization:.0%}", " data-bottleneck" if load.is_bottleneck else ""
    return html(
        t'<span class="cl-usage"{flag}><span style="width:{percent}"></span>'
        t'<span style="width:{max(0, load.peak - load.utilization):.0%}"></span></span>'
        t"<span>{percent} <small>peak {load.peak:.0%}</small>"
        t"{html(t' <b>bottleneck</b>') if load.is_bottleneck else ''}</span>"
    )


def _advice_html(advice: tuple[str, str]) -> Markup:
    lead, text = advice[0], prose_html(advice[1])
    if isinstance(advice, FoldedAdvice):
        return html(t"<details><summary>{lead}</summary><p>{text}</p></details>")
    return html(t"<p><b>{lead}</b> {text}</p>")
