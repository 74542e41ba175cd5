"""Splitting a hot key that gets more requests than one server can handle.

The key is split into several subkeys, each with its own slot. A write goes to any one subkey, and a
read of the whole value must query all the subkeys. Amazon calls this **write sharding**.
"""

from collections.abc import Hashable

from clusterlab.core.node import NodeId
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.load_balancing.policies import HashModulo
from clusterlab.protocols.load_balancing.ring import stable_hash


class SplitKeys(HashModulo):
    """Routes by hash, but spreads each hot key over several subkeys.

    Args:
        hot: The keys to split.
        parts: The number of subkeys for each hot key.
    """

    hot: tuple[Hashable, ...] = (1,)
    parts: int = 10

    def pick(self, m: Work) -> NodeId:
        """Pick the key's server or, for a hot key, the server of a random subkey."""
        if m.key not in self.hot:
            return super().pick(m)
        part = self.choose(range(self.parts))
        return self.up[stable_hash((m.key, part)) % len(self.up)]
