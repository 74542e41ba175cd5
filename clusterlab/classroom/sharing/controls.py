"""Admits the pages of the projector and of the teacher, and carries out their commands."""

from collections.abc import Mapping
from typing import Any

from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.scene import Page, encode
from clusterlab.classroom.sharing.screens import Screen, qr_svg
from clusterlab.core.errors import ClusterlabError

PUBLIC_SCREENS_MAX = 10
"""The number of projector pages that can be opened with the guests' link."""
STEP_COMMANDS = ("next", "back", "jump", "choose", "discuss", "again")


def admit_screen(room: Room, page: Page, screen: Screen) -> bool:
    """Register a page, unless there are too many."""
    stage = stage_of(room)
    screens = stage.screens
    with stage.changing(()):
        public = sum(not other.may_control for other in screens.open.values())
        if public >= PUBLIC_SCREENS_MAX and not screen.may_control:
            return False
        screens.open[page] = screen
        if not screens.join:
            qr = qr_svg(screens.qr_link)
            screens.join = {"link": room.link, "qr": qr, "local": room.is_local_only}
    return True


def handle_request(room: Room, page: Page, content: Mapping[str, Any]) -> None:
    """Handle a page's request. Without the teacher's link, a page can only watch."""
    stage = stage_of(room)
    scene, screen = stage.scene, stage.screens.open.get(page)
    is_teacher = screen is not None and screen.may_control
    if (scene and scene.serve(page, content, is_teacher=is_teacher)) or not is_teacher:
        return
    action, was_blank = content.get("do"), stage.screens.is_blank
    if action == "blank" or (was_blank and action in STEP_COMMANDS):
        with stage.changing(()):
            stage.screens.is_blank = not was_blank
        if action in ("blank", "next", "back"):  # nobody could see where these would lead
            return
    try:
        match action:
            case _ if action in STEP_COMMANDS and stage.screens.on_step:
                stage.screens.on_step(content)
            case "discuss":
                room.discuss()
            case "close_vote":
                room.close_vote()
            case "save":
                page(encode({"type": "votes", "csv": stage.votes_csv()}))
            case "position" if scene:
                scene.move_to(content.get("position"), page)
            case _ if scene:
                scene.act(content, lambda reply: page(encode(reply)))
    except ClusterlabError as error:
        page(encode({"type": "error", "text": str(error)}))
