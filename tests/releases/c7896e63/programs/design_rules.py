"""Designs with a rule of my own, large values, two groups of users and a shared rate limiter."""

from clusterlab import Kill
from clusterlab.design import (
    Append, AppServers, Database, Design, Increment, RateLimiter, Requirements, Users,
)


def order(operation):
    yield Increment("taken")
    yield Append("orders", operation.value)


def stock_taken_equals_orders(data, history):
    taken, orders = data["db"].get("taken", 0), len(data["db"].get("orders", ()))
    return taken == orders or f"{taken} items were taken for {orders} orders"


shop = Design(Users(300, writes=1), AppServers(2, handler=order), Database())
for faults in ([], [(200, Kill("app"))]):
    card = shop.run(0.3, faults=faults, rules=[stock_taken_equals_orders])
    print("rule", card.ok, card.unmet)

for ms_per_kb in (0, 200):
    card = Design(Users(40, writes=0.5), AppServers(1), Database(), ms_per_kb=ms_per_kb).run(0.5)
    print("size", ms_per_kb, round(card.p50_ms))

groups = Users(20, name="quiet", to="limiter"), Users(150, name="noisy", to="limiter")
limiter = RateLimiter(40, burst=5, per="users", shared=True, local_fallback=True)
api = Design(*groups, limiter, AppServers(1), Database())
for users in ("quiet", "noisy"):
    card = api.run(0.5, requirements=Requirements(availability=0.9, users=users))
    print(users, card.ok, card.unmet, sorted(card.groups))
