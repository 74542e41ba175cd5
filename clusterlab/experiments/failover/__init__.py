"""Failover: downtime, data loss, and cases in which failing over makes things worse."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
