"""Resolves a target such as `raft`, `my_module:MyRaft` or `my_module:MY_MODEL` to models.

The built-in targets of `clusterlab check` are defined in the `builtin_models` package.
"""

import importlib
import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from pathlib import Path
from types import ModuleType

from clusterlab.check.model.model import Model
from clusterlab.core.errors import ScenarioError, error_location, is_user_code
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.fuzz import builtin_models
from clusterlab.fuzz.builtin_models import DECLARED, FuzzTarget, Rule, with_properties
from clusterlab.fuzz.builtin_models.variations import variants_of
from clusterlab.fuzz.builtin_models.workloads import ANSWERED, ANSWERED_UNLESS_SERVING
from clusterlab.fuzz.fault_plan import check_server_count
from clusterlab.fuzz.supporting_roles import in_role, role_of

__all__ = ["TARGETS", "FuzzTarget", "find_models", "format_targets"]


class _Targets(Mapping[str, FuzzTarget]):
    """Looking up a name imports only the module that declares it. Iterating imports them all."""

    def __getitem__(self, name: str) -> FuzzTarget:
        if name not in DECLARED and name in _modules_by_target():
            importlib.import_module(_modules_by_target()[name])
        return DECLARED[name]

    def __iter__(self) -> Iterator[str]:
        for module in _modules_by_target().values():
            importlib.import_module(module)
        return iter({**_modules_by_target(), **DECLARED})  # the same order whatever was imported

    def __len__(self) -> int:
        return len([*iter(self)])


@cache
def _modules_by_target() -> dict[str, str]:
    """Read the name in each `@target("NAME", ...)`, without importing the protocols."""
    return {
        name: f"{builtin_models.__name__}.{path.stem}"
        for path in sorted(Path(builtin_models.__file__).parent.glob("*.py"))
        for name in re.findall(r'(?m)^@target\(\s*"(.+?)"', path.read_text(encoding="utf-8"))
    }


TARGETS: Mapping[str, FuzzTarget] = _Targets()
"""The targets of `clusterlab check`, by name."""


def format_targets(header: str = "") -> str:
    """Return the text in `header`, followed by one line for each target."""
    width = max(map(len, TARGETS))
    lines = [f"  {target.name:{width}}  {target.about}" for target in TARGETS.values()]
    title = "built-in protocols, with their guarantees and assumptions:"
    return "\n".join([header, title, *lines, ""])


def find_models(
    target_name: str, like: str | None = None, size: int | None = None, *, variants: bool = False
) -> tuple[Model, ...]:
    """Return the models for a fuzz target.

    Args:
        target_name: A built-in target such as `raft`, or `module:NAME`, where NAME is a node class,
            a `Model` or a tuple of models.
        like: The built-in target whose clients and properties to use for a node class. By default,
            this is the protocol that the class inherits from.
        size: The number of servers. By default, the target's usual sizes are used.
        variants: Whether to return the target's variants instead of its own models.

    Raises:
        ScenarioError: If the target can't be imported or doesn't match a built-in protocol.
    """
    check_server_count(size or 0)  # before any nodes are created
    models = _find(target_name, like, size, variants=variants)
    if not models:
        raise ScenarioError(f"{target_name} has no variants. Remove --variants.")
    return models


def find_variants(target_name: str, like: str | None, size: int | None) -> tuple[Model, ...]:
    """Return the variants of a fuzz target, if it has any. See `find_models`."""
    return _find(target_name, like, size, variants=True)


def _find(
    target_name: str, like: str | None, size: int | None, *, variants: bool
) -> tuple[Model, ...]:
    loaded = _load(target_name) if ":" in target_name else None
    if isinstance(loaded, tuple):
        if like is not None or size is not None:
            raise ScenarioError(
                f"{target_name} is a Model, which already defines its cluster. Remove --like and "
                "--nodes."
            )
        return () if variants else loaded
    name = target_name if loaded is None else like or target_for(loaded)
    if name is None:
        module, _, class_name = target_name.partition(":")
        raise ScenarioError(
            f"{class_name} doesn't inherit from any protocol listed in `clusterlab check --help`. "
            "If it implements one of them, name it with --like NAME. Otherwise, define MODEL = "
            f"Model(nodes, properties=...) in the same module and check {module}:MODEL."
        )
    if name.endswith(".py"):
        raise ScenarioError(
            f"{name} is a file. In that file's folder, name the module and the class to check, as "
            f"in {Path(name).stem}:MyClass."
        )
    return models_for(target_named(name), loaded, size, variants=variants)


def target_named(name: str) -> FuzzTarget:
    """Return a target, or raise UnknownName with a suggestion."""
    if name not in TARGETS:  # listing the names imports every protocol
        check_name(name, TARGETS, "protocol to check")
    return TARGETS[name]


def target_for(node: type[Node]) -> str | None:
    """Return the name of the target for a class's nearest built-in base class, if there is one."""
    targets = list(TARGETS.values())
    # Only the nearest class counts as a supporting role, since a built-in subclass of such a role
    # may need another cluster.
    nearest = next(filter(_is_protocol, node.__mro__), Node)
    for target in targets:
        if nearest in target.roles:
            return target.name
    for base in node.__mro__:
        for target in targets:
            if base in (target.base, *target.family, *target.accepts):
                return target.name
    return None


def _is_protocol(cls: type) -> bool:
    return cls.__module__.startswith("clusterlab.protocols.")


def models_for(
    target: FuzzTarget, node: type[Node] | None, size: int | None, *, variants: bool = False
) -> tuple[Model, ...]:
    """Return a target's models or its variants, with every invariant that applies to them."""
    role = None
    if node is not None and not issubclass(node, (target.base, *target.family)):
        role = _supporting_role(target, node, size)
        target = target if role else _fitting_target(target, node, size)
    main = None if role else node
    models = variants_of(target, main, size) if variants else target.models(main, size)
    if node and role:
        models = in_role(node, role, models)
    rules = target.rules
    if main and (own := target_for(main)) and own != target.name:
        rules += TARGETS[own].rules  # --like doesn't exempt a class from its own protocol's rules
    return tuple(_with_rules(model, rules) for model in models)


def _supporting_role(target: FuzzTarget, node: type[Node], size: int | None) -> type[Node] | None:
    """Return the role that a class plays in a target's cluster. Any target may declare the role."""
    if any(issubclass(node, other.accepts) for other in TARGETS.values()):
        return None
    roles = {role for other in TARGETS.values() for role in other.roles}
    return role_of(node, roles, target.models(None, size))


def _with_rules(model: Model, rules: Iterable[Rule]) -> Model:
    for rule in rules:
        model = rule(model)
    if ANSWERED in model.properties:
        return with_properties(model, [ANSWERED_UNLESS_SERVING])
    return model


def _fitting_target(target: FuzzTarget, node: type[Node], size: int | None) -> FuzzTarget:
    """Replace a target that needs extensions which the class lacks, and refuse an unrelated one."""
    try:
        for model in target.models(node, size):
            model.servers()
    except TypeError as error:
        name = target_for(node)
        if name is not None and issubclass(target.base, TARGETS[name].base):
            return TARGETS[name]  # its variants use whichever extensions the class has
        fix = "Remove --like" if name else f"Give it the options of {target.base.__name__}"
        raise ScenarioError(
            f"{node.__name__} can't be checked like {target.name}: {str(error).rstrip('.')}. {fix}."
        ) from error
    return target


def user_class(target_name: str) -> type[Node] | None:
    """Return the class that a target names, or None for a model or a built-in protocol."""
    loaded = _load(target_name) if ":" in target_name else None
    return loaded if isinstance(loaded, type) else None


def _import_from_here(name: str) -> ModuleType:
    """Import a module as a script in the working directory would.

    Afterward, that directory is searched last, so that its files can't hide Python's modules.
    """
    here = str(Path.cwd())
    sys.path.insert(0, here)
    try:
        return importlib.import_module(name)
    finally:
        sys.path.remove(here)
        if here not in sys.path:
            sys.path.append(here)


def _check_not_hidden(name: str, module: ModuleType) -> None:
    """Raise ScenarioError if Python found another module instead of the user's file."""
    own, found = Path(f"{name}.py"), getattr(module, "__file__", None)
    if own.is_file() and not (found and is_user_code(found)):
        raise ScenarioError(
            f"{own} has the same name as a module that Python has already loaded, so it can't be "
            f"imported. Rename your file, for example to my_{own}."
        )


def _load(name: str) -> type[Node] | tuple[Model, ...]:
    """Import a node class or models from `module:NAME`, searching the working directory too."""
    module_name, _, class_name = name.partition(":")
    try:
        module = _import_from_here(module_name)
    except ImportError as error:
        raise ScenarioError(
            f"Cannot import {module_name} ({error}). Give the name of an installed module or a "
            "module in this folder, without .py."
        ) from error
    except Exception as error:
        raise ScenarioError(
            f"Importing {module_name} raised {type(error).__name__}{error_location(error)}: {error}"
        ) from error
    _check_not_hidden(module_name, module)
    named = getattr(module, class_name, None)
    models = tuple(named) if isinstance(named, tuple | list) else (named,)
    if models and all(isinstance(model, Model) for model in models):
        return models
    classes = {
        key: value
        for key, value in vars(module).items()
        if isinstance(value, type) and issubclass(value, Node) and value is not Node
    }
    if not classes:
        raise ScenarioError(
            f"{module_name} has no Node class. Give the name of the module that defines your node."
        )
    check_name(class_name, classes, f"Node class in {module_name}")
    return classes[class_name]
