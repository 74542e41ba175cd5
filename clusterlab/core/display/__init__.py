"""Drawings, plots and tables as plain data. `clusterlab.views` renders them."""
