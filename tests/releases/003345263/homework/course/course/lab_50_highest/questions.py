"""For each question, a function that returns the option that a run showed."""


def latest(cluster):
    numbers = {cluster.state(node)["number"] for node in ("n1", "n2")}
    return "agree" if len(numbers) == 1 else "swap"
