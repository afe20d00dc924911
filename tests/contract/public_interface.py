"""List the public interface: `python -m tests.contract.public_interface VERSION` adds what is new to `released/`."""

import ast
import inspect
import re
import sys
from collections.abc import Iterator
from dataclasses import replace
from enum import EnumType
from pathlib import Path
from pkgutil import resolve_name
from tempfile import TemporaryDirectory
from types import FunctionType, MethodType
from unittest.mock import patch

import click
from starlette.routing import BaseRoute, Route, WebSocketRoute

import aulario
from nodes.config.web_proxy import WebConfig
from ops.chat.bootstrap import ensure_chat_directory
from ops.cli import cli
from ops.config.directory import prepare_cluster
from ops.web import process, server
from ops.web.api.app import ENDPOINTS
from ops.web.requester_routes import RequesterRoutes
from ops.web.security_middleware import API_PATH

RELEASED = Path(__file__).with_name("released")
REPOSITORY = Path(__file__).parents[2]
EXAMPLE_IMPORT = re.compile(r"^ *(from (?:es|projections|nodes|ops)\b[\w.]* import (?:\([^)]*\)|.*))", re.MULTILINE)


def read_released(name: str) -> list[str]:
    return (RELEASED / f"{name}.txt").read_text(encoding="utf-8").splitlines()


def public_names(root: Path = REPOSITORY) -> Iterator[str]:
    """Yield what `aulario` exports and what the manual's examples import, with the members of their classes."""
    paths = [f"aulario:{name}" for name in aulario.__all__]
    for file in sorted((*root.glob("README.md"), *root.glob("docs/**/*.md"), *root.glob("docs/**/*.py"))):
        for line in EXAMPLE_IMPORT.findall(file.read_text(encoding="utf-8")):
            [statement] = ast.parse(line).body
            names = [alias.name for alias in statement.names]
            __import__(statement.module, fromlist=names)  # a name may be a submodule that is not loaded yet
            paths += [f"{statement.module}:{name}" for name in names]
    for path in paths:
        yield _with_signature(path)
        if inspect.isclass(cls := resolve_name(path)):
            yield from (_with_signature(f"{path}.{member}") for member in _class_members(cls))


def _defined_names(statements: list[ast.stmt]) -> list[str]:
    names = []
    for statement in statements:
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names.append(statement.name)
        elif isinstance(statement, ast.Assign | ast.AnnAssign):
            for target in getattr(statement, "targets", None) or [statement.target]:
                names += [node.id for node in getattr(target, "elts", [target]) if isinstance(node, ast.Name)]
    return [name for name in names if not name.startswith("_")]


def _class_members(cls: type) -> list[str]:
    """Return the names that a class defines in its body or assigns to `self`."""
    try:
        [definition] = ast.parse(inspect.getsource(cls)).body
    except OSError, TypeError:  # created by a call, such as NewType
        return []
    attributes = [
        node.attr
        for node in ast.walk(definition)
        if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and ast.unparse(node.value) == "self"
    ]
    return _defined_names(definition.body) + [name for name in attributes if not name.startswith("_")]


def _with_signature(path: str) -> str:
    """Append the parameters of a function or class to its path, without annotations and with `...` for defaults."""
    try:
        value = resolve_name(path)
        if isinstance(value, EnumType) or not isinstance(value, FunctionType | MethodType | type):
            return path
        parameters = inspect.signature(value).parameters.values()
    except AttributeError, ValueError:  # an instance attribute, or a built-in constructor
        return path
    bare = [p.replace(annotation=p.empty, default=p.empty if p.default is p.empty else ...) for p in parameters]
    return path + str(inspect.Signature(bare)).replace("=Ellipsis", "=...")


def tuple_lengths(names: list[str]) -> Iterator[str]:
    for path in (line.partition("(")[0] for line in names if "(" in line):
        if inspect.isclass(cls := resolve_name(path)) and hasattr(cls, "_fields"):
            yield f"{path} {len(cls(*range(len(cls._fields))))}"


def commands(command: click.Command = cli, name: str = "aulario") -> Iterator[str]:
    """Yield each command, followed by a line for each of its arguments, options and choices."""
    yield name
    arguments = [parameter for parameter in command.params if isinstance(parameter, click.Argument)]
    yield from (f"{name} ARGUMENT{number}" for number in range(1, len(arguments) + 1))
    for option in (parameter for parameter in command.params if isinstance(parameter, click.Option)):
        for flag in (*option.opts, *option.secondary_opts):
            yield f"{name} {flag}" if option.is_flag or option.count else f"{name} {flag} VALUE"
        yield from (f"{name} {option.opts[-1]}={choice}" for choice in getattr(option.type, "choices", ()))
    if isinstance(command, click.Group):
        context = click.Context(command)
        for child in command.list_commands(context):
            yield from commands(command.get_command(context, child), f"{name} {child}")


def routes(directory: Path) -> Iterator[str]:
    """Yield the HTTP routes of a new cluster in `directory` with the chat and the public timetable."""
    config = replace(prepare_cluster(directory, faculties=1, overrides={}), web=WebConfig(public_timetable=True))
    ensure_chat_directory(config, directory)
    parts = process._build_apps(directory, config, process.LogFollower(config))
    with patch.object(server, "Starlette", wraps=server.Starlette) as application:
        server.build_asgi_app(parts, process.UserSessions(config, directory))
    yield from _describe_routes(application.call_args.kwargs["routes"])
    yield from (f"{endpoint.method} {API_PATH}{endpoint.path}" for endpoint in ENDPOINTS)


def _describe_routes(table: list[BaseRoute]) -> Iterator[str]:
    for route in table:
        if isinstance(route, Route):
            yield from (f"{method} {route.path}" for method in sorted(route.methods - {"HEAD"}))
        elif isinstance(route, WebSocketRoute):
            yield f"WEBSOCKET {route.path}"
        elif isinstance(route, RequesterRoutes):
            yield from (f"{line} for requesters" for line in _describe_routes(route._router.routes))


def record_release(release: str) -> None:
    names = list(public_names())
    with TemporaryDirectory() as directory:
        lists = {
            release: names,
            "tuple_lengths": list(tuple_lengths(names)),
            "commands": list(commands()),
            "routes": list(routes(Path(directory))),
        }
    known = {line for file in RELEASED.glob("*.txt") for line in read_released(file.stem)}
    for name, lines in lists.items():
        with (RELEASED / f"{name}.txt").open("a", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in dict.fromkeys(lines) if line not in known)


if __name__ == "__main__":
    record_release(*sys.argv[1:])
