"""The exit codes that all commands share. Zero means success."""

FAILED = 1
"""A property was violated, or a check failed."""
USAGE = 2
"""The arguments or the input were invalid."""
UNKNOWN = 2
"""The checker could not reach a verdict."""
CRASHED = 3
"""clusterlab ran out of memory or hit an internal error."""
INTERRUPTED = 130
"""The user pressed Ctrl-C, or the reader of the output closed it."""
