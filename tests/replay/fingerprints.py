"""Hash a function's code, ignoring its comments, docstrings and formatting, and the version of Python."""

import ast
from hashlib import sha256

_FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef
MODULE = "<module>"


def functions_in(scope, prefix=""):
    """Yield the qualified name and the node of each function and method. A nested function is part of the outer one."""
    for node in ast.iter_child_nodes(scope):
        if isinstance(node, _FUNCTIONS):
            yield prefix + node.name, node
        elif isinstance(node, ast.ClassDef):
            yield from functions_in(node, f"{prefix}{node.name}.")
        else:
            yield from functions_in(node, prefix)


def function_at(tree, line_number):
    """Return the name of the function that contains a line, or else MODULE."""
    for name, node in functions_in(tree):
        if node.lineno <= line_number <= node.end_lineno:
            return name
    return MODULE


def fingerprint(tree, name):
    """Return the hash of the functions with this name, of which a property may have several, or None without any."""
    nodes = [tree] if name == MODULE else [node for other, node in functions_in(tree) if other == name]
    return sha256(ascii(_to_plain(nodes)).encode()).hexdigest()[:12] if nodes else None


def _to_plain(value):
    """Unlike `ast.dump`, this omits the empty fields, of which each version of Python adds more."""
    if isinstance(value, list):
        return [_to_plain(item) for item in value if not _is_docstring(item)]
    if isinstance(value, ast.Constant):
        return repr(type(value.value)), value.value
    if not isinstance(value, ast.AST):
        return value
    fields = dict(ast.iter_fields(value))
    plain_fields = [(name, _to_plain(fields[name])) for name in sorted(fields)]
    return type(value).__name__, [(name, plain) for name, plain in plain_fields if plain not in (None, [])]


def _is_docstring(node):
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)
