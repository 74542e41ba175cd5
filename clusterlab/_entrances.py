"""The four ways to start, which `clusterlab --help`, the game and the site all show."""

from typing import NamedTuple


class Entrance(NamedTuple):
    """Where one kind of user starts."""

    name: str
    command: str
    page: str
    """The URL on the site, relative to the site's root."""
    short_name: str = ""
    """Replaces a name that is too long for a phone."""


PLAY = Entrance("Play", "clusterlab play", "index.html")
LEARN = Entrance("Learn", "clusterlab lab", "course.html")
PREPARE = Entrance("Prepare for an interview", "clusterlab interview", "practice.html", "Interview")
TEACH = Entrance("Teach", "clusterlab lecture raft", "teach.html")
ENTRANCES = (PLAY, LEARN, PREPARE, TEACH)
