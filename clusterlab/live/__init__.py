"""The live engine, which runs each server in its own process on Ray.

A `Node` knows nothing about Ray. Its handlers change its fields and request effects, such as "send
this message". The engine puts each node into a `Host`, an event loop that performs those effects,
and each host into a `NodeProcess`, which is the Ray actor. Your own program is called the driver.

```text
        driver: LiveEngine
        |                 |
        |    Ray calls    |
        v                 v
 NodeProcess           NodeProcess      one actor and process per server
   Host <-- sockets -->  Host           the event loop, with a disk and a journal
     Node "n1"             Node "n2"    the protocol
```

Read `actor.py` first, then `host.py`. These steps follow `Cluster(Raft.group(5))` through them.

**From a node to an actor**

1. `Raft.group` returns five ordinary objects. `Cluster`, in the top-level package, chooses an
   engine. Where Ray can run, it returns this package's `LiveCluster` (`cluster.py`), whose
   `LiveEngine` (`engine.py`) starts Ray if necessary (`startup.py`, `session.py`). Elsewhere, it
   returns the simulator.
2. `Supervisor.start_servers` (`supervisor.py`) calls `Processes.make` (`processes.py`) for each
   node. That method creates a Ray actor, which is one operating system process, or reuses an idle
   one.
3. In the actor, `NodeProcess.set_up` opens a socket and creates the `Host`. The host has two files:
   a disk (SQLite) for the node's durable fields, and a journal of the node's steps for the trace.
4. When all five actors are ready, `NodeProcess.begin` gives each its pickled node and the addresses
   of the others. The host starts its thread, and `Host.start_nodes` runs `Node.on_start`. The
   objects in the driver never run.

**From a timer to a heartbeat in another process**

1. After an election, the leader has a heartbeat timer in its `EventQueue` (`event_queue.py`). When
   the timer is due, `Host._turn` pops it, and `Host._run_step` passes it to `handle_event`.
2. That calls `Raft.on_heartbeat_due`, whose calls of `Node.send` only add to a list of effects.
3. `Outbox.collect` (`outbox.py`) applies the emulated network. It drops a message if the link is
   blocked or loses it, and otherwise stamps it with the time at which it is due.
4. `Host.perform_effects` writes the journal, commits any changed durable fields to the disk, and
   only then calls `Transport.send` (`transport.py`). The message goes straight to the follower's
   socket, not through the driver or Ray, because a Ray call costs about 1 ms of CPU time.
5. In the follower's process, `Host._receive` queues the message until it is due. `Host._arrive`
   then checks that the link is still open, and runs a step that calls `Raft.on_append_entries`.
6. Meanwhile, the driver's `Collector` (`collect.py`) merges all journals into the trace.

**What `kill` does**

1. `FaultInjector.apply` (`fault_injector.py`) calls `Supervisor.kill`. `Processes.kill` ends the
   actor with `ray.kill`, and sends SIGKILL if the process is still running 50 ms later. A paused
   process can't react to Ray, so it gets the signal at once.
2. No handler runs. The node's volatile fields, its timers and the messages in its queue are lost.
   Its disk and journal remain, and messages that it has written to a socket still arrive.
3. `Supervisor._on_crash` tells the other hosts to discard messages to that process, and adds the
   rest of its journal and the kill to the trace. The other *nodes* aren't notified. They only
   notice that messages stop coming. `Supervisor.detect_exits` handles a `kill -9` in the same way.
4. Ray doesn't restart the actor. If you call `restart`, `Supervisor.restart` starts the original
   node in another actor, with the durable fields from the old disk.

With `effects=n`, the process instead kills itself in its next step, after that many effects.

A view can hold the cluster's clock, and move it one step at a time (`pace.py`).

Clients are nodes too, but they all share one more actor, so that 64 clients don't need 64
processes. Killing a client therefore leaves that process running (`host_faults.py`).
"""

from clusterlab.live.cluster import LiveCluster
from clusterlab.live.session import connect, disconnect

__all__ = ["LiveCluster", "connect", "disconnect"]
