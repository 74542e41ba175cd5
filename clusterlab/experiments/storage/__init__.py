"""Storage (lab 27): crashes in a file system, and the risk of data loss."""

from clusterlab.experiments.storage.durability import data_loss
from clusterlab.experiments.storage.files import crash_one_at_a_time, read_file

__all__ = ["crash_one_at_a_time", "data_loss", "read_file"]
