"""Backward compatibility for renamed arguments, fields, methods and messages.

`aliases` is for arguments, fields and methods, and `formerly` is for the classes that appear in
stored traces and scenarios. Both do their work when a class is defined or instantiated, so code
that uses the current names has no overhead during a step. Neither decorator issues a warning.

The names themselves are in the tables of `clusterlab/_compat`, whose import hook applies both
decorators. `old_imports.py` handles the old names of a module's classes and functions, and
`own_names.py` protects users' own names from our new ones.
"""

import copy
import dataclasses
import inspect
from collections.abc import Callable, Mapping
from enum import Enum
from functools import lru_cache, wraps
from typing import Any, ClassVar, TypeVar, cast, is_typeddict

from clusterlab.core.errors import DeclarationError
from clusterlab.core.naming.own_names import (
    annotations_of,
    inherited_key,
    install_own_names,
    is_built_in,
    own_names,
    separate_own_names,
    warn_of_two_meanings,
)

T = TypeVar("T", bound=Callable[..., Any])
C = TypeVar("C", bound=type)

OLD_CLASSES: dict[type, type] = {}
"""Maps each class marked with `@formerly` to the subclass that carries its old name."""

NEW_CLASS_NAMES: dict[str, str] = {}
"""Maps old class names to new names, for code that knows a class only by its name."""


def aliases(**new_names: str) -> Callable[[T], T]:
    """Accept old names as well as new names: `@aliases(old_name="new_name")`.

    On a function or method, the names are keyword arguments. On a class, they are members of any
    kind, along with the constructor arguments of the same name, and subclasses may declare or
    override them under either name. Put this decorator above `@dataclass`. docs/upgrading.md says
    what an alias can't cover.

    If a call passes both names, the old name takes precedence. That happens when
    `dataclasses.replace` or a factory fills in a default under the new name, and the caller
    overrides that default under the old name.

    >>> @aliases(delay="delay_ms")
    ... def wait(delay_ms=0):
    ...     return delay_ms
    >>> wait(delay=5), wait(delay_ms=7)
    (5, 7)
    """

    def decorate(target: T) -> T:
        if isinstance(target, type):
            _add_to_class(target, new_names)
            return target
        if isinstance(target, classmethod | staticmethod):
            return type(target)(_accepting_old_keywords(target.__func__, new_names))
        return _accepting_old_keywords(target, new_names)

    return decorate


def aliases_of(target: Any) -> dict[str, str]:
    """Return a mapping from old to new names for a function or class.

    The mapping includes inherited aliases.
    """
    owners = reversed(target.__mro__) if isinstance(target, type) else [target]
    own = (getattr(owner, "__dict__", {}).get("_aliases", {}) for owner in owners)
    taken = own_names(target)
    return {
        old: new for names in own for old, new in names.items() if not {old, new} & taken.keys()
    }


def formerly(old_name: str) -> Callable[[C], C]:
    """Record the old name of a message, timer or NamedTuple: `@formerly("OldName")`.

    This defines a subclass with the old name. Values in old traces load as that subclass, so saving
    the trace again reproduces the original file. Handlers can treat these values like instances of
    the current class.
    """

    def decorate(cls: C) -> C:
        namespace = {
            "__doc__": f"`{cls.__name__}` under its old name.",
            "__module__": cls.__module__,
            "_current_class": cls,
            "__qualname__": f"{cls.__qualname__}._old_class",  # where pickle finds it
        }
        OLD_CLASSES[cls] = type(old_name, (cls,), namespace)
        NEW_CLASS_NAMES[old_name] = cls.__name__
        cls._old_class = OLD_CLASSES[cls]  # type: ignore[attr-defined]
        return cls

    return decorate


def class_names(cls: type) -> tuple[str, ...]:
    """The name of a class, followed by its other name if it has one.

    A class has another name if it was renamed, or if it is a message that sets `handled_as_class`.
    """
    own = vars(cls)
    other = OLD_CLASSES.get(cls) or own.get("_current_class") or own.get("handled_as_class")
    return (cls.__name__,) if other is None else (cls.__name__, other.__name__)


def as_current(message: Any) -> Any:
    """Convert a message or timer that was loaded under an old name to its current class."""
    base = type(message).__mro__[1]
    if OLD_CLASSES.get(base) is not type(message):
        return message
    current: Any = base
    return current(**{one.name: getattr(message, one.name) for one in dataclasses.fields(current)})


def with_old_keys(fields: dict[str, Any], cls: type) -> dict[str, Any]:
    """Make a dict of a class's fields accept the old field names as keys too.

    The old names don't appear when you iterate over the dict.
    """
    new_names = _field_aliases(cls)
    if not new_names or fields.keys().isdisjoint(new_names.values()):
        return fields
    return DictWithAliases(fields, {old: new for old, new in new_names.items() if new in fields})


@lru_cache(maxsize=256)
def _field_aliases(cls: Any) -> dict[str, str]:
    return {old: new for old, new in aliases_of(cls).items() if new in cls.__dataclass_fields__}


class DictWithAliases(dict[str, Any]):
    """A dict that lists only current names, but also finds an entry under its old name.

    If `fields` has aliases already, they keep working.
    """

    def __init__(self, fields: Mapping[str, Any], new_names: Mapping[str, str]) -> None:
        super().__init__(fields)
        if isinstance(fields, DictWithAliases):
            new_names = {**fields._new_names, **new_names}
        self._new_names: Mapping[str, str] = new_names

    def __missing__(self, key: str) -> Any:
        if key not in self._new_names:
            raise KeyError(key)
        return self[self._new_names[key]]

    def get(self, key: str, default: Any = None, /) -> Any:
        """Like `dict.get`, but an old name works too."""
        return super().get(self._new_names.get(key, key), default)

    def __contains__(self, key: object) -> bool:
        return super().__contains__(self._new_names.get(key, key) if isinstance(key, str) else key)


class FieldAlias:
    """A descriptor that reads and writes another attribute of the same object."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, instance: object, owner: type) -> Any:
        if instance is None:
            return getattr(owner, self.name, self)  # the default value, if there is one
        return getattr(instance, self.name)

    def __set__(self, instance: object, value: Any) -> None:
        object.__setattr__(instance, self.name, value)  # as a frozen `__post_init__` would

    def __delete__(self, instance: object) -> None:
        object.__delattr__(instance, self.name)


def _accepting_old_keywords(function: T, new_names: Mapping[str, str]) -> T:
    @wraps(function)
    def with_new_keywords(*args: Any, **kwargs: Any) -> Any:
        if not kwargs:
            return function(*args)
        for old in new_names.keys() & kwargs.keys():
            kwargs[new_names[old]] = kwargs.pop(old)
        return function(*args, **kwargs)

    vars(with_new_keywords)["_aliases"] = {**aliases_of(function), **new_names}
    for name in {"cache_clear", "cache_info"}.intersection(dir(function)):  # `wraps` omits these
        vars(with_new_keywords)[name] = getattr(function, name)
    return cast(T, with_new_keywords)


def _add_to_class(cls: type[Any], new_names: Mapping[str, str]) -> None:
    """Add the old names to a class, and adapt its existing and future subclasses."""
    _check_aliases(cls, new_names)
    methods = {old: new for old, new in new_names.items() if _is_computed(cls, new)}
    fields = {old: new for old, new in new_names.items() if old not in methods}
    own_hook = vars(cls).get("__init_subclass__")

    def adapt_subclass(subclass: type[Any], /, **options: Any) -> None:
        separate_own_names(subclass)
        taken = own_names(subclass)
        for old, new in methods.items():
            if old not in taken and new not in taken:
                _rename_annotation(subclass, old, new)
                _share_method(subclass, old, new)
        targets = {old: new for old, new in new_names.items() if old not in taken}
        for old in fields.keys() - taken.keys():
            if fields[old] in taken:
                targets[old] = inherited_key(fields[old])
                _redirect_alias(subclass, old, targets[old])
            else:
                _rename_field(subclass, old, fields[old])
                _rename_mixin_field(subclass, old, fields[old])
        # For nodes, the next hook turns the class into a dataclass and generates its __init__.
        if own_hook is None:
            super(cls, subclass).__init_subclass__(**options)
        else:
            own_hook.__func__(subclass, **options)
        if "__init__" in vars(subclass):
            _wrap_constructor(subclass, targets)
            _watch_for_own_settings(subclass, targets)
        install_own_names(subclass)

    for old, new in methods.items():
        _share_method(cls, old, new)
    for old, new in fields.items():
        setattr(cls, old, FieldAlias(new))
    _wrap_constructor(cls, new_names)
    if fields and not hasattr(cls, "__setstate__") and not hasattr(cls, "__slots__"):
        cls.__setstate__ = _unpickle_old_fields
    if hasattr(cls, "_config"):  # a node
        cls._with_own_settings = _WithOwnSettings()
    elif dataclasses.is_dataclass(cls) and cls.__new__ is object.__new__:
        _finish_subclasses_on_first_use(cls)
    cls._aliases = {**vars(cls).get("_aliases", {}), **new_names}
    cls.__init_subclass__ = classmethod(adapt_subclass)  # type: ignore[assignment]
    _adapt_existing_subclasses(cls, methods, new_names)


def _adapt_existing_subclasses(
    cls: type, methods: Mapping[str, str], new_names: Mapping[str, str]
) -> None:
    """Adapt the subclasses that were defined before the aliases, and so use only the new names."""
    subclass: type
    for subclass in cls.__subclasses__():
        for old, new in methods.items():
            _share_method(subclass, old, new)
        if "__init__" in vars(subclass):
            _wrap_constructor(subclass, new_names)
        _adapt_existing_subclasses(subclass, methods, new_names)


def _check_aliases(cls: type, new_names: Mapping[str, str]) -> None:
    """Raise DeclarationError if these aliases can't work on this class."""
    if issubclass(cls, Enum) or is_typeddict(cls):
        raise DeclarationError(
            f"@aliases doesn't work on {cls.__name__}. In an Enum, write `OLD = NEW` below the "
            "member. The keys of a TypedDict can't be renamed."
        )
    known = {**aliases_of(cls), **new_names}
    for old, new in new_names.items():
        if new in known:
            raise DeclarationError(
                f"{cls.__name__}.{new} is itself an old name. Write `{old}={known[new]!r}` instead."
            )
        if old in vars(cls) or old in annotations_of(cls):
            raise DeclarationError(
                f"{cls.__name__} still defines {old}, so that can't be the old name of {new}."
            )


def _is_computed(cls: type, name: str) -> bool:
    """Whether a member is some kind of method or property, rather than a stored value."""
    if name in getattr(cls, "__dataclass_fields__", ()) or name in getattr(cls, "_fields", ()):
        return False
    member = inspect.getattr_static(cls, name, None)
    return hasattr(type(member), "__get__") and not inspect.ismemberdescriptor(member)


def _unpickle_old_fields(self: object, state: Any) -> None:
    """Restore an object whose fields may have been pickled under their old names."""
    new_names = aliases_of(type(self))
    fields, slots = state if isinstance(state, tuple) else (state, {})  # a subclass may have slots
    vars(self).update({new_names.get(name, name): value for name, value in (fields or {}).items()})
    for name, value in slots.items():
        object.__setattr__(self, name, value)


def _share_method(cls: type, old: str, new: str) -> None:
    """Bind both the old and the new name to the nearest definition of a method.

    An alias that called `self.new()` would loop forever as soon as an override called
    `super().old()`, so instead, every class that defines the method stores the same function under
    both names.
    """
    nearest = next(vars(base) for base in cls.__mro__ if old in vars(base) or new in vars(base))
    if old not in nearest or new not in nearest:
        method = nearest[old] if old in nearest else nearest[new]
        setattr(cls, old, method)
        setattr(cls, new, method)


def _rename_field(cls: type[Any], old: str, new: str) -> None:
    """If the class body declares a field under its old name, rename the field."""
    declared = annotations_of(cls).keys() | vars(cls).keys()
    if old not in declared:
        return
    if new in declared:
        raise DeclarationError(
            f"{cls.__name__} declares both {old} and {new}, but {old} is the old name of {new}. "
            f"Remove one of them, or give your own {new} a different name."
        )
    _rename_annotation(cls, old, new)
    cls._renamed_fields = {*getattr(cls, "_renamed_fields", ()), new}
    if old in vars(cls):
        setattr(cls, new, vars(cls)[old])
        delattr(cls, old)


def _redirect_alias(cls: type[Any], old: str, key: str) -> None:
    """Point an old name at `key`, because the subclass has taken the new name for itself."""
    annotations = annotations_of(cls)
    if old in annotations:
        annotations[key] = annotations.pop(old)
        cls.__annotations__ = annotations
    if old in vars(cls) and not isinstance(vars(cls)[old], FieldAlias):
        setattr(cls, key, vars(cls)[old])
    setattr(cls, old, FieldAlias(key))
    cls._aliases = {**vars(cls).get("_aliases", {}), old: key}


def _rename_annotation(cls: type, old: str, new: str) -> None:
    if old in (annotations := annotations_of(cls)):
        cls.__annotations__ = {
            new if key == old else key: kind for key, kind in annotations.items()
        }


def _rename_mixin_field(cls: type[Any], old: str, new: str) -> None:
    """Rename a field that is inherited under its old name from a base class without this alias."""
    for mixin in cls.__bases__:
        if old in aliases_of(mixin):
            continue
        if old not in getattr(mixin, "__dataclass_fields__", ()):
            nearest = next(base for base in cls.__mro__ if {old, new} & vars(base).keys())
            if nearest in mixin.__mro__ and old in vars(nearest):
                setattr(cls, new, vars(nearest)[old])
                setattr(cls, old, FieldAlias(new))
            continue
        for field in dataclasses.fields(mixin):
            if field.name == old:
                annotations = annotations_of(cls)
                if new not in annotations:
                    setattr(cls, new, copy.copy(field))
                    cls._renamed_fields = {*getattr(cls, "_renamed_fields", ()), new}
                # As a ClassVar, the old name is no longer a field of its own.
                cls.__annotations__ = {new: field.type, **annotations, old: ClassVar}
                setattr(cls, old, dataclasses.field(default=FieldAlias(new)))


def _wrap_constructor(cls: type[Any], new_names: Mapping[str, str]) -> None:
    """Make the constructor, and a named tuple's `_replace`, accept the old argument names."""
    name = "__new__" if issubclass(cls, tuple) else "__init__"
    constructor = getattr(cls, name)
    if not inspect.isfunction(constructor):
        return
    parameters = inspect.signature(constructor).parameters
    if accepted := {old: new for old, new in new_names.items() if new in parameters}:
        wrapper = _accepting_old_keywords(constructor, accepted)
        setattr(cls, name, staticmethod(wrapper) if name == "__new__" else wrapper)
        if hasattr(cls, "_replace"):
            cls._replace = _accepting_old_keywords(cls._replace, accepted)


def _finish_subclasses_on_first_use(cls: type[Any]) -> None:
    """Adapt the constructor that `@dataclass` generates after `__init_subclass__` has run."""

    @wraps(cls.__init__, assigned=())  # `inspect.signature` prefers `__new__` to `__init__`
    def create(subclass: type[Any], /, *_args: Any, **_kwargs: Any) -> Any:
        if "_is_finished" not in vars(subclass):
            subclass._is_finished = True
            install_own_names(subclass)
            _wrap_constructor(subclass, aliases_of(subclass))
        return object.__new__(subclass)

    cls.__new__, cls._is_finished = staticmethod(create), True


# --- a user's own setting that looks like a new default for ours ----------------------------------


def _redeclared_settings(cls: type[Any]) -> dict[str, str]:
    """The aliases of the settings that a user's node class declares under their new names."""
    settings: set[str] = set(getattr(cls, "_config", ())) - set(getattr(cls, "_renamed_fields", ()))
    users = (base for base in cls.__mro__ if not is_built_in(base) and "_aliases" not in vars(base))
    declared = settings & {name for base in users for name in annotations_of(base)}
    return {old: new for old, new in aliases_of(cls).items() if new in declared}


def _watch_for_own_settings(cls: type[Any], new_names: Mapping[str, str]) -> None:
    """Separate a redeclared setting from ours in the nodes that are given ours by its old name.

    `timeout_ms: int = 500` in a subclass could be a new default or the user's own setting. A
    program that then passes `patience_ms=` is from before the rename, so it is the latter.
    """
    old_names = _redeclared_settings(cls).keys() & new_names.keys()
    if is_built_in(cls) or not old_names:
        return
    initialize = cls.__init__

    @wraps(initialize)
    def with_new_keywords(self: Any, *args: Any, **settings: Any) -> None:
        if old_names.isdisjoint(settings):
            initialize(self, *args, **settings)
        else:
            for old in sorted(old_names & settings.keys()):
                reason = f"you pass `{old}`, which is the old name of that setting"
                warn_of_two_meanings(cls, new_names[old], reason)
            object.__setattr__(self, "__class__", self._with_own_settings)
            self.__init__(*args, **settings)

    cls.__init__ = with_new_keywords


class _WithOwnSettings:
    """Returns the subclass in which redeclared settings are separate. Pickle finds it this way."""

    def __get__(self, instance: object, owner: type) -> Any:
        return _with_own_settings(owner) if _redeclared_settings(owner) else self


@lru_cache(maxsize=256)
def _with_own_settings(cls: Any) -> type:
    fields = {name: cls.__dataclass_fields__[name] for name in _redeclared_settings(cls).values()}
    namespace = {
        "__module__": cls.__module__,
        "__qualname__": f"{cls.__qualname__}._with_own_settings",
        "__annotations__": {name: field.type for name, field in fields.items()},
        "_known_as_own": tuple(fields),
        **{name: copy.copy(field) for name, field in fields.items()},
    }
    return type(cls.__name__, (cls,), namespace)
