"""The programs that maintain clusterlab. `make` runs them, and `make tool` lists the rarer ones."""
