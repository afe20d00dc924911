"""Every Python name, command, option and HTTP address that the user docs show exists.

To check this code against the docs of a release, set USER_DOCS to a checkout of that release.
"""

import ast
import builtins
import inspect
import os
import re
from contextlib import closing
from dataclasses import replace
from http import HTTPStatus
from importlib import import_module
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qs, urlsplit

import pytest
from prometheus_client import CollectorRegistry
from starlette.routing import Route

import aulario
from nodes.config.web_proxy import WebConfig
from nodes.process.exporter import HttpExporter
from ops.chat.bootstrap import ensure_chat_directory
from ops.cli import VERBS
from ops.config.directory import prepare_cluster
from ops.web import process, server
from ops.web.api import python_client
from ops.web.api.app import ENDPOINTS
from ops.web.readiness import READY_PATH
from ops.web.security_middleware import API_PATH
from tests.contract import user_docs
from tests.contract.command_lines import OPTION, all_commands, find_unknown_option, find_unknown_word
from tests.contract.python_names import PACKAGES, NameChecker, member_names
from tests.contract.user_docs import Address

ROOT = Path(os.environ.get("USER_DOCS") or Path(__file__).parents[2])
PAGES = {page.name: page for page in user_docs.read_pages(ROOT)}
PYTHON_PAGE = "docs/reference/python.md"

# The modules whose classes and functions a page names without their module.
MODULES_BY_PAGE = {
    PYTHON_PAGE: ["aulario"],
    "docs/develop/new-application.md": ["es.machine", "es.replication.effects"],
    "docs/use/messages.md": ["nodes.chat.clients"],
}

# Options of other programs that the pages name without the program.
FOREIGN_OPTIONS = {"-k", "-chat", "--prefix", "--retry", "--standalone"}
PAGES_ABOUT_TESTS = ("docs/internals/", "docs/develop/contributing.md")


def test_examples_use_existing_names_and_arguments():
    found, missing = set(), []
    for page in PAGES.values():
        checker = NameChecker()  # a page's later blocks use the imports of its first
        for language, code in page.blocks:
            if language == "python":
                checker.visit(ast.parse(code))
        found |= checker.found
        missing += [f"{page.name}: {name}" for name in checker.missing]
    assert missing == []
    assert found >= {"es.machine.Accepted", "aulario.open_log", "Receipt.seq", "SectionResult.rooms", "User.login"}


def test_dotted_names_in_the_text_exist():
    checker = NameChecker()
    for page in PAGES.values():
        for span in page.spans:
            match = re.match(rf"(?:{'|'.join(PACKAGES)})(?:\.\w+)+", span)
            if match and not match[0].endswith((".toml", ".service", ".target")):
                checker.resolve(match[0])
    assert checker.missing == []
    assert "nodes.rooms.clients.faculty_connection.FacultyConnection" in checker.found


def public_definitions(module_names):
    """Return the name and value of each of the modules' public names, and of each member of their classes."""
    definitions = []
    for module in map(import_module, module_names):
        for name in getattr(module, "__all__", None) or dir(module):
            value = getattr(module, name)
            definitions.append((name, value))
            if isinstance(value, type) and value.__module__.startswith(PACKAGES):
                definitions += [(member, getattr(value, member, None)) for member in member_names(value)]
    return [(name, value) for name, value in definitions if not name.startswith("_")]


def parameters_of(value):
    if inspect.isfunction(value) or (isinstance(value, type) and not issubclass(value, BaseException)):
        return set(inspect.signature(value).parameters)
    return set()


@pytest.mark.parametrize("page_name", MODULES_BY_PAGE)
def test_classes_and_calls_in_the_text_exist(page_name):
    definitions = public_definitions(MODULES_BY_PAGE[page_name])
    spans = [span for span in PAGES[page_name].spans if re.fullmatch(r"([A-Z][a-z]+){2,}|\w+\(.*\)", span)]
    missing = []
    for span in spans:
        name = span.partition("(")[0]
        keywords = set(re.findall(r"(\w+)=", span))
        candidates = [value for defined_name, value in definitions if defined_name == name]
        if not hasattr(builtins, name) and not any(keywords <= parameters_of(value) for value in candidates):
            missing.append(span)
    assert missing == []
    assert spans


def test_arguments_and_fields_in_the_text_of_the_python_page_exist():
    known = set(dir(builtins))
    for name, value in public_definitions(["aulario"]):
        known |= {name, *parameters_of(value)}
    names = {span.partition("=")[0] for span in PAGES[PYTHON_PAGE].spans if re.fullmatch(r"[A-Z]?[a-z_]+(=.*)?", span)}
    assert names - known - {"aulario", "answer_ms", "date", "datetime"} == set()
    assert {"include_ended", "change_id", "Refused"} <= names


def test_tables_of_the_python_page_match_the_interface():
    page = PAGES[PYTHON_PAGE]
    connecting, booking = user_docs.tables(page, "argument")
    assert {name for names, _ in connecting for name in names} - parameters_of(aulario.connect) == set()
    booking_arguments = {name for names, _ in booking for name in names}
    assert booking_arguments - parameters_of(aulario.Client.book) == {"on"}
    assert "on" in parameters_of(aulario.Client.change) & parameters_of(aulario.Client.release)

    [methods] = user_docs.tables(page, "method")
    for calls, effect, statuses in methods:
        method = getattr(aulario.Client, calls[0].partition("(")[0])
        assert {span.partition("=")[0] for span in effect} - parameters_of(method) == set()
        assert set(statuses) - set(aulario.Status.__members__) == set()

    [classes] = user_docs.tables(page, "class")
    for [name], fields in classes:
        assert set(fields) - member_names(getattr(aulario, name)) == set(), name


def test_commands_exist_with_their_options():
    lines = []
    for page in PAGES.values():
        lines += [(page.name, line) for line in user_docs.command_lines(page)]
        # The text often omits `aulario`, as in `replay --quick`.
        lines += [(page.name, span) for span in page.spans if span.split()[0] in VERBS and " --" in span]
    assert [f"{name}: {word} in {line!r}" for name, line in lines if (word := find_unknown_word(line))] == []
    assert {"web token revoke", "replay --quick", "restore copy/backup --dir cluster"} <= {line for _, line in lines}
    assert len(lines) > 400


def test_options_without_a_command_exist_in_some_command():
    commands = [command for _, command in all_commands()]
    spans = set()
    for page in PAGES.values():
        if not page.name.startswith(PAGES_ABOUT_TESTS):
            spans |= {span for span in page.spans if OPTION.match(span) and span.split()[0] not in FOREIGN_OPTIONS}
    missing = [span for span in spans if all(find_unknown_option(command, span.split()) for command in commands)]
    assert missing == []
    assert "--release-missing" in spans


@pytest.fixture(scope="module")
def web_routes(tmp_path_factory):
    """Return the path, methods and query parameters of each route. The pages do not declare their parameters."""
    directory = tmp_path_factory.mktemp("cluster")
    config = replace(prepare_cluster(directory, faculties=1, overrides={}), web=WebConfig(public_timetable=True))
    ensure_chat_directory(config, directory)
    apps = process._build_apps(directory, config, process.LogFollower(config))
    with patch.object(server, "Starlette", wraps=server.Starlette) as application:
        server.build_asgi_app(apps, process.UserSessions(config, directory))

    routes = [(READY_PATH, {"GET"}, None)]  # served by a middleware
    for route in application.call_args.kwargs["routes"]:
        # A route that takes any path would hide a missing page.
        if isinstance(route, Route) and ":path}" not in route.path:
            routes.append((route.path, route.methods, None))
    for endpoint in ENDPOINTS:
        paths = {endpoint.path.replace("{function}", name) for name in ("{function}", *python_client._FUNCTIONS)}
        routes += [(API_PATH + path, {endpoint.method}, set(endpoint.fields)) for path in paths]
    return routes


@pytest.fixture(scope="module")
def exporter():
    with closing(HttpExporter("127.0.0.1", 0, status=dict, registry=CollectorRegistry())) as exporter:
        yield exporter


def is_web_address(address, routes):
    url = urlsplit(address.target)
    is_prefix = url.path.endswith("/") or url.path == API_PATH
    for path, methods, parameters in routes:
        if is_prefix and path.startswith(url.path):
            return True
        pattern = re.sub(r"\\\{(?!function)[\w:]+\\\}", "[^/]+", re.escape(path))
        if not re.fullmatch(pattern, url.path) or address.method not in (None, *methods):
            continue
        if parameters is None or parse_qs(url.query, keep_blank_values=True).keys() - {"$POSITION"} <= parameters:
            return True
    return False


def test_addresses_are_served(web_routes, exporter):
    found, missing = set(), []
    for page in PAGES.values():
        for address in user_docs.addresses(page):
            found.add(address)
            if address.server != "health" and is_web_address(address, web_routes):
                continue
            if address.server != "web" and exporter.answer(address.target)[0] != HTTPStatus.NOT_FOUND:
                continue
            missing.append(f"{page.name}: {address.method or 'any method'} {address.target}")
    assert missing == []
    assert found >= {
        Address("/api/imports/{id}", "DELETE"),
        Address("/api/corrections/ticket-4711", "PUT", "web"),
        Address("/entrar/oidc/callback"),
        Address("/pedir/aula", server="web"),
        Address("/livez", server="health"),
    }


def test_api_parameters_without_a_route_exist_in_some_route():
    names = {name for page in PAGES.values() for name in user_docs.api_parameters(page)}
    assert names - {name for endpoint in ENDPOINTS for name in endpoint.fields} == set()
    assert {"plan", "keep_rooms"} <= names
