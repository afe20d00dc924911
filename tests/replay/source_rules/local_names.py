"""Find what a local name may refer to."""

import ast


def values_of(module, name):
    """Yield the expressions that are assigned to a local name, or whose members are."""
    for function in module.functions_around(name):
        for node in ast.walk(function):
            match node:
                case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple(elts=values)):
                    assignments = zip(targets, values, strict=False)
                case ast.Assign():
                    assignments = [(target, node.value) for target in node.targets]
                case ast.AnnAssign() | ast.NamedExpr() if node.value:
                    assignments = [(node.target, node.value)]
                case ast.For() | ast.comprehension():
                    assignments = [(node.target, node.iter)]
                case _:
                    continue
            yield from (value for target, value in assignments if _binds(target, name.id))


def _binds(target, name):
    if isinstance(target, ast.Tuple):
        return any(_binds(item, name) for item in target.elts)
    return isinstance(target, ast.Name) and target.id == name
