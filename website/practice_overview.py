"""The HTML of the practice page's overview, and of its notices for unknown links.

`views/js/practice/overview.js` adds the visitor's progress to the elements with `data-standing`,
and marks those with `data-solved-by` if the visitor has that record.
"""

from collections.abc import Iterable, Mapping

from clusterlab._entrances import LEARN
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.interviews.challenges.challenge import design_challenges
from clusterlab.interviews.incidents.play import incidents
from clusterlab.interviews.mock_page import DEFAULTS, LENGTHS
from clusterlab.interviews.questions import LEVELS, topics
from clusterlab.problems.standing import SUBJECTS, Standing
from clusterlab.views import page_frames as ui
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES

# The pictures on the three cards are decoration, so screen readers skip them.
CONVERSATION = html(t"""<p class="pr-speech">How do you know that the leader has
crashed?</p><p class="pr-said">I don't. A timeout can't tell a crash from a partition.</p>""")
LOGS = {"S1": "11233", "S2": "112", "S3": "1123"}
ARCHITECTURE = html(t"""\
<svg viewBox="0 0 320 116"><path d="M62 58H92M152 58C172 58 172 28 192 28M152 58
C172 58 172 88 192 88M250 88H266"/><g><rect x="6" y="40" width="56" height="36" rx="18"/><text
x="34" y="63">users</text></g><g><rect x="92" y="40" width="60" height="36" rx="9"/><text x="122"
y="63">app</text></g><g><rect x="192" y="10" width="58" height="36" rx="9"/><text x="221"
y="33">cache</text></g><g data-down><rect x="192" y="70" width="58" height="36" rx="9"/><text
x="221" y="93">✕ db</text></g><g><rect x="266" y="70" width="48" height="36" rx="9"/><text x="290"
y="93">db</text></g></svg>""")


def overview(standing: Mapping[str, Standing]) -> Markup:
    """Return the entrance. `standing` is the progress of a new visitor."""

    def meter(route: str) -> Markup:
        text = standing[route]["text"]
        return html(
            t'<span class="pr-standing" data-standing="{route}"><i></i><span>{text}</span></span>'
        )

    def tiles(page: str, titles: Mapping[str, str]) -> Markup:
        return join_html(
            html(
                t'<a class="pr-tile" href="#/{page}/{name}"><b>{title}</b>'
                t"{meter(f'{page}/{name}')}</a>"
            )
            for name, title in titles.items()
        )

    challenges = join_html(
        html(
            t'<div class="pr-tile pr-challenge"><h3>{each.text["title"]}</h3>'
            t"<small>{'Needs some Python' if each.is_audited else 'No code needed'}</small>"
            t"<p>“{each.text['interview']['opening']}”</p>"
        )
        + _solved_mark(f"passed {DESIGN_CHALLENGES[name]}", otherwise="Unsolved")
        + ui.actions(
            _start(f"design/{name}", "Build it", about=each.text["title"]),
            _start(f"design-interview/{name}", "Whole interview", "Continue", each.text["title"]),
        )
        + html(t"</div>")
        for name, each in design_challenges().items()
    )
    alerts = join_html(
        html(
            t'<li><a href="#/incident/{name}">{each.alert}</a> '
            t"{_solved_mark(f'incident {name}')}</li>"
        )
        for name, each in incidents().items()
    )
    lengths = {minutes: f"{minutes} minutes" for minutes in LENGTHS}
    return html(t"""
<header><h1 tabindex="-1">Prepare for a system design interview</h1>
<p>Answer questions aloud, solve problems, and build designs that a simulator tries to break. It all
runs in your browser. Short of time? Follow the <a href="interviews.html">plan for one evening or
one week</a>.</p></header>
<div class="pr-offers">
<section data-shade="interview"><div class="pr-picture" aria-hidden="true">{CONVERSATION}</div>
<h2>Mock interview</h2><p>Answer aloud, compare with a model answer, and face the follow-ups.
Questions that you miss come back.</p>{meter("interview")}
{_start("interview", "Start a mock interview", "Continue your interview", style="pl-primary")}
</section>
<section data-shade="problem"><div class="pr-picture" aria-hidden="true">{_logs()}</div>
<h2>Practice problems</h2><p>Who can win this election? Which write is lost? The problems never run
out, and each has a worked solution.</p>{meter("problem")}
{_start("problem", "Solve a problem", "Continue the problems", style="pl-primary")}</section>
<section data-shade="design"><div class="pr-picture" aria-hidden="true">{ARCHITECTURE}</div>
<h2>Design interview</h2><p>Take one vague question through 45 minutes. Clarify, estimate, draw a
design that really runs, and defend it.</p>{meter("design")}
{_start("design-interview", "Start a design interview", "Continue your design", style="pl-primary")}
</section></div>
<section data-shade="design"><div class="pr-heading">
<h2 id="challenges" tabindex="-1">Design challenges</h2>
<p>Easiest first. Repair a flawed design, start from nothing in a whole interview, or
<a href="#/design/own">draw your own design</a>.</p></div>
<div class="pr-tiles pr-wide">{challenges}</div></section>
<section data-shade="interview"><div class="pr-heading"><h2>Mock interviews by topic</h2>
<p>{_select("Level", "level", {level: level for level in LEVELS})}
{_select("Length", "minutes", lengths)}</p></div>
<div class="pr-tiles">{tiles("interview", topics())}</div></section>
<section data-shade="problem"><div class="pr-heading"><h2>Problems by subject</h2>
<p>Not sure where to start? Take the <a href="#/problem/self-test">self-test</a>.</p></div>
<div class="pr-tiles">{tiles("problem", SUBJECTS)}</div></section>
<section><div class="pr-heading"><h2>Incidents</h2></div>
{ui.folded("Choose an alert, find its cause and fix it", html(t"<ul>{alerts}</ul>"))}</section>
<section><div class="pr-heading"><h2>Your progress</h2></div>
<p>Your results and designs stay in this browser, and are part of the
<a href="{LEARN.page}#your-work">course map's backup</a>. To continue in an installed clusterlab,
export your progress and put the file into your <code>my-labs</code> folder. To bring progress from
there, import its <code>progress.jsonl</code>.</p>
<div class="pl-actions"><button type="button" class="pl-button" data-export>Export progress</button>
<button type="button" class="pl-button" data-import>Import progress</button>
<input type="file" accept=".jsonl" hidden><p role="status"></p></div></section>""")


def _solved_mark(record: str, otherwise: str = "") -> Markup:
    """Return a meter that stays blank until the page has read the visitor's records."""
    return html(
        t'<span class="pr-standing" data-solved-by="{record}" data-otherwise="{otherwise}">'
        t"<i></i><span>&nbsp;</span></span>"
    )


def _start(route: str, text: str, resume: str = "", about: str = "", style: str = "") -> Markup:
    """Return a link whose text becomes `resume` while its session is unfinished."""
    context = html(t'<span class="pl-spoken">: {about}</span>') if about else Markup()
    label = html(t'<span data-resume="{resume or text}">{text}</span>')
    return html(t'<a class="pl-button {style}" href="#/{route}">{label}{context}</a>')


def _select(label: str, name: str, choices: Mapping[str, str]) -> Markup:
    options = join_html(
        html(t'<option value="{value}"{" selected" * (value == DEFAULTS[name])}>{text}</option>')
        for value, text in choices.items()
    )
    return html(t'<label>{label} <select name="{name}">{options}</select></label>')


def _logs() -> Markup:
    def cells(terms: Iterable[str]) -> Markup:
        return join_html(html(t'<i data-shade="{term}">{term}</i>') for term in terms)

    rows = join_html(
        html(t"<div><b>{name}</b>{cells(terms)}</div>") for name, terms in LOGS.items()
    )
    return html(t'<div class="pr-logs">{rows}</div>')


def unknown_name(page: str) -> Markup:
    """Return the notice for a link with an unknown name, or for "" with an unknown page."""
    challenges = {name: each.text["title"] for name, each in design_challenges().items()}
    noun, titles = {
        "interview": ("interview topic", topics()),
        "problem": ("subject", SUBJECTS),
        "design": ("design challenge", challenges),
        "design-interview": ("design interview", challenges),
        "incident": ("incident", {name: name for name in incidents()}),
        "": ("page", {}),
    }[page]
    links = (ui.link(f"#/{page}/{name}", title) for name, title in titles.items())
    advice = "The link may be mistyped." + " Choose one of these instead." * bool(titles)
    return html(
        t'<h1 tabindex="-1">There is no such {noun}.</h1><p>{advice}</p>{ui.actions(*links)}'
        t"{ui.link('#/', 'Go to the overview', 'pl-primary')}"
    )
