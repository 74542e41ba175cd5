"""Rewrites source code in ways that don't change what it does.

Each refactoring takes a module's syntax tree, the node class in it, and a random generator.
"""

import ast
import copy
from random import Random

from clusterlab.core.node import snake_case
from clusterlab.hunts.disguise import rename

PRELUDE = """
import collections, dataclasses
class OwnList(list): pass
class OwnSet(set): pass
class OwnDict(dict): pass
"""


def statements(text):
    return ast.parse(text).body


def methods(cls):
    return [one for one in cls.body if isinstance(one, ast.FunctionDef) and not one.decorator_list]


def state_fields(cls):
    return [
        one
        for one in cls.body
        if isinstance(one, ast.AnnAssign)
        and isinstance(one.value, ast.Call)
        and ast.unparse(one.value.func) in ("durable", "volatile")
    ]


def messages(tree):
    classes = (one for one in tree.body if isinstance(one, ast.ClassDef))
    return [one for one in classes if {*map(ast.unparse, one.bases)} & {"Message", "Timer"}]


def some(items, random):
    return random.sample(items, random.randint(1, len(items))) if items else []


def rename_parameters(tree, cls, random):
    keywords = {one.arg for one in ast.walk(tree) if isinstance(one, ast.keyword)}
    for method in methods(cls):
        names = {one.arg for one in method.args.args[random.randrange(2) :]} - keywords
        for one in ast.walk(method):
            if isinstance(one, ast.Name) and one.id in names:
                one.id = f"the_{one.id}"
            elif isinstance(one, ast.arg) and one.arg in names:
                one.arg = f"the_{one.arg}"


def rename_fields(tree, cls, random):
    """Rename the state of a protocol that is written from scratch."""
    if [*map(ast.unparse, cls.bases)] == ["Node"]:
        names = [one.target.id for one in some(state_fields(cls), random)]
        rename(tree, {name: random.choice(["_", "a_", "z_"]) + name for name in names})


def rename_messages(tree, cls, random):
    names = {one.name: random.choice("AZ") + f"z{one.name}" for one in messages(tree)}
    handlers = {f"on_{snake_case(old)}": f"on_{snake_case(new)}" for old, new in names.items()}
    rename(tree, names | handlers)


def extract_helpers(tree, cls, random):
    """Move the bodies of methods into other methods, or into functions."""
    for method in some(methods(cls), random):
        helper = copy.deepcopy(method)
        helper.name = f"{random.choice(['do', '_do'])}_{method.name}"
        me, *others = [one.arg for one in method.args.args]
        if method.args.kwonlyargs or method.args.vararg or method.args.kwarg:
            continue
        if any(isinstance(one, ast.Yield | ast.YieldFrom) for one in ast.walk(method)):
            continue
        if "super()" in ast.unparse(method) or random.random() < 0.5:
            cls.body.append(helper)
            method.body = statements(f"return {me}.{helper.name}({', '.join(others)})")
        else:
            tree.body.insert(tree.body.index(cls), helper)
            method.body = statements(f"return {helper.name}({', '.join([me, *others])})")


def add_unused_callers(tree, cls, random):
    """A class that calls its own override must still override."""
    for method in methods(cls):
        cls.body += statements(f"def call_{method.name}(self, *args): self.{method.name}(*args)")


def move_into_mixin(tree, cls, random):
    members = [*state_fields(cls), *(one for one in cls.body if isinstance(one, ast.FunctionDef))]
    names = {getattr(one, "name", None) or one.target.id for one in some(members, random)}
    moved = [one for one in members if (getattr(one, "name", None) or one.target.id) in names]
    base = random.choice(["", "Node", ast.unparse(cls.bases[-1])])
    base = base if len(cls.bases) == 1 else ""
    (mixin,) = statements(f"class Mixin{len(tree.body)}({base}): pass")
    mixin.body += moved
    cls.body = [one for one in cls.body if one not in moved] or statements("pass")
    cls.bases.insert(0, ast.Name(mixin.name))
    tree.body.insert(tree.body.index(cls), mixin)
    tree.body.insert(0, *statements("from clusterlab import Node"))


def swap_containers(tree, cls, random):
    """Swap tuples and lists where they are only searched, and the types of state fields."""
    for one in ast.walk(cls):
        match one:
            case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[ast.Tuple(items)]):
                one.comparators = [ast.List(items, ast.Load())]
    for field in state_fields(cls):
        initial = ast.unparse(field.value.args[0])
        equivalents = {
            "{}": ["collections.OrderedDict()", "OwnDict()", "collections.defaultdict()"],
            "[]": ["OwnList()"],
            "set()": ["OwnSet()"],
        }
        if initial in equivalents:
            field.value.args = [statements(random.choice(equivalents[initial]))[0].value]


def hide_fields_behind_properties(tree, cls, random):
    if [*map(ast.unparse, cls.bases)] == ["Node"]:
        for field in some(state_fields(cls), random):
            name, field.target.id = field.target.id, f"stored_{field.target.id}"
            cls.body += statements(
                f"@property\ndef {name}(self): return self.stored_{name}\n"
                f"@{name}.setter\ndef {name}(self, value): self.stored_{name} = value"
            )


def decorate_with_dataclass(tree, cls, random):
    for one in messages(tree):
        options = random.choice(["", "(frozen=True)", "(frozen=True, slots=True)"])
        one.decorator_list = [statements(f"dataclasses.dataclass{options}")[0].value]


REFACTORINGS = (
    rename_fields,
    rename_messages,
    hide_fields_behind_properties,
    swap_containers,
    decorate_with_dataclass,
    extract_helpers,
    add_unused_callers,
    rename_parameters,
    move_into_mixin,
)


def refactored(source, class_name, seed):
    """Apply most of the refactorings to a program. Seed 0 applies all of them."""
    tree, random = ast.parse(source), Random(seed)
    cls = next(one for one in tree.body if getattr(one, "name", None) == class_name)
    for refactoring in REFACTORINGS:
        if seed == 0 or random.random() < 0.7:
            refactoring(tree, cls, random)
    return PRELUDE + ast.unparse(ast.fix_missing_locations(tree))
