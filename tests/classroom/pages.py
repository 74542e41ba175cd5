"""Imitations of a room's pages, which record the messages that they get."""

import json
from typing import Any

from clusterlab.classroom.sharing.controls import admit_screen, handle_request
from clusterlab.classroom.sharing.room import Room
from clusterlab.classroom.sharing.screens import Screen


class Tab:
    """A guest's page."""

    def __init__(self, room: Room, browser: str) -> None:
        self.room = room
        self.received: list[dict[str, Any]] = []
        self.guest = room.enter(browser, self.receive)

    def receive(self, text: str) -> None:
        self.received.append(json.loads(text))

    def send(self, do: str, **content: Any) -> None:
        self.room.handle_message(self.guest, {"do": do, **content})

    def all(self, kind: str) -> list[dict[str, Any]]:
        return [message for message in self.received if message["type"] == kind]

    def last(self, kind: str) -> dict[str, Any]:
        return self.all(kind)[-1]

    def watch(self) -> dict[str, Any]:
        """Open a new cluster view, and return its history."""
        self.send("ready", view=str(len(self.received)))
        return self.last("past")


class ScreenTab(Tab):
    """The projector's page, or the teacher's private one."""

    def __init__(self, room: Room, *, is_private: bool = False, may_control: bool = True) -> None:
        self.room, self.received = room, []
        admit_screen(room, self.receive, Screen(may_control, is_private))

    def send(self, do: str, **content: Any) -> None:
        handle_request(self.room, self.receive, {"do": do, **content})

    @property
    def state(self) -> dict[str, Any]:
        return {key: value for message in self.all("screen") for key, value in message.items()}
