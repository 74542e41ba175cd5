"""Keep a name in a user's subclass apart from a member that the package gained later.

Suppose that an old subclass has a helper called `reject`, and that a later release gives the base
class a `reject` of its own. Python would treat the helper as an override. `separate_own_names`
looks at every such definition when the subclass is created. If it is evidently unrelated (see
`reason_to_separate`), the name gets two meanings in that class: the package's code reaches the
inherited member, and all other code reaches the user's. That always comes with a warning, because a
mistaken override looks the same. A definition that could be an override is one.

This applies only to the names in `late_names.py`, to new names from `@aliases`, and to private
names. A class without such a clash is left exactly as it was written.
"""

import copy
import dataclasses
import inspect
import re
import sys
import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import MISSING, Field
from functools import cached_property, wraps
from itertools import dropwhile
from types import CodeType, FrameType, FunctionType, MethodType
from typing import Any, ClassVar, NamedTuple
from weakref import WeakSet

from clusterlab.core.naming.late_names import LATE_NAMES

_RESULT_TYPES = {
    "replica_state": ("clusterlab.core.replica", "ReplicaState"),
    "drawing": ("clusterlab.core.display.draw", "draw"),
}
"""Methods of `Node` whose overrides need something from this module, which has this name."""

_KIND_NAMES = {
    "method": "method",
    "property": "property",
    "constant": "class attribute",
    "setting": "setting",
    "durable": "durable field",
    "volatile": "volatile field",
    "component": "component",
}

_FORWARDERS = ("__getattr__", "__setattr__", "with_new_keywords")
"""Functions of the package that may pass a name on for their caller."""

_examined: WeakSet[type] = WeakSet()


def is_built_in(definition: Any) -> bool:
    """Whether a class or function is part of the package."""
    return str(getattr(definition, "__module__", "")).startswith("clusterlab.")


def _users_classes(cls: type) -> list[type]:
    """A class and its bases, without ours and the classes that ours extend."""
    inherited = {base for ours in cls.__mro__ if is_built_in(ours) for base in ours.__mro__}
    return [base for base in cls.__mro__[:-1] if base not in inherited]


def annotations_of(cls: type) -> dict[str, Any]:
    """A copy of the annotations in a class's own body, even if their types are undefined."""
    as_written: dict[str, Any] = {"format": 3} if sys.version_info >= (3, 14) else {}  # FORWARDREF
    return inspect.get_annotations(cls, **as_written)


def own_names(cls: type) -> dict[str, tuple[str, ...]]:
    """The names that have two meanings in a class, each with the old names of our member."""
    names: dict[str, tuple[str, ...]] = getattr(cls, "_own_names", {})
    return names


def override_name(cls: type, name: str) -> str:
    """The name under which a class overrides our method: the old one, if it took the new one."""
    users = _users_classes(cls)
    return next((old for old in own_names(cls).get(name, ()) if _owner(users, old)), name)


def inherited_key(name: str) -> str:
    """The name under which an inherited field is stored if the subclass has taken its name."""
    return f"built_in_{name.lstrip('_')}"


def separate_own_names(cls: type[Any]) -> None:
    """Find the clashing names in a new subclass, and move the inherited values out of their way.

    Call this from `__init_subclass__`, before anything else has changed the class. A class that
    the package derives from a user's class can list such names in `_known_as_own`.
    """
    if is_built_in(cls) or cls in _examined:
        return
    _examined.add(cls)
    subclass, known = _Subclass(cls), vars(cls).get("_known_as_own")
    names = {name for base in cls.__bases__ for name in own_names(base)}.union(known or ())
    for name in sorted({*subclass.late_names()} - names) if known is None else ():
        if reason := subclass.reason_to_separate(name):
            warn_of_two_meanings(cls, name, reason)
            names.add(name)
    if names:
        for name in sorted(names):
            _move_inherited_value(subclass, name)
        cls._own_names = {name: subclass.old_names(name) for name in sorted(names)}


def warn_of_two_meanings(cls: type, name: str, reason: str) -> None:
    """Warn that a user's definition doesn't override the inherited member, and say what to do."""
    definer = _owner(_users_classes(cls), name) or cls
    owner = _owner([base for base in cls.__mro__ if is_built_in(base)], name) or cls
    yours = "your message class and its handler" if name.startswith("on_") else f"your `{name}`"
    warnings.warn(
        f"{definer.__name__}.{name} doesn't override {owner.__name__}.{name}, because {reason}. "
        f"Your code uses yours, but clusterlab keeps using its own. Rename {yours}, or, if you "
        f"meant to override it, declare it as {owner.__name__} does.",
        stacklevel=_levels_to_user(),
    )


def install_own_names(cls: type[Any]) -> None:
    """Give each clashing name its two meanings. A dataclass needs this after it is complete."""
    for name, old_names in vars(cls).get("_own_names", {}).items():
        if not isinstance(definition := vars(cls).get(name, MISSING), SharedName):
            setattr(cls, name, SharedName(name, old_names, definition))


def redirect_assignments(cls: Any) -> None:
    """Make the package's assignments and constructor arguments reach a node's inherited fields."""
    moved = {name for name in own_names(cls) if inherited_key(name) in cls.__dataclass_fields__}
    if not moved:
        return
    assign, initialize = cls.__setattr__, cls.__init__

    def __setattr__(self: Any, name: str, value: Any) -> None:  # noqa: N807 - it becomes a method
        assign(
            self, inherited_key(name) if name in moved and used_by_package(name) else name, value
        )

    @wraps(initialize)
    def with_new_keywords(self: Any, *args: Any, **settings: Any) -> None:
        for name in moved & settings.keys():
            if used_by_package(name):
                settings.setdefault(inherited_key(name), settings.pop(name))
        initialize(self, *args, **settings)

    cls.__setattr__, cls.__init__ = __setattr__, with_new_keywords


class KeepsOwnNames:
    """A base for the classes, other than nodes, that users are expected to subclass."""

    __slots__ = ()

    def __init_subclass__(cls, **options: Any) -> None:
        separate_own_names(cls)
        super().__init_subclass__(**options)
        install_own_names(cls)


# --- deciding -------------------------------------------------------------------------------------


class _Member(NamedTuple):
    kind: str
    """A key of `_KIND_NAMES`."""
    value: Any
    """The function, or the initial value, which may be MISSING."""


class _Subclass:
    """A user's class that is being created, and what its code reveals."""

    def __init__(self, cls: type) -> None:
        self.cls = cls
        self.users = _users_classes(cls)
        self.built_ins = [base for base in cls.__mro__ if is_built_in(base)]
        self.new_names = {
            old: new
            for base in self.built_ins
            for old, new in vars(base).get("_aliases", {}).items()
        }

    def late_names(self) -> Iterator[str]:
        """The late names that the class, or a mixin that meets them here first, also defines."""
        late = set(self.new_names.values())
        for base in self.built_ins:
            late.update(LATE_NAMES.get(f"{base.__module__}.{base.__name__}", "").split())
        for name in {name for base in self.users for name in _declared(base)}:
            is_private = name.startswith("_") and not name.endswith("_")
            if (name in late or is_private) and (owner := _owner(self.built_ins, name)):
                definer = _owner(self.users, name)
                assert definer is not None
                is_new_here = definer is self.cls or owner not in definer.__mro__
                if is_new_here and (not is_private or _member(definer, name).kind != "constant"):
                    yield name

    def old_names(self, name: str) -> tuple[str, ...]:
        return tuple(old for old, new in self.new_names.items() if new == name)

    def reason_to_separate(self, name: str) -> str:
        """Say why the user's definition of a late name isn't an override. Return "" if it is."""
        definer, owner = _owner(self.users, name), _owner(self.built_ins, name)
        assert definer is not None
        assert owner is not None
        theirs, ours = _member(definer, name), _member(owner, self.new_names.get(name, name))
        if is_built_in(theirs.value) and theirs.kind == "method":
            return ""
        if self._calls_inherited(name, theirs):
            return ""
        if name.startswith("on_"):
            is_own = self._has_own_message(name, ours)
            return "it handles a message class of your own with the same name" if is_own else ""
        is_used = name in self._mentions(without=theirs.value)
        function = _function(theirs.value)
        nearby = self._functions if is_used else [function] if function else []
        for old in self.old_names(name):
            is_declared = old in _declared(definer) and _member(definer, old) != theirs
            if is_declared or any(_uses_member(function, old) for function in nearby):
                return f"your class also uses `{old}`, which is the old name of that member"
        if self._lacks_result(name, theirs):
            return f"your program doesn't import `{_RESULT_TYPES[name][1]}`, which its result needs"
        return _mismatch(theirs, ours, is_used=is_used)

    @cached_property
    def _functions(self) -> list[FunctionType]:
        members = (member for base in self.users for member in vars(base).values())
        return [f for member in members if (f := _function(member)) and not is_built_in(f)]

    @cached_property
    def _visible(self) -> dict[str, Any]:
        """The global and enclosing variables that the user's methods can see."""
        visible: dict[str, Any] = {}
        for function in self._functions:
            visible |= function.__globals__
            for name, cell in zip(
                function.__code__.co_freevars, function.__closure__ or (), strict=True
            ):
                with suppress(ValueError):  # the variable has no value yet
                    visible[name] = cell.cell_contents
        return visible

    def _mentions(self, without: Any = None) -> set[str]:
        """The names that the user's methods use or have."""
        skipped = _function(without)
        others = [function for function in self._functions if function is not skipped]
        return {name for f in others for name in (f.__name__, *_names_in(f.__code__))}

    def _calls_inherited(self, name: str, member: _Member) -> bool:
        function = _function(member.value)
        names = _names_in(function.__code__) if function else set()
        bases = {"super", *(base.__name__ for base in self.built_ins)}
        return name in names and not bases.isdisjoint(names)

    def _has_own_message(self, handler: str, ours: _Member) -> bool:
        """Whether a handler is meant for a message class of the user's that has the same name."""
        for name, value in self._visible.items():
            if name.lower() == handler[3:].replace("_", "") and hasattr(value, "_field_names"):
                built_in = getattr(_function(ours.value), "__globals__", {}).get(name)
                return not is_built_in(value) and (
                    value._field_names != getattr(built_in, "_field_names", None)
                    or not self._mentions().isdisjoint((name, *self.old_names(handler)))
                )
        return False

    def _lacks_result(self, name: str, member: _Member) -> bool:
        """Whether a method can't be an override, because its program lacks the result's type."""
        function = _function(member.value)
        if name not in _RESULT_TYPES or function is None:
            return False
        module, needed = _RESULT_TYPES[name]
        names = _names_in(function.__code__)
        if not names or name in names or needed in self._mentions():
            return False  # it returns nothing, delegates to another node, or builds the result
        homes = {_module_name(value) for value in self._visible.values()}
        if module in homes:
            return False
        imported = (sys.modules.get(home) for home in homes if not home.startswith("clusterlab"))
        values = (vars(one).get(needed) for one in imported if one is not None)
        return module not in map(_module_name, values)


def _mismatch(theirs: _Member, ours: _Member, *, is_used: bool) -> str:
    """Say why a definition makes no sense as an override. Return "" if it does.

    Args:
        theirs: The user's definition.
        ours: The inherited definition.
        is_used: Whether the user's other methods use the name.
    """
    kinds = {theirs.kind, ours.kind}
    other_kind = f"it is a {_KIND_NAMES[theirs.kind]} rather than a {_KIND_NAMES[ours.kind]}"
    other_type = "it holds another type of value"
    if kinds == {"method"}:
        expected = _parameters(ours.value)
        if _accepts_arguments(_parameters(theirs.value), expected):
            return ""
        return f"it can't be called with the arguments ({', '.join(one.name for one in expected)})"
    if "method" in kinds:
        fits = ours.kind != "setting" and _acts_as_method(theirs) and _acts_as_method(ours)
        return "" if fits else other_kind
    if kinds <= {"durable", "volatile"}:
        if is_used and theirs.kind == ours.kind and theirs.value == ours.value:
            return "it only repeats the inherited declaration, which you could remove"
        return other_type if is_used and _category(theirs.value) != _category(ours.value) else ""
    if kinds & {"durable", "volatile", "component"}:
        return other_kind if len(kinds) > 1 else ""
    if ours.kind == "setting" and theirs.kind != "setting":
        # If it is unused, it just lacks its annotation.
        return other_kind if is_used or theirs.kind == "property" else ""
    values = [one.value for one in (theirs, ours) if one.kind != "property"]
    is_text = {isinstance(one, str) for one in values if one is not None and one is not MISSING}
    return other_type if len(is_text) > 1 else ""


def _acts_as_method(member: _Member) -> bool:
    """Whether a member can be called, like the result of `functools.partialmethod`."""
    is_descriptor = member.kind == "constant" and inspect.ismethoddescriptor(member.value)
    return is_descriptor or callable(member.value)


def _accepts_arguments(given: list[inspect.Parameter], expected: list[inspect.Parameter]) -> bool:
    """Whether a method can take the place of another. The parameters' names don't matter."""
    positional = [one for one in expected if one.kind < one.VAR_POSITIONAL]
    required = [one for one in positional if one.default is one.empty]
    return any(_accepts(given, count) for count in range(len(required), len(positional) + 1))


def _parameters(method: Any) -> list[inspect.Parameter]:
    """The parameters of a method, without `self` or `cls`."""
    parameters = [*inspect.signature(getattr(method, "__func__", method)).parameters.values()]
    is_bound = parameters and parameters[0].kind is not parameters[0].VAR_POSITIONAL
    return parameters[1:] if is_bound and not isinstance(method, staticmethod) else parameters


def _accepts(parameters: list[inspect.Parameter], count: int) -> bool:
    """Whether a call may pass this many arguments by position."""
    try:
        inspect.Signature(parameters).bind(*range(count))
    except TypeError:
        return False
    return True


def _category(value: Any) -> type:
    return float if type(value) is int else type(value)


def _declared(cls: type) -> set[str]:
    renamed = vars(cls).get("_aliases", {}).values() if is_built_in(cls) else ()
    return {*vars(cls), *annotations_of(cls), *renamed}  # may be set by `__init__`


def _owner(classes: list[type], name: str) -> type | None:
    """The first of these classes that declares a name."""
    return next((cls for cls in classes if name in _declared(cls)), None)


def _member(cls: type, name: str) -> _Member:
    """Describe a member of a class, which may or may not have become a dataclass yet."""
    value = (
        inspect.getattr_static(cls, name, MISSING)
        if is_built_in(cls)
        else vars(cls).get(name, MISSING)
    )
    annotation = annotations_of(cls).get(name, "ClassVar")
    if "ClassVar" not in str(annotation) and dataclasses.is_dataclass(cls):
        value = vars(cls).get("__dataclass_fields__", {}).get(name, value)
        if not isinstance(value, Field):
            return _Member("setting", value)
        kind = value.metadata.get("kind", "setting")
        if kind in ("durable", "volatile") and callable(value.default_factory):
            return _Member(kind, value.default_factory())
        return _Member(kind, value.default)
    if isinstance(value, property | cached_property):
        return _Member("property", value)
    is_method = inspect.isfunction(getattr(value, "__func__", value))
    return _Member("method" if is_method else "constant", value)


def _function(member: Any) -> FunctionType | None:
    """The user's function behind a method or property, without its decorators."""
    if isinstance(member, SharedName):
        member = member.definition
    if isinstance(member, property | cached_property):
        member = member.fget if isinstance(member, property) else member.func
    if isinstance(member, classmethod | staticmethod):
        member = member.__func__
    if isinstance(member, FunctionType):
        member = inspect.unwrap(member)
    return member if isinstance(member, FunctionType) else None


def _names_in(code: CodeType) -> set[str]:
    """The attributes and outer variables that a function uses, including its nested functions."""
    nested = (_names_in(one) for one in code.co_consts if isinstance(one, CodeType))
    return {*code.co_names, *code.co_freevars}.union(*nested)


def _uses_member(function: FunctionType, name: str) -> bool:
    """Whether a method has this name, or uses it on `self` rather than on some other object."""
    if name not in _names_in(function.__code__):
        return function.__name__ == name
    try:
        return bool(re.search(rf"\b(self|cls|super\(\))\.{name}\b", inspect.getsource(function)))
    except OSError:
        return False


def _module_name(value: Any) -> str:
    if inspect.ismodule(value):
        return value.__name__
    return str(value.__module__) if isinstance(value, type | FunctionType) else ""


def _levels_to_user() -> int:
    """The `stacklevel` that attributes a warning to the user's class statement or call."""
    level, frame = 1, sys._getframe(1)
    while frame.f_back is not None and (
        _is_package_code(frame) or frame.f_globals.get("__name__") == "abc"
    ):
        level, frame = level + 1, frame.f_back
    return level


# --- separating -----------------------------------------------------------------------------------


def _move_inherited_value(subclass: _Subclass, name: str) -> None:
    """If the inherited member is a field or a constant, declare it again under another name."""
    cls, key = subclass.cls, inherited_key(name)
    owner, definer = _owner(subclass.built_ins, name), _owner(subclass.users, name)
    assert owner is not None
    assert definer is not None
    if name in subclass.new_names:
        return
    is_moved = any(name in own_names(base) for base in cls.__bases__)
    field, ours = _field(owner, name), _member(owner, name)
    if field is None and ours.kind == "constant" and ours.value is not MISSING and not is_moved:
        setattr(cls, key, ours.value)
    if name not in getattr(owner, "__dataclass_fields__", ()):  # which includes each ClassVar
        return
    annotations = annotations_of(cls)
    if field is not None and not is_moved:
        moved = copy.copy(field)
        moved.kw_only = True
        annotations[key] = field.type
        setattr(cls, key, moved)
    if definer is not cls and (of_mixin := _field(definer, name)):
        annotations[name] = of_mixin.type
        setattr(cls, name, copy.copy(of_mixin))
    elif name not in annotations:
        annotations[name] = ClassVar  # the user's member is not a field
    elif name not in vars(cls):
        setattr(cls, name, dataclasses.field())  # it must not inherit our default
    cls.__annotations__ = annotations


def _field(cls: type, name: str) -> Field[Any] | None:
    fields = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ()
    return next((field for field in fields if field.name == name), None)


class SharedName:
    """A descriptor for a name that has one meaning in the package and another in a user's code."""

    def __init__(self, name: str, old_names: tuple[str, ...], definition: Any) -> None:
        self.name = name
        self.old_names = old_names
        self.definition = definition

    def __get__(self, instance: Any, owner: type) -> Any:
        if self.name.startswith("on_"):
            handler = self._handler(owner)
            return handler if instance is None else MethodType(handler, instance)
        is_ours = used_by_package(self.name)
        key = inherited_key(self.name) if is_ours else self.name
        if key in getattr(instance, "__dict__", ()):
            return instance.__dict__[key]
        if is_ours and hasattr(owner, key):
            value = getattr(owner if instance is None else instance, key)
            return value.default if isinstance(value, Field) else value  # without `@dataclass`
        member = self._find(owner, is_ours=is_ours)
        return member.__get__(instance, owner) if hasattr(type(member), "__get__") else member

    def __set__(self, instance: Any, value: Any) -> None:
        is_ours = used_by_package(self.name)
        with suppress(AttributeError):
            if isinstance(member := self._find(type(instance), is_ours=is_ours), property):
                return member.__set__(instance, value)
        instance.__dict__[inherited_key(self.name) if is_ours else self.name] = value
        return None

    def _handler(self, owner: type) -> Callable[..., Any]:
        """Messages are dispatched by name, so choose the handler by the origin of the class."""

        def handle(node: Any, *args: Any) -> Any:
            return self._find(owner, is_ours=is_built_in(type(args[-1])))(node, *args)

        return handle

    def _find(self, owner: type, *, is_ours: bool) -> Any:
        """Return the nearest definition on one side, from the class that holds this descriptor."""
        classes = dropwhile(lambda cls: vars(cls).get(self.name) is not self, owner.__mro__)
        for cls in classes:
            names: tuple[str, ...]
            if is_built_in(cls):
                names = (self.name,) if is_ours else ()
            else:  # a user overrides our member under its old name
                names = self.old_names if is_ours else (self.name,)
            for member in (vars(cls).get(name, MISSING) for name in names):
                found = member.definition if isinstance(member, SharedName) else member
                if not isinstance(found, type(MISSING)):  # pickle makes a copy of MISSING
                    return found
        raise AttributeError(f"{owner.__name__} has no value for {self.name!r}")


def used_by_package(name: str) -> bool:
    """Whether the code that is using an attribute belongs to the package and spells out its name.

    Generic code, such as a loop over all of a node's fields, gets the user's meaning of the name.
    """
    frame: FrameType | None = sys._getframe(2)
    while frame is not None and _is_package_code(frame):
        code = frame.f_code
        keywords = (one for one in code.co_consts if isinstance(one, tuple))
        if name in code.co_names or name in code.co_consts or any(name in one for one in keywords):
            return True
        frame = frame.f_back if code.co_name in _FORWARDERS else None
    return False


def _is_package_code(frame: FrameType) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("clusterlab.")
