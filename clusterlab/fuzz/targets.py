"""Resolves a target such as `raft`, `my_module:MyRaft` or `my_module:MY_MODEL` to models.

The built-in targets of `clusterlab check` are defined in the `builtin_models` package.
"""

import importlib
import sys
from pathlib import Path
from pkgutil import iter_modules

from clusterlab.check.model.model import Model
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Node
from clusterlab.fuzz import builtin_models
from clusterlab.fuzz.builtin_models import TARGETS, FuzzTarget
from clusterlab.fuzz.builtin_models.roles import SUPPORTING_ROLES, in_role, role_of
from clusterlab.fuzz.builtin_models.rules import with_all_rules
from clusterlab.fuzz.builtin_models.variants import variants_of
from clusterlab.protocols.caching.hot_keys import LocalCache
from clusterlab.protocols.caching.write_policies import TtlOnly, WriteThrough
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.lock_service import LockService
from clusterlab.protocols.paxos import Acceptor, Learner
from clusterlab.protocols.primary_backup import Witness
from clusterlab.protocols.shared_storage import Storage

for _module in iter_modules(builtin_models.__path__):
    importlib.import_module(f"{builtin_models.__name__}.{_module.name}")  # registers its targets

__all__ = ["TARGETS", "FuzzTarget", "find_models", "format_targets"]

ROLES: dict[type[Node], str] = {
    Acceptor: "paxos",
    Learner: "paxos",  # a proposer is a learner too
    Witness: "primary-backup",
    FailoverManager: "replication",
    Storage: "shared-disk",
    LockService: "lease",
    **dict.fromkeys((LocalCache, TtlOnly, WriteThrough), "coalescing"),  # reads may be stale
}
"""The classes that play one role in a target's cluster, and that it builds its models for."""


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
    check_name(name, TARGETS, "protocol to check")
    return models_for(TARGETS[name], loaded, size, variants=variants)


def target_for(node: type[Node]) -> str | None:
    """Return the name of the target for a class's nearest built-in base class, if there is one."""
    if name := SUPPORTING_ROLES.get(next(filter(_is_protocol, node.__mro__), Node)):
        return name  # a built-in subclass of such a role may need another cluster
    for base in node.__mro__:
        for target in TARGETS.values():
            if base in (target.base, *target.family):
                return target.name
        if base in ROLES:
            return ROLES[base]
    return None


def _is_protocol(cls: type) -> bool:
    return cls.__module__.startswith("clusterlab.protocols.")


def models_for(
    target: FuzzTarget, node: type[Node] | None, size: int | None, *, variants: bool = False
) -> tuple[Model, ...]:
    """Return a target's models or its variants, with every invariant that applies to them."""
    role = None
    if node is not None and not issubclass(node, (target.base, *target.family)):
        role = None if issubclass(node, tuple(ROLES)) else role_of(node, target.models(None, size))
        target = target if role else _fitting_target(target, node, size)
    main = None if role else node
    models = variants_of(target, main, size) if variants else target.models(main, size)
    if node and role:
        models = in_role(node, role, models)
    return tuple(map(with_all_rules, models))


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


def _load(name: str) -> type[Node] | tuple[Model, ...]:
    """Import a node class or models from `module:NAME`, searching the working directory too."""
    module_name, _, class_name = name.partition(":")
    here = str(Path.cwd())
    if here not in sys.path:
        sys.path.insert(0, here)
    try:
        module = importlib.import_module(module_name)
    except ImportError as error:
        raise ScenarioError(
            f"Cannot import {module_name} ({error}). Give the name of an installed module or a "
            "module in this folder, without .py."
        ) from error
    except Exception as error:
        raise ScenarioError(
            f"Importing {module_name} raised {type(error).__name__} ({error}). Fix that error and "
            "try again."
        ) from error
    named = getattr(module, class_name, None)
    models = named if isinstance(named, tuple) else (named,)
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
