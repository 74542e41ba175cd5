"""Turns a program into a diagram, and a click in that diagram into a change of the program.

The text is the only state, and nothing here runs it.
"""

import ast
import json
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.design import AppServers, Design, Log, Part, Users, Workers, forgotten_yields
from clusterlab.design.picture import still_picture, title_of
from clusterlab.design.regions import DEFAULT_ZONES
from clusterlab.design.source import PARTS, NeedsRunError, Source, parse
from clusterlab.interviews.challenges.challenge import DesignChallenge, find_challenge
from clusterlab.interviews.challenges.rules import with_conditions
from clusterlab.interviews.design_round.part_controls import controls_of, zones_control
from clusterlab.interviews.design_round.parts_reference import summary_of

OWN_ZONES = (*DEFAULT_ZONES, "eu/a", "eu/b")


def draw(request: Mapping[str, Any]) -> dict[str, Any]:
    """Return the drawing of a request's `code`, after its `edit` if it has one.

    An edit that would make the design invalid gets an `error`. Code that can't be drawn gets
    `problems` without a `picture`.
    """
    code, edit = request["code"], request.get("edit")
    try:
        source = Source(_edited(Source(code), edit) if edit else code)
        drawing = _drawing(source, request.get("challenge"))
        if edit == {"add": "Workers"} and Log not in map(type, _parts(Source(code))):
            drawing["notice"] = "Workers take their jobs from a log, so a Log was added too."
    except (ClusterlabError, RecursionError, ValueError) as error:
        if edit:
            reason = re.sub(r"^Line \d+: ", "", str(error))
            return {"error": f"That change wouldn't work: {reason}"}
        problems = [str(error)]
        if isinstance(error, NeedsRunError):
            problems[:0] = forgotten_yields.in_program(parse(code))
        return {"code": code, "problems": problems}
    return drawing


def _drawing(source: Source, name: str | None) -> dict[str, Any]:
    own = design = source.value(source.call)
    if not isinstance(own, Design):
        raise ScenarioError(f"Line {source.call.lineno}: list the parts inside Design(...).")
    challenge, requirements = challenge_of(source, name), None
    if challenge:
        design = with_conditions(own, challenge.conditions, has_handler=challenge.is_audited)
        requirements = challenge.requirements
    elif "requirements" in source.variables:
        with suppress(NeedsRunError):
            requirements = source.value(source.variables["requirements"])
    zones = challenge.conditions.zones if challenge else (*own.zones, *OWN_ZONES)
    users = [part.name for part in design.parts if isinstance(part, Users)]
    parts = [
        {
            "name": part.name,
            "title": title_of(type(part)),
            "help": summary_of(type(part)),
            "boxes": users if challenge and isinstance(part, Users) else [part.name],
            "line": call.lineno,
            "is_removable": not isinstance(part, Users) or (not challenge and len(users) > 1),
            "controls": controls_of(source, call, zones, challenge),
        }
        for part, call in zip(own.parts, source.calls, strict=True)
    ]
    return {
        "code": source.code,
        "problems": [*forgotten_yields.in_program(source.tree)],
        "picture": still_picture(design),
        "budget": getattr(requirements, "machines", None),
        "parts": parts,
        "zones": zones_control(own.zones, zones),
        "palette": [
            {"kind": kind.__name__, "title": title_of(kind), "help": summary_of(kind)}
            for kind in PARTS
            if kind not in map(type, own.parts)
        ],
    }


def challenge_of(source: Source, name: str | None) -> DesignChallenge | None:
    """Return the challenge with this name, or else the one that the program names."""
    match source.variables.get("challenge"):
        case ast.Call(args=[ast.Constant(str(named))]):
            name = name or named
    return find_challenge(name) if name else None


def _edited(source: Source, edit: Mapping[str, Any]) -> str:
    names = [part.name for part in _parts(source)]
    match edit:
        case {"add": str(kind)}:
            return _add(source, next(each for each in PARTS if each.__name__ == kind)).code
        case {"remove": name} if name in names:
            targets = source.value(source.call).targets(_parts(source)[names.index(name)])
            source = _redirect(source, name, [part.name for part in targets])
            return source.without_part(names.index(name))
        case {"part": None, "value": [*zones]}:
            is_default = tuple(zones) == DEFAULT_ZONES
            return source.with_argument(source.call, "zones", _text(zones), is_default=is_default)
        case {"part": name, "set": str(setting), "value": value} if name in names:
            return _set(source, names.index(name), setting, value)
    raise ScenarioError("the design no longer has this part.")


def _parts(source: Source) -> list[Part]:
    return [*map(source.value, source.calls)]


def _text(value: object) -> str:
    return json.dumps(value, ensure_ascii=False) if isinstance(value, str | list) else repr(value)


def _set(source: Source, index: int, setting: str, value: object) -> str:
    call = source.calls[index]
    is_default = value == getattr(type(source.value(call)), setting)
    if setting == "zones":
        is_default = value == [*source.value(source.call).zones]
    return source.with_argument(call, setting, _text(value), is_default=is_default)


def _add(source: Source, kind: type[Part]) -> Source:
    """Put a part in its usual place, and connect it even if its callers have their own `to=`."""
    if kind is Workers and Log not in map(type, _parts(source)):
        source = _add(source, Log)
    parts, earlier = _parts(source), PARTS[: PARTS.index(kind)]
    after = max((at for at, part in enumerate(parts) if type(part) in earlier), default=0)
    apps = [at for at, part in enumerate(parts) if isinstance(part, AppServers)]
    if kind.is_backend and apps and (targets := _named_targets(parts[apps[-1]])):
        source = Source(_set(source, apps[-1], "to", [*targets, kind.name]))
    elif not kind.is_backend and kind is not Workers and parts[after + 1 :]:
        source = _redirect(source, parts[after + 1].name, [kind.name])
    return Source(source.with_part(kind, after))


def _named_targets(part: Part) -> list[str]:
    given = part.to if isinstance(part.to, list | tuple) else filter(None, [part.to])
    return [str(getattr(target, "name", target)) for target in given]


def _redirect(source: Source, old: str, new: Sequence[str]) -> Source:
    for at, part in enumerate(_parts(source)):
        if old in (targets := _named_targets(part)):
            names = [name for target in targets for name in (new if target == old else [target])]
            is_single = isinstance(part.to, str) and len(names) == 1
            source = Source(_set(source, at, "to", names[0] if is_single else names or None))
    return source
