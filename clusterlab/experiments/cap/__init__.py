"""CAP, PACELC and quorums: the trade-offs that stores make with and without a partition."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
