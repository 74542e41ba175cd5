"""Correct answers to the exercises in lab 03. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import NodeId, durable, volatile
from clusterlab.protocols.delivery import IdempotentBank, Paid, Shop

# --- the shop ------------------------------------------------------------------------------------


class RetrySolution(Shop):
    def pay(self, amount):
        self.last += 1
        self.waiting[self.last] = amount
        self.send_payment(self.last)

    def on_payment_overdue(self, t):
        self.send_payment(t.number)

    def on_paid(self, src, m):
        if m.number in self.waiting:
            self.settle(m.number, "ok")


# --- the bank -------------------------------------------------------------------------------------


class DedupSolution(IdempotentBank):
    def on_pay(self, src, m):
        oldest = max(m.oldest, self.oldest.get(src, 1))
        if m.number < oldest:
            return
        if (src, m.number) not in self.made:
            self.execute_payment(src, m)
            self.made.add((src, m.number))
        self.send(src, Paid(m.number))
        self.oldest[src] = oldest
        self.made = {(shop, n) for shop, n in self.made if shop != src or n >= oldest}


class WithHelperMethods(IdempotentBank):
    """Uses helper methods, and acknowledges late duplicates."""

    def on_pay(self, src, m):
        self.oldest[src] = max(m.oldest, self.oldest.get(src, 1))
        self.forget(src, self.oldest[src])
        if self.is_new(src, m.number):
            self.execute_payment(src, m)
            self.made.add((src, m.number))
        self.send(src, Paid(m.number))

    def forget(self, src, oldest):
        self.made = {(shop, n) for shop, n in self.made if shop != src or n >= oldest}

    def is_new(self, src, number):
        return number >= self.oldest[src] and (src, number) not in self.made


class AcknowledgesLateDuplicates(IdempotentBank):
    """Acknowledges late duplicates, which is harmless because the shop ignores the reply."""

    def on_pay(self, src, m):
        self.oldest[src] = max(m.oldest, self.oldest.get(src, 0))
        known = m.number < self.oldest[src] or (src, m.number) in self.made
        if not known:
            self.execute_payment(src, m)
            self.made.add((src, m.number))
        self.send(src, Paid(m.number))
        for one in sorted(self.made):
            if one[0] == src and one[1] < self.oldest[src]:
                self.made.remove(one)


class WithOwnFields(IdempotentBank):
    """Stores one tuple per shop: the lowest unsettled number, then the processed numbers."""

    numbers: dict[NodeId, tuple[int, ...]] = durable({})

    def on_pay(self, src, m):
        begin, *made = self.numbers.get(src, (1,))
        begin = max(begin, m.oldest)
        if m.number >= begin:
            if m.number not in made:
                made.append(m.number)
                self.execute_payment(src, m)
            self.send(src, Paid(m.number))
        self.numbers[src] = (begin, *sorted(n for n in made if n >= begin))


RIGHT = {
    "03/retry": (RetrySolution,),
    "03/remember": (DedupSolution, WithHelperMethods, AcknowledgesLateDuplicates, WithOwnFields),
}
