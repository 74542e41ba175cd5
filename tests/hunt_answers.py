"""Correct answers to a bug hunt, which tests append to the student's file."""

import ast

from clusterlab.fuzz.scenario import scenario_text
from clusterlab.hunts.catalog import server_class
from clusterlab.hunts.protocol import HuntProtocol, search


def scenario(hunt):
    buggy = HuntProtocol(hunt.tree())
    report = search(buggy.server, buggy.guarantee, buggy.models[hunt.bug.model])
    return f"\nSCENARIO = {scenario_text(report.nodes, report.path)!r}\n"


def invariant(hunt):
    function = next(node for node in hunt.tree().body if getattr(node, "name", "") == "guarantee")
    function.name = "invariant"
    return f"\n{ast.unparse(function)}\n"


def fix(hunt):
    """A subclass that overrides the members that differ in the correct class."""
    buggy = {ast.unparse(node) for node in server_class(hunt.tree()).body}
    correct = [ast.unparse(node) for node in server_class(hunt.tree(is_correct=True)).body]
    body = "\n".join(member for member in correct if member not in buggy)
    return "\nclass Fixed(Server):\n" + "".join(f"    {line}\n" for line in body.splitlines())


def solved(hunt):
    return scenario(hunt) + invariant(hunt) + fix(hunt)
