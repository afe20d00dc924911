"""Find reads of a dict in its own order, if that order may change when a snapshot is restored."""

import ast

from tests.replay.dict_orders import UNORDERED
from tests.replay.source_rules import set_order
from tests.replay.source_rules.local_names import values_of

RULE = "a dict is read in an order that a snapshot does not keep"
REMEDY = "sort it without a key, or add the parameter that receives it to UNORDERED_PARAMETERS in dict_order.py"

UNORDERED_PARAMETERS = {
    "_occupied_slots": "by_interval",
    "_splits_to_plain": "splits",
    "decode_lookup_key": "long_ids",
    "splits_in_rooms": "splits",
    "take_unordered": "seats",  # in the sample
}
"""The functions that may receive such a dict, with its parameter. The rule then checks the parameter's uses."""

DICTS_AND_VIEWS = "typing.Mapping", "typing.MappingView"
ORDERED_METHODS = {"popitem", "most_common", "elements", "__iter__", "__reversed__"}


def find_violations(module):
    for node in module.read_expressions():
        if _is_unordered(module, node) and not _is_harmless(module, node):
            yield node


def _is_unordered(module, node):
    is_dict = any(info.has_base(base) for info in module.classes_of(node) for base in DICTS_AND_VIEWS)
    return is_dict and _comes_from_unordered(module, node)


def _comes_from_unordered(module, node, followed_names=frozenset()):
    """Return whether an expression is an unordered dict, a view, copy or value of one, or a local name for these."""
    match node:
        case ast.Attribute(value=owner, attr=name):
            return any(f"{base.name}.{name}" in UNORDERED for info in module.classes_of(owner) for base in info.mro)
        case ast.Subscript() | ast.NamedExpr():
            sources = [node.value]
        case ast.Call(func=ast.Attribute(value=receiver)):
            sources = [receiver]
        case ast.Call(func=ast.Name("sorted" | "list")):  # these may hold inner dicts
            sources = node.args
        case ast.Call(func=ast.Name("map"), args=[ast.Attribute(value=receiver), *_]):
            sources = [receiver]
        case ast.BinOp():
            sources = [node.left, node.right]
        case ast.BoolOp():
            sources = node.values
        case ast.IfExp():
            sources = [node.body, node.orelse]
        case ast.Name() if _is_unordered_parameter(module, node):
            return True
        case ast.Name(name) if name not in followed_names:
            sources = values_of(module, node)
            followed_names |= {name}
        case _:
            return False
    return any(_comes_from_unordered(module, source, followed_names) for source in sources)


def _is_harmless(module, node):
    match parent := module.parents[node]:
        case ast.Attribute(attr=method):
            return method not in ORDERED_METHODS
        case ast.BinOp() | ast.BoolOp() | ast.IfExp() | ast.NamedExpr() if _is_unordered(module, parent):
            return True  # the result is checked in its turn
        case ast.Assign(targets=[target]) | ast.AnnAssign(target=target):
            return isinstance(target, ast.Name) or _comes_from_unordered(module, target)
        case ast.Call(func=ast.Name(function) | ast.Attribute(attr=function)) if function in UNORDERED_PARAMETERS:
            return set_order.parameter_of(module, node).name == UNORDERED_PARAMETERS[function]
    return set_order.is_harmless(module, node)


def _is_unordered_parameter(module, name):
    return any(UNORDERED_PARAMETERS.get(function.name) == name.id for function in module.functions_around(name))
