"""Lab 32, Ray: the retries, restarts and lineage of Ray's own tasks, actors and objects."""
