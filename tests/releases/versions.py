"""The releases whose stored files are kept here, each in a folder of that name."""

RELEASES = (
    "b9e1d39",
    "213a389",
    "b263d25",
    "61f692c7",
    "441d99c3",
    "c7896e63",
    "a40201ad",
    "6e78503c",
    "99084435",
    "003345263",
    "29aa5d82d",
)
"""Oldest first. Add each new release at the end."""
