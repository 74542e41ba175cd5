"""A lone server that keeps its data in SQLite and works in a thread pool, under the fuzzer."""

import asyncio
import json
import sqlite3
from contextlib import closing

from clusterlab import Cluster, Faults, Put, fuzz_model
from clusterlab.programs import Program


def execute(path, key, *value):
    with closing(sqlite3.connect(path)) as database, database:
        database.execute("create table if not exists pages (key primary key, value)")
        if value:
            database.execute("replace into pages values (?, ?)", (key, json.dumps(*value)))
            return None
        row = database.execute("select value from pages where key = ?", (key,)).fetchone()
        return row and json.loads(row[0])


class OnDisk(Program):
    database = "pages.db"

    async def run(self):
        await asyncio.start_server(self.serve_pages, self.id, 7000)

    async def serve_pages(self, reader, writer):
        async for line in reader:
            result = await asyncio.to_thread(execute, self.database, *json.loads(line))
            writer.write(json.dumps(result).encode() + b"\n")
        writer.close()

    async def request(self, server, operation):
        words = [operation.key, operation.value] if isinstance(operation, Put) else [operation.key]
        reader, writer = await asyncio.open_connection(server, 7000)
        try:
            writer.write(json.dumps(words).encode() + b"\n")
            return json.loads(await reader.readuntil())
        finally:
            writer.close()


class InMemory(OnDisk):
    database = ":memory:"


for adapter in (OnDisk, InMemory):
    with Cluster(adapter.group(1)) as cluster:
        cluster.run(20)
        cluster.put("x", 1)
        cluster.kill("n1")
        cluster.restart("n1")
        cluster.run(20)
        print(adapter.__name__, cluster.get("x"))
model = InMemory.model(1, clients=2, faults=Faults(fault_phase_ms=1000))
report = fuzz_model(model, range(4), until_violation=True, check_determinism=False)
print(report.ok, report.violation and report.violation.property)
