"""Lab 05, high availability: failover to a backup, and its cost in downtime and lost writes."""
