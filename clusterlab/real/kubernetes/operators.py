"""A replicated operator that uses leader election, so that only one replica should be active.

The election follows client-go's `tools/leaderelection`, whose documentation warns that it "does not
guarantee that only one client is acting as a leader (a.k.a. fencing)". Each replica relies only on
its own clock, and takes over once it has seen no change to the Lease for `lease_s` seconds.

A pod runs this module with `lean_python("operators")`. The operator's job is to increment a counter
in a ConfigMap: it reads the counter, works for a moment, and writes the new value.

| variable | meaning |
|---|---|
| `ACCESS` | the path of a file with the API server's port and credentials |
| `LEASE_S` | the lease duration (15 in client-go) |
| `WORK_S` | the duration of one unit of work |
| `FENCED` | if `yes`, a write is rejected when the counter has changed since it was read |

The leader tries to renew its lease at intervals of 2/15 of the lease duration. It gives up if no
renewal succeeds for 2/3 of the lease duration.
"""

import json
import os
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from clusterlab.real.kubernetes.api import Api, ApiError, Object
from clusterlab.real.ports import NO_ANSWER

LEASE, WORK = "operator", "work"


class Election:
    """One candidate in the leader election.

    Args:
        api: The client for the API server.
        identity: This replica's name.
        lease_s: How long a lease remains valid without being renewed.
    """

    def __init__(self, api: Api, identity: str, lease_s: float) -> None:
        self.api, self.identity, self.lease_s = api, identity, lease_s
        self.leading = False
        self._seen: Object | None = None
        self._seen_at = 0.0

    def run(self) -> None:
        """Acquire the lease and keep renewing it.

        Return when the lease can't be renewed in time.
        """
        retry_s, deadline_s = 2 * self.lease_s / 15, 2 * self.lease_s / 3
        while not self.try_once():
            time.sleep(retry_s)
        self.leading = True
        renewed = time.monotonic()
        while time.monotonic() - renewed < deadline_s:
            time.sleep(retry_s)
            if self.try_once():
                renewed = time.monotonic()
        self.leading = False

    def try_once(self) -> bool:
        """Acquire or renew the lease, unless another candidate holds a valid lease."""
        moment = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        claim = {
            "holderIdentity": self.identity,
            "leaseDurationSeconds": max(1, int(self.lease_s)),
            "renewTime": moment,
        }
        try:
            current = self.api.find("leases", LEASE)
            if current is None:
                about = {"kind": "Lease", "metadata": {"name": LEASE}}
                self.api.create({**about, "spec": {**claim, "leaseTransitions": 0}})
                return True
            spec = current["spec"]
            if spec != self._seen:
                self._seen, self._seen_at = spec, time.monotonic()
            holds = spec.get("holderIdentity") == self.identity
            if not holds and time.monotonic() < self._seen_at + self.lease_s:
                return False
            changes = spec.get("leaseTransitions", 0) + (not holds)
            current["spec"] = {**spec, **claim, "leaseTransitions": changes}
            self.api.replace({**current, "kind": "Lease"})  # fails if another candidate wrote first
        except (ApiError, *NO_ANSWER):
            return False
        return True


def work_once(api: Api, identity: str, work_s: float, *, fenced: bool) -> None:
    """Read the counter, do some work and write the new value, with or without fencing."""
    current = api.get("configmaps", WORK)
    count = int(current["data"]["count"]) + 1
    time.sleep(work_s)
    data = {"count": str(count), "by": identity}
    if fenced:  # include the version that was read, which the API server checks
        api.replace({**current, "kind": "ConfigMap", "data": data})
    else:
        api.patch("configmaps", WORK, {"data": data})


def main() -> None:
    """Run the election, and do the work while this replica is the leader."""
    access = json.loads(Path(os.environ["ACCESS"]).read_text())
    api = Api(access["port"], access["token"], access["certificate"], 2.0)
    identity = os.environ["POD_NAME"]
    election = Election(api, identity, float(os.environ["LEASE_S"]))

    def lead() -> None:
        election.run()
        os._exit(1)  # like a real operator, exit and get restarted as a candidate

    threading.Thread(target=lead, daemon=True).start()
    while True:
        if election.leading:
            try:
                fenced = os.environ["FENCED"] == "yes"
                work_once(api, identity, float(os.environ["WORK_S"]), fenced=fenced)
            except (ApiError, *NO_ANSWER) as error:
                print(error, flush=True)  # noqa: T201 - goes to the pod's log
        else:
            time.sleep(0.05)
