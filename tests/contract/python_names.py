"""Look up the project's names that a Python program uses, without running the program.

Values are followed through type annotations, so `client.book(...).rooms` is found too. mypy would need a minute.
"""

import ast
import inspect
from collections.abc import Iterable
from dis import get_instructions
from pkgutil import resolve_name
from typing import NamedTuple, get_args, get_origin, get_type_hints

PACKAGES = ("aulario", "es", "nodes", "ops", "projections")


class Instance(NamedTuple):
    """A value of which only the type is known."""

    type: object


class Method(NamedTuple):
    function: object


class NameChecker(ast.NodeVisitor):
    """Collects the names that exist in `found`, and the other names and the invalid calls in `missing`.

    Visiting an expression returns its value, or None if the value is unknown or not the project's.
    """

    def __init__(self):
        self.variables = {}
        self.found = set()
        self.missing = []

    def resolve(self, dotted_name):
        if dotted_name.partition(".")[0] not in PACKAGES:
            return None
        try:
            value = resolve_name(dotted_name)
        except ImportError, AttributeError:
            self.missing.append(dotted_name)
            return None
        self.found.add(dotted_name)
        return value

    def visit_Import(self, node):
        for alias in node.names:
            self.variables[alias.asname or alias.name] = self.resolve(alias.name)

    def visit_ImportFrom(self, node):
        for alias in node.names:
            self.variables[alias.asname or alias.name] = self.resolve(f"{node.module}.{alias.name}")

    def visit_Name(self, node):
        return self.variables.get(node.id)

    def visit_Await(self, node):
        return self.visit(node.value)

    def visit_Tuple(self, node):
        return [self.visit(element) for element in node.elts]

    def visit_Assign(self, node):
        self._bind(node.targets[0], self.visit(node.value))

    def visit_withitem(self, node):
        self._bind(node.optional_vars, self.visit(node.context_expr))

    def visit_ExceptHandler(self, node):
        exception = node.type and self.visit(node.type)
        self.variables[node.name] = Instance(exception)
        for statement in node.body:
            self.visit(statement)

    def visit_For(self, node):
        values = self.visit(node.iter)
        element = None
        if isinstance(values, Instance):
            container = get_origin(values.type)
            if isinstance(container, type) and issubclass(container, Iterable):
                element = Instance(get_args(values.type)[0])
        self._bind(node.target, element)
        for statement in node.body:
            self.visit(statement)

    def visit_Attribute(self, node):
        owner = self.visit(node.value)
        if inspect.ismodule(owner):
            return self.resolve(f"{owner.__name__}.{node.attr}")
        cls = owner.type if isinstance(owner, Instance) else owner
        if not isinstance(cls, type) or cls.__module__.partition(".")[0] not in PACKAGES:
            return None
        if node.attr not in member_names(cls):
            self.missing.append(f"{cls.__name__}.{node.attr}")
            return None
        self.found.add(f"{cls.__name__}.{node.attr}")
        member = inspect.getattr_static(cls, node.attr, None)
        if inspect.isfunction(member) and isinstance(owner, Instance):
            return Method(member)
        return _annotated_value(cls, node.attr)

    def visit_Call(self, node):
        callee = self.visit(node.func)
        for argument in (*node.args, *node.keywords):
            self.visit(argument)
        arguments = list(node.args)
        if isinstance(callee, Method):
            callee = callee.function
            arguments.insert(0, "self")
        if not callable(callee):
            return None
        try:
            inspect.signature(callee).bind(*arguments, **{keyword.arg: None for keyword in node.keywords})
        except TypeError as error:
            self.missing.append(f"{ast.unparse(node.func)}(): {error}")
        except ValueError:  # an exception class without a constructor of its own has no signature
            pass
        return Instance(callee) if isinstance(callee, type) else _annotated_value(callee, "return")

    def _bind(self, target, value):
        if isinstance(target, ast.Name):
            self.variables[target.id] = value
        elif isinstance(target, ast.Tuple):
            values = value if isinstance(value, list) else [None] * len(target.elts)
            for element, element_value in zip(target.elts, values, strict=True):
                self._bind(element, element_value)


def member_names(cls):
    """Return the names that a class and its bases define, declare, or assign in their methods."""
    names = set(dir(cls))
    for base in cls.__mro__:
        names.update(inspect.get_annotations(base))
        for method in filter(inspect.isfunction, vars(base).values()):
            names.update(step.argval for step in get_instructions(method) if step.opname == "STORE_ATTR")
    return names


def _annotated_value(owner, name):
    annotation = get_type_hints(owner).get(name)
    return None if annotation is None else Instance(annotation)
