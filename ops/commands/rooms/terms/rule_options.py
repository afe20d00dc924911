"""The options that set rules, and the lines that show them."""

from collections.abc import Callable, Iterator
from typing import Any

import click

from ops.commands.terminal.options import NAME
from ops.config.command_lines import pasteable_option
from ops.services.terms.term_rules import format_opening_hours, parse_opening_hours
from ops.text.formatting import printable_text
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    LONGEST_HOURS,
    NOTICE_HOURS,
    OPEN_TO,
    PENDING_MAX,
    TermRules,
)

_EMPTY_VALUES = {"hours": "any", "request_rooms": "all", "without_approval": "none"}
_FLAGS = {"lock_past": "lock-past", "published": "publish"}
_LIMITS = ("longest_hours", "days_ahead")


def _names_option(name: str, help_text: str) -> Callable[[Any], Any]:
    def split_names(_context: click.Context, option: click.Parameter, texts: tuple[str, ...]) -> tuple[str, ...] | None:
        if texts == (_EMPTY_VALUES[str(option.name)],):
            return ()
        return tuple(filter(None, (name.strip() for text in texts for name in text.split(",")))) if texts else None

    return click.option(name, multiple=True, type=NAME, metavar="NAMES", callback=split_names, help=help_text)


def _number_option(name: str, allowed: range, help_text: str) -> Callable[[Any], Any]:
    return click.option(name, type=click.IntRange(allowed[0], allowed[-1]), metavar="N", help=help_text)


def _limit_option(name: str, allowed: range, help_text: str) -> Callable[[Any], Any]:
    def parse_limit(text: str) -> int:
        if text.lower() == "none":
            return 0
        if not text.isdecimal() or int(text) not in allowed:
            raise ValueError(f"must be a whole number from {allowed[0]} to {allowed[-1]}, or none")
        return int(text)

    return click.option(name, type=parse_limit, metavar="N", help=help_text)


def rule_options(*, initially_open_to: str) -> Callable[[Any], Any]:
    """Return a decorator that adds an option for each rule but `published`."""
    options = [
        click.option("--open-to", type=click.Choice(OPEN_TO), help=f"Who may book. Initially {initially_open_to}."),
        click.option(
            "--hours", type=parse_opening_hours, metavar="HOURS", help='Opening hours such as "Mo-Fr 7-21", or any.'
        ),
        click.option(
            "--lock-past/--no-lock-past", default=None, help="Protect earlier days and meetings that have begun."
        ),
        _names_option("--request-rooms", "The rooms, buildings or labels that requesters may ask for, or all."),
        _names_option("--without-approval", "Those that are granted at once for a single meeting, or none."),
        _number_option("--notice-hours", NOTICE_HOURS, "The notice for a request that needs approval. Initially 24."),
        _number_option("--answer-days", ANSWER_DAYS, "The days after which a pending request expires. Initially 7."),
        _number_option("--pending-max", PENDING_MAX, "Each person's requests pending or granted at once. Initially 5."),
        _limit_option("--longest-hours", LONGEST_HOURS, "The longest meeting of a request, or none. Initially none."),
        _limit_option("--days-ahead", DAYS_AHEAD, "How far ahead its last meeting may be, or none. Initially none."),
    ]

    def add_options(command: Any) -> Any:
        for option in reversed(options):
            command = option(command)
        return command

    return add_options


def _format_value(rule: str, value: Any) -> str:
    if rule in _FLAGS:
        return "yes" if value else "no"
    if rule in _LIMITS:
        return str(value or "none")
    if rule not in _EMPTY_VALUES:
        return str(value)
    return (format_opening_hours(value) if rule == "hours" else ", ".join(value)) or _EMPTY_VALUES[rule]


def rule_lines(rules: TermRules) -> list[str]:
    values = rules._replace(published=rules.is_published)._asdict().items()
    return [printable_text(f"{rule.replace('_', '-'):<17} {_format_value(rule, value)}") for rule, value in values]


def retry_options(changes: dict[str, Any]) -> Iterator[str]:
    for rule, value in changes.items():
        if rule in _FLAGS:
            yield f"--{_FLAGS[rule]}" if value else f"--no-{_FLAGS[rule]}"
        else:
            yield pasteable_option(f"--{rule.replace('_', '-')}", _format_value(rule, value))
