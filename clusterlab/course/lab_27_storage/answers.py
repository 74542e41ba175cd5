"""Correct answers to the exercises in lab 27. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.storage import MetadataServer, Repairer, xor


class ChecksEachReport(MetadataServer):
    def up_to_date_servers(self, chunk):
        current = self.versions[chunk]
        servers = []
        for server, report in sorted(self.reports.items()):
            if chunk in report and report[chunk] >= current:
                servers.append(server)
        return servers


class SwapsLastReplica(MetadataServer):
    def place_replicas(self, holders, candidates, count):
        chosen = candidates[:count]
        used = {self.racks[server] for server in holders + chosen}
        elsewhere = [server for server in candidates if self.racks[server] not in used]
        if chosen and len(used) == 1 and elsewhere:
            chosen[-1] = elsewhere[0]
        return chosen


class ChoosesAtRandom(MetadataServer):
    def place_replicas(self, holders, candidates, count):
        chosen = []
        while len(chosen) < count:
            used = {self.racks[server] for server in holders + chosen}
            free = [server for server in candidates if server not in chosen]
            preferred = [server for server in free if self.racks[server] not in used]
            chosen.append(self.choose(preferred or free))
        return chosen


class XorsBlocks(Repairer):
    def rebuild(self, blocks):
        remaining = [block for block in blocks if block is not None]
        result = remaining[0]
        for block in remaining[1:]:
            result = xor(result, block)
        return result


class XorsBytes(Repairer):
    def rebuild(self, blocks):
        blocks.remove(None)
        result = bytearray(len(blocks[0]))
        for block in blocks:
            for index, byte in enumerate(block):
                result[index] ^= byte
        return result


RIGHT = {
    "27/up-to-date": (ChecksEachReport,),
    "27/placement": (SwapsLastReplica, ChoosesAtRandom),
    "27/rebuild": (XorsBlocks, XorsBytes),
}
