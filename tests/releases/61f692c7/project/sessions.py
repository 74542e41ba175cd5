from typing import NamedTuple


class Session(NamedTuple):
    serial: int
    result: object
