"""Correct answers to the exercise in lab 24. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.systems.controller import Controller


class ControllerSolution(Controller):
    def reconcile(self, replicas, pods):
        should = {f"{self.app}-{i}" for i in range(replicas)}
        for pod in sorted(should - set(pods)):
            self.create(pod)
        for pod in sorted(set(pods) - should):
            self.delete(pod)


class OneAtATime(Controller):
    """Makes one change per call, which works because each change triggers another call."""

    def reconcile(self, replicas, pods):
        should = [f"{self.app}-{i}" for i in range(replicas)]
        missing = [pod for pod in should if pod not in pods]
        surplus = [pod for pod in pods if pod not in should]
        if missing:
            self.create(missing[0])
        elif surplus:
            self.delete(surplus[-1])


class CreatesAllPods(Controller):
    """Creates every desired pod, and relies on the API server to reject duplicates."""

    def reconcile(self, replicas, pods):
        for number in range(replicas):
            self.create(f"{self.app}-{number}")
        for pod in pods:
            if int(pod.rpartition("-")[2]) >= replicas:
                self.delete(pod)


RIGHT = {"24/controller": (ControllerSolution, OneAtATime, CreatesAllPods)}
