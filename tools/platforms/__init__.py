"""Try clusterlab on other systems, on several machines and with other versions of its libraries."""
