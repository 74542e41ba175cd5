"""Correct answers to the exercises in lab 06. `answers.toml` derives known mistakes from them."""

from math import ceil

from clusterlab.protocols.load_balancing import Balancer
from clusterlab.protocols.load_balancing.policies import BoundedLoads
from clusterlab.protocols.load_balancing.ring import clockwise

# --- two choices ---------------------------------------------------------------------------------


class TwoChoicesSolution(Balancer):
    def pick(self, m):
        one, other = self.choose(self.up), self.choose(self.up)
        return one if self.in_flight[one] <= self.in_flight[other] else other


class WithoutReplacement(Balancer):
    def pick(self, m):
        one = self.choose(self.up)
        others = [server for server in self.up if server != one]
        if not others:
            return one
        other = self.choose(others)
        if self.in_flight[other] < self.in_flight[one]:
            return other
        return one


# --- bounded loads -------------------------------------------------------------------------------


class BoundedLoadsSolution(BoundedLoads):
    def pick(self, m):
        way = list(clockwise(self.up, self.virtual_nodes, m.key))
        return next((one for one in way if self.in_flight[one] < self.bound()), way[0])

    def bound(self):
        return ceil(
            self.load_factor * (sum(self.in_flight[one] for one in self.up) + 1) / len(self.up)
        )


RIGHT = {
    "06/two-choices": (TwoChoicesSolution, WithoutReplacement),
    "06/bounded-loads": (BoundedLoadsSolution,),
}
