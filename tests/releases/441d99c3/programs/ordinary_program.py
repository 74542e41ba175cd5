"""An asyncio server that knows nothing about clusterlab, in a cluster and under the fuzzer."""

import asyncio
import json

from clusterlab import Cluster, Faults, Put, fuzz_model
from clusterlab.programs import Program


class Notebook:
    def __init__(self, flushes):
        self.flushes = flushes
        self.file = open("pages", "a+")
        self.file.seek(0)
        self.pages = dict(map(json.loads, self.file))

    async def serve(self, reader, writer):
        async for line in reader:
            key, *value = json.loads(line)
            if value:
                self.pages[key] = value[0]
                print(json.dumps([key, *value]), file=self.file, flush=self.flushes)
            writer.write(json.dumps(None if value else self.pages.get(key)).encode() + b"\n")
        writer.close()


class Buffered(Program):
    flushes = False

    async def run(self):
        self.notebook = Notebook(self.flushes)
        await asyncio.start_server(self.notebook.serve, self.id, 7000)

    async def request(self, server, operation):
        words = [operation.key, operation.value] if isinstance(operation, Put) else [operation.key]
        reader, writer = await asyncio.open_connection(server, 7000)
        try:
            writer.write(json.dumps(words).encode() + b"\n")
            return json.loads(await reader.readuntil())
        finally:
            writer.close()


class Flushed(Buffered):
    flushes = True


for adapter in (Buffered, Flushed):
    with Cluster(adapter.group(1)) as cluster:
        cluster.run(20)
        cluster.put("x", 1)
        before = cluster.get("x")
        cluster.kill("n1")
        cluster.restart("n1")
        cluster.run(20)
        print(adapter.__name__, before, cluster.get("x"))
    model = adapter.model(1, clients=2, faults=Faults(fault_phase_ms=1000))
    report = fuzz_model(model, range(4), until_violation=True)
    print(report.ok, report.violation and report.violation.property)
