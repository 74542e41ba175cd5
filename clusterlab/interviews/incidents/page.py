"""An incident on the site's practice page."""

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.tables import Table
from clusterlab.core.trace import Trace
from clusterlab.interviews.incidents import dashboards
from clusterlab.interviews.incidents.play import CHECK_MS, PROMPTS, SOURCE, USERS, IncidentAttempt
from clusterlab.views import page_frames as ui
from clusterlab.views.page_frames import Activity, Frame, Values, Visit

HOW = (
    "You're on call. Look at the dashboards and each machine's log, and then act. "
    f"Each check takes {CHECK_MS / 1000:g} s, during which the incident continues."
)


class IncidentPage(Activity):
    """Offers the checks and the options of each stage, and then explains the incident."""

    def __init__(self, visit: Visit) -> None:
        self._attempt = IncidentAttempt(visit.name)
        self._outcome = ""
        self._shown = self._users(self._attempt.scene.client_trace())

    def act(self, action: str, values: Values) -> None:  # noqa: ARG002 - the page has no fields
        """Run a check, or choose the option with this number."""
        attempt = self._attempt
        if action in attempt.checks:
            self._outcome, self._shown = "", self._inspect(action)
        elif action.isdecimal() and int(action) < len(attempt.options):
            self._outcome, users = attempt.choose(int(action))
            self._shown = "" if users is None else self._users(users)

    def _inspect(self, check: str) -> str:
        seen = self._attempt.inspect(check)
        if isinstance(seen, list):
            return f"The log of {check}:\n{dashboards.log(seen)}"
        if isinstance(seen, Table):
            return repr(seen)
        if check == USERS:
            return f"{self._users(seen)}\n{self._attempt.complaints()}"
        return repr(dashboards.messages(seen))

    def _users(self, trace: Trace) -> str:
        return dashboards.users(trace, self._attempt.incident.within_ms)

    def frame(self) -> Frame:
        """Return the latest check or outcome with the options, or else the debrief."""
        attempt, incident = self._attempt, self._attempt.incident
        identity = f"{len(attempt.steps)} {attempt.options}"
        outcome = ui.paragraphs(self._outcome, style="pr-note")
        if attempt.stage == "over":
            head = ui.head("Incident", "The incident is over.")
            text = outcome + ui.bullets(attempt.verdict()) + self._debrief()
            return Frame("Incident", identity, head, text, ui.ending("Start over"), is_over=True)
        form = ui.actions(*(ui.button(check, check) for check in attempt.checks)) + outcome
        form += html(t"<pre>{self._shown}</pre>") if self._shown else Markup()
        form += html(t"<p><b>{PROMPTS[attempt.stage]}</b></p>")
        options = enumerate(attempt.options)
        form += ui.actions(*(ui.button(str(at), text, "pr-answer") for at, text in options))
        head = ui.head(f"Incident · {attempt.cost()}", incident.alert)
        text = ui.paragraphs(f"{incident.system} {HOW}")
        spoken = self._outcome or self._shown
        return Frame("Incident", identity, head, text, form, announcement=spoken)

    def _debrief(self) -> Markup:
        return join_html(
            html(t'<p><a href="{text}">{heading}</a></p>')
            if heading == SOURCE
            else html(t"<p><b>{heading}.</b> {text}</p>")
            for heading, text in self._attempt.debrief()
        )
