"""Every command has help with an example, and the examples are valid."""

import re
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

from ops.cli import VERBS, cli
from tests.contract.command_lines import all_commands, find_unknown_word

REPOSITORY = Path(__file__).parents[2]
EXPECTED = {
    "demo", "up", "server", "witness", "faculty", "request", "status", "switchover", "backup", "restore", "init",
    "join", "add-reserve", "replace-machine", "accept-machine",
    "replace-witness", "config validate", "config show", "config ports",
    "log tail", "log show", "log verify", "log checkpoint", "log export",
    "audit check", "drill kill-primary", "drill freeze", "drill partition", "drill rolling-restart",
    "tour", "sim", "report", "replay", "prometheus", "allocations", "explain", "release", "term list", "term close",
    "term dates", "term use", "term zone", "upgrade finish",
    "room check", "room close", "room move", "room reopen", "room swap", "room list", "room use", "room week",
    "room undo", "room edit",
    "program list", "term open", "today", "dismiss", "settle", "change", "import", "undo-import",
    "term between",
    "term rules", "approve", "reject", "people add", "people list", "people remove", "people unbind",
    "people erase", "erase",
    "chat user", "chat censor", "chat advertise", "chat trace", "chat part", "chat standby",
    "chat group add", "chat group remove", "chat group list", "chat person add", "chat person remove",
    "chat person join", "chat person leave", "chat person show", "chat person list", "chat person link",
    "engine fill", "engine serve", "metrics", "mail test",
    "keys new", "keys list", "keys allow", "keys revoke", "keys rotate", "web link", "web oidc",
    "web calendar new", "web calendar list", "web calendar revoke",
    "web token new", "web token list", "web token revoke",
}  # fmt: skip

ALL = dict(all_commands())


def test_cli_has_exactly_the_expected_commands() -> None:
    assert {name for name, command in ALL.items() if not isinstance(command, click.Group)} == EXPECTED


@pytest.mark.parametrize("name", sorted(ALL))
def test_help_of_every_subcommand_starts_with_a_usage_example(name: str) -> None:
    _, examples, description, *_ = ALL[name].get_help(click.Context(ALL[name])).split("\n\n")
    assert re.match(rf"  Examples?:\n(.*\n)*\s+.*aulario {re.escape(name)}\b", examples)
    assert len(description) > 20
    assert not description.startswith("Options:")
    assert " ".join(description.split()).startswith(ALL[name].get_short_help_str().removesuffix("."))


def test_the_main_help_lists_every_command_once_by_purpose() -> None:
    text = cli.get_help(click.Context(cli))
    assert text.split("\n\n")[1].startswith("  Examples:")
    sections = dict(re.findall(r"^(\w[\w ]+):\n((?:  .*\n?)+)", text, re.MULTILINE))
    names_by_heading = {heading: re.findall(r"^  (\w\S*)", rows, re.MULTILINE) for heading, rows in sections.items()}
    assert sorted(name for names in names_by_heading.values() for name in names) == sorted(VERBS)
    assert "request" in names_by_heading["Allocate rooms"]
    assert "status" in names_by_heading["Operate a cluster"]


@pytest.mark.parametrize("column", ["epoch", "seq", "in_sync"])
def test_the_help_of_status_explains_the_replication_columns(column: str) -> None:
    assert re.search(rf"^  {column}  +\w", ALL["status"].get_help(click.Context(ALL["status"])), re.MULTILINE)


@pytest.mark.parametrize("name", sorted(ALL))
def test_every_option_is_explained(name: str) -> None:
    options = [parameter for parameter in ALL[name].params if isinstance(parameter, click.Option)]
    assert [option.name for option in options if not option.help] == []


@pytest.mark.parametrize("name", sorted(VERBS))
def test_command_summaries_in_the_main_help_are_short(name: str) -> None:
    assert len(VERBS[name].summary) <= 70
    assert VERBS[name].summary.endswith(".")


def test_commands_page_lists_every_command() -> None:
    page = (REPOSITORY / "docs/reference/commands.md").read_text(encoding="utf-8")
    section = page.partition("## All commands")[2].partition("\n## ")[0]
    listed = set()
    for name, subcommands in re.findall(r"`aulario ([a-z -]+)`(?: \((.+?)\))?", section):
        listed |= {f"{name} {word}" for word in re.findall(r"`([a-z-]+)`", subcommands)} or {name}
    assert listed == EXPECTED


def documented() -> Iterator[tuple[str, str]]:
    """Yield (document, command line) for every `aulario …` outside the user docs, which tests/contract checks."""
    for path in (REPOSITORY / "CHANGELOG.md", REPOSITORY / "SECURITY.md", *sorted(REPOSITORY.glob("tests/*.md"))):
        text = path.read_text(encoding="utf-8")
        for line in re.findall(r"(?:^\s*\$? ?|`)(?:\.venv/bin/)?aulario ([a-z][^`\n]*)", text, re.MULTILINE):
            yield path.name, line


def examples() -> Iterator[tuple[str, str]]:
    """Yield (command name, command line) for every example in a help text."""
    for name, command in ALL.items():
        for line in re.findall(r"^\s+(?:\w+=\S+ )*aulario ([a-z].*)$", command.help or "", re.MULTILINE):
            yield name, line


@pytest.mark.parametrize(("source", "line"), [*documented(), *examples()])
def test_every_command_and_option_that_is_documented_exists(source: str, line: str) -> None:
    arguments = line.partition(" | ")[0]  # options after a pipe belong to another program
    assert find_unknown_word(arguments) is None
