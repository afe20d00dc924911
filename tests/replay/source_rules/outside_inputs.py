"""Find values that come from neither a command nor the log, and so differ between servers or between runs.

Every use of an imported name counts as such a value, unless it is known to be deterministic.
"""

import ast

from mypy.types import FunctionLike, TypeType

from tests.replay.source_rules.typed_source import classes_in

RULE = "a value comes from a clock, a random source, the environment, hash() or id()"
REMEDY = (
    "take it from the command or the log's time, or use a seed or hashlib; "
    "if an import is deterministic, add it to DETERMINISTIC in outside_inputs.py"
)

DETERMINISTIC = (
    "es", "projections", "abc", "array", "bisect", "collections", "contextlib", "copy", "dataclasses", "datetime",
    "difflib", "enum", "fractions", "functools", "hashlib", "heapq", "itertools", "json", "math", "msgpack", "operator",
    "re", "struct", "types", "typing", "unicodedata", "uuid.NAMESPACE_OID", "uuid.UUID", "uuid.uuid5", "zlib",
    "zoneinfo.ZoneInfo", "zoneinfo.ZoneInfoNotFoundError",
)  # fmt: skip
BUILTINS = {"hash", "id", "open", "input", "__import__"}
CLOCK_METHODS = {"now", "utcnow", "today"}
ZONE_POSITIONS = {"astimezone": 0, "fromtimestamp": 1}
"""The methods that use the machine's time zone unless they get one, with the position of that argument."""


def find_violations(module):
    imports = _imported_names(module)
    for node in module.read_expressions():
        match node:
            case ast.Name(name) if name in imports:
                is_outside = not _is_deterministic(module, node, imports[name])
            case ast.Name(name):
                is_outside = name in BUILTINS
            case ast.Attribute(value=owner, attr=name):
                is_outside = name == "__hash__" or (_is_date(module, owner) and _reads_clock_or_zone(module, node))
            case _:
                is_outside = False
        if is_outside:
            yield node


def _imported_names(module):
    """Return the full name of everything that a module imports, by its local name."""
    names = {}
    for node in module.nodes:
        if isinstance(node, ast.Import):
            for alias in node.names:
                package = alias.name.partition(".")[0]
                names[alias.asname or package] = alias.name if alias.asname else package
        elif isinstance(node, ast.ImportFrom):
            names |= {alias.asname or alias.name: f"{node.module}.{alias.name}" for alias in node.names}
    return names


def _is_deterministic(module, node, full_name):
    while isinstance(module.parents[node], ast.Attribute):
        node = module.parents[node]
        full_name += f".{node.attr}"
    if full_name == "random.Random":
        return _is_annotation(module, node) or _has_argument(module, node, 0, "x")
    return any(f"{full_name}.".startswith(f"{name}.") for name in DETERMINISTIC)


def _is_annotation(module, node):
    while isinstance(parent := module.parents[node], ast.expr):
        node = parent
    return node in (getattr(parent, "annotation", None), getattr(parent, "returns", None))


def _is_date(module, node):
    """Return whether an expression is the class `date` or `datetime`, or an instance of either."""
    match module.type_of(node):
        case FunctionLike() as constructor if constructor.is_type_obj():
            classes = [constructor.type_object()]
        case TypeType(item=instance) | instance:
            classes = classes_in(instance)
    return any(info.has_base("datetime.date") for info in classes)


def _reads_clock_or_zone(module, method):
    if method.attr in ZONE_POSITIONS:
        return not _has_argument(module, method, ZONE_POSITIONS[method.attr], "tz")
    return method.attr in CLOCK_METHODS


def _has_argument(module, function, position, name):
    """Return whether `function` is called here with an argument other than a literal None."""
    call = module.parents[function]
    if not isinstance(call, ast.Call) or call.func is not function:
        return False
    values = call.args[position : position + 1] + [keyword.value for keyword in call.keywords if keyword.arg == name]
    return any(ast.unparse(value) != "None" for value in values)
