"""Python's syntax trees, joined by position with the types that mypy infers."""

import ast
from pathlib import Path

from mypy import build
from mypy.modulefinder import BuildSource
from mypy.nodes import Decorator, FuncDef
from mypy.options import Options
from mypy.server.subexpr import get_subexpressions
from mypy.types import Instance, TupleType, UnionType, get_proper_type

TYPED_SHARE_MIN = 0.95
"""Of all calls. The others are in code that mypy considers unreachable."""


class TypedModule:
    def __init__(self, path, mypy_file, types_by_expression):
        text = Path(path).read_text(encoding="utf-8")
        self.path = path
        self.lines = text.split("\n")
        self.nodes = list(ast.walk(ast.parse(text)))
        self.parents = {child: node for node in self.nodes for child in ast.iter_child_nodes(node)}
        self._types = {}
        for expression in get_subexpressions(mypy_file):
            if expression in types_by_expression:  # a comprehension shares its position with an untyped generator
                position = expression.line, expression.column, expression.end_line, expression.end_column
                self._types[position] = types_by_expression[expression]
        self._signatures = {}
        for _, symbol, _ in mypy_file.local_definitions():
            function = symbol.node.func if isinstance(symbol.node, Decorator) else symbol.node
            if isinstance(function, FuncDef):
                self._signatures[function.line] = function.type

    def read_expressions(self):
        """Yield all expressions but the targets of assignments and of `del`."""
        for node in self.nodes:
            if isinstance(node, ast.expr) and not isinstance(getattr(node, "ctx", None), ast.Store | ast.Del):
                yield node

    def type_of(self, node):
        """Return mypy's type of an expression, or None."""
        parent = self.parents[node]
        start = parent if isinstance(parent, ast.FormattedValue) else node  # mypy moves it to its place in the f-string
        return get_proper_type(self._types.get((start.lineno, start.col_offset, node.end_lineno, node.end_col_offset)))

    def classes_of(self, node):
        """Return the classes of which an expression may be an instance."""
        return classes_in(self.type_of(node))

    def functions_around(self, node):
        """Yield the functions that contain a node, from the innermost."""
        while node := self.parents.get(node):
            if isinstance(node, ast.FunctionDef):
                yield node

    def return_type_at(self, node):
        """Return the declared result of the function that contains a node, or None."""
        function = next(self.functions_around(node))
        signature = self._signatures.get(function.lineno)
        if signature is None:  # a nested function is in no symbol table, but each use of its name has its type
            names = [each for each in ast.walk(self.parents[function]) if isinstance(each, ast.Name)]
            signature = next((self.type_of(name) for name in names if name.id == function.name), None)
        return getattr(signature, "ret_type", None)


def classes_in(mypy_type):
    match get_proper_type(mypy_type):
        case UnionType(items=items):
            return [info for item in items for info in classes_in(item)]
        case Instance(type=info) | TupleType(partial_fallback=Instance(type=info)):
            return [info]
    return []


def load_modules(paths):
    """Infer the types of these files. Their paths are relative to the repository, which is the current directory."""
    options = Options()
    options.export_types = True
    options.preserve_asts = True
    options.incremental = False  # a cached module has no expressions
    options.cache_dir = "/dev/null"
    options.native_parser = False  # its columns differ from Python's after a character outside ASCII
    names = {path: path.removesuffix(".py").removesuffix("/__init__").replace("/", ".") for path in paths}
    result = build.build([BuildSource(path, name) for path, name in names.items()], options)
    modules = [TypedModule(path, result.files[name], result.types) for path, name in names.items()]

    call_types = [module.type_of(node) for module in modules for node in module.nodes if isinstance(node, ast.Call)]
    typed_count = sum(call_type is not None for call_type in call_types)
    assert typed_count >= TYPED_SHARE_MIN * len(call_types), (
        f"only {typed_count} of {len(call_types)} calls have a type; adapt {__file__} to this version of mypy"
    )
    return modules
