"""`make bench`: measure clusterlab and comparable tools in the same run.

An absolute number says more about the machine and its load than about the program. So clusterlab
and the other tool run alternately, several times, and each ratio compares adjacent runs. Importing
this package starts nothing. If a tool is missing, its benchmark is skipped and the report says so.
"""
