"""Find reads of a set in its own order, which depends on the hash seed and on how the set was built.

Every use of a set counts as such a read, unless it is known to be harmless.
"""

import ast

from mypy.types import CallableType, Instance, TupleType, UnionType, get_proper_type

from tests.replay.source_rules.typed_source import classes_in

RULE = "a set is read in its own order"
REMEDY = "sort it without a key, use a dict, or declare the parameter, variable or result that receives it as a set"

SET_CLASSES = {"builtins.set", "builtins.frozenset", "typing.AbstractSet", "typing.MutableSet"}
IGNORE_ORDER = {"set", "frozenset", "any", "all", "len", "bool", "isinstance", "type"}
IGNORE_ORDER_WITHOUT_KEY = {"sorted", "min", "max"}
UNIQUE_KEYS = {"transaction_sort_key"}
"""Sort keys without ties, which would keep the original order."""
KEEP_ORDER = {"map", "filter", "list", "tuple", "chain"}


def find_violations(module):
    for node in module.read_expressions():
        if _is_set(module.type_of(node)) and not is_harmless(module, node):
            yield node


def is_harmless(module, node):
    if ast.unparse(node) in ("set()", "frozenset()"):
        return True
    match parent := module.parents[node]:
        case ast.Attribute(attr=method):
            return method not in ("pop", "__iter__")
        case ast.BinOp():
            return _is_set(module.type_of(parent))
        case ast.Compare() | ast.UnaryOp() | ast.Expr() | ast.If() | ast.While() | ast.Assert() | ast.Subscript():
            return True
        case ast.IfExp(test=test) if node is test:
            return True
        case ast.comprehension(ifs=conditions) if node in conditions:
            return True
        case ast.BoolOp(op=ast.And(), values=values) if node is not values[-1]:  # it is the result only if it is empty
            return True
        case ast.BoolOp() | ast.IfExp() | ast.NamedExpr():
            return _is_set(module.type_of(parent)) or is_harmless(module, parent)
    return _is_order_dropped(module, node) or _contains_set(_receiving_type(module, node))


def _is_order_dropped(module, node):
    """Return whether the members of `node` end in a value that does not depend on their order."""
    match parent := module.parents[node]:
        case ast.comprehension() | ast.Starred():
            collection = module.parents[parent]
            return isinstance(collection, ast.Set | ast.SetComp) or _is_order_dropped(module, collection)
        case ast.Call(func=ast.Attribute(value=receiver, attr=method)):
            return _is_set(module.type_of(receiver)) and method != "add"
        case ast.Call(func=ast.Name("sum")):  # sums of floats and of lists depend on the order
            return [info.fullname for info in module.classes_of(parent)] == ["builtins.int"]
        case ast.Call(func=ast.Name(name)) if name in IGNORE_ORDER_WITHOUT_KEY:
            return all(ast.unparse(each.value) in UNIQUE_KEYS for each in parent.keywords if each.arg == "key")
        case ast.Call(func=ast.Name(name)) if name in KEEP_ORDER:
            return _is_order_dropped(module, parent)
        case ast.Call(func=ast.Name(name)):
            return name in IGNORE_ORDER
    return False


def _receiving_type(module, node):
    """Return the type of the variable, parameter, result or container that receives a value, or None."""
    match parent := module.parents[node]:
        case ast.Assign(targets=[ast.Tuple(elts=targets)]):
            return [module.type_of(target) for target in targets] if isinstance(node, ast.Tuple) else None
        case ast.Assign(targets=[target, *_]) | ast.AnnAssign(target=target) | ast.AugAssign(target=target):
            return module.type_of(target.value if isinstance(target, ast.Subscript) else target)
        case ast.Return() | ast.Yield():
            return module.return_type_at(parent)
        case ast.Call() | ast.keyword():
            parameter = parameter_of(module, node)
            return parameter and parameter.typ
        case ast.Tuple(elts=items):
            return _item_type(_receiving_type(module, parent), items.index(node))
        case ast.List() | ast.Dict() | ast.Set() | ast.ListComp() | ast.DictComp() | ast.SetComp() | ast.GeneratorExp():
            return module.type_of(parent)
    return None


def _item_type(tuple_type, index):
    if isinstance(tuple_type, list):
        return tuple_type[index]
    tuple_type = get_proper_type(tuple_type)
    return tuple_type.items[index] if isinstance(tuple_type, TupleType) else tuple_type


def parameter_of(module, argument):
    """Return mypy's description of the parameter that receives an argument, or None."""
    parent = module.parents[argument]
    call = module.parents[parent] if isinstance(parent, ast.keyword) else parent
    signature = module.type_of(call.func)
    if not isinstance(signature, CallableType):
        return None
    if isinstance(parent, ast.keyword):
        return signature.argument_by_name(parent.arg)
    return signature.argument_by_position(call.args.index(argument))


def _is_set(mypy_type):
    return any(info.fullname in SET_CLASSES for info in classes_in(mypy_type))


def _contains_set(mypy_type):
    match get_proper_type(mypy_type):
        case Instance(args=parts) | UnionType(items=parts) | TupleType(items=parts):
            return _is_set(mypy_type) or any(map(_contains_set, parts))
    return False
