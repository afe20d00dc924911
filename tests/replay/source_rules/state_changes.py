"""Find code that changes the replicated state. Only the primary decides, so no backup would repeat such a change."""

import ast

from mypy.types import NoneType

from tests.replay.source_rules.local_names import values_of

RULE = "a decision changes the state"
REMEDY = "change a copy, or record the change in an event and apply it in projections/rooms/state"

STATE_MODULES = "projections.rooms.state.", "projections.rooms.directory.state.", "es.replication.deduplication."
CONTAINERS = "typing.MutableSequence", "typing.MutableMapping", "typing.MutableSet"
CHANGING_METHODS = {"pop", "popitem", "popleft", "setdefault"}
"""The other methods that change a container return None."""
CHANGING_FUNCTIONS = {"setattr", "delattr", "heappush", "heappop", "heapify", "insort"}


def find_violations(module):
    for node in module.nodes:
        changed = _changed_object(module, node)
        if changed is not None and _is_state(module, changed):
            yield node


def _changed_object(module, node):
    match node:
        case ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
            return node.value
        case ast.AugAssign(target=ast.Name() as name) if _is_container(module, name):
            return name
        case ast.Call(func=ast.Name(function) | ast.Attribute(attr=function)) if function in CHANGING_FUNCTIONS:
            return node.args[0]
        case ast.Call(func=ast.Attribute(value=receiver, attr=method)):
            if method in CHANGING_METHODS or isinstance(module.type_of(node), NoneType):
                return receiver
    return None


def _is_container(module, node):
    return any(info.has_base(base) for info in module.classes_of(node) for base in CONTAINERS)


def _is_state(module, node, followed_names=frozenset()):
    """Return whether an expression is an object of the state, something inside one, or a local name for either."""
    if any(info.fullname.startswith(STATE_MODULES) for info in module.classes_of(node)):
        return True
    match node:
        case ast.Subscript(slice=ast.Slice()) | ast.Call(func=ast.Attribute(attr="copy")):
            return False
        case ast.Attribute() | ast.Subscript() | ast.NamedExpr():
            sources = [node.value]
        case ast.Call(func=ast.Attribute(value=receiver)):
            sources = [receiver]
        case ast.BoolOp():
            sources = node.values
        case ast.IfExp():
            sources = [node.body, node.orelse]
        case ast.Name(name) if name not in followed_names:
            sources = values_of(module, node)
            followed_names |= {name}
        case _:
            return False
    return any(_is_state(module, source, followed_names) for source in sources)
