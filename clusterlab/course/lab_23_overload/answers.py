"""Correct answers to the exercises in lab 23. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.load_balancing import Users
from clusterlab.protocols.load_balancing.retries import RETRY_TOKENS_MAX
from clusterlab.protocols.load_balancing.server import AdmissionControl

# --- the retry budget ----------------------------------------------------------------------------


class RetryBudgetSolution(Users):
    def earn_tokens(self, tokens):
        self.retry_tokens = min(RETRY_TOKENS_MAX, self.retry_tokens + tokens)

    def may_retry(self):
        if self.retry_tokens < 1:
            return False
        self.retry_tokens -= 1
        return True


# --- admission by deadline -----------------------------------------------------------------------


class AdmissionSolution(AdmissionControl):
    def can_meet_deadline(self, m):
        requests = [*self.requests_ahead(), m]
        return not sum(map(self.expected_service_ms, requests)) > self.deadline_ms


RIGHT = {
    "23/retry-budget": (RetryBudgetSolution,),
    "23/admission": (AdmissionSolution,),
}
