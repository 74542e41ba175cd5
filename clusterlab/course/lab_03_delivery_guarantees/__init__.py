"""Lab 03, delivery guarantees: at-most-once, at-least-once and exactly-once payments."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(__name__)
