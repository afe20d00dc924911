"""The options that state a booking's values in `aulario request` and `aulario change`."""

from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from typing import Any

import click

from ops.commands.terminal.options import NAME
from ops.config.command_lines import pasteable_option
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.times import parse_weeks
from ops.services.days import DayRange
from ops.text.formatting import printable_text
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.meeting_times import week_texts

_SEATS = click.IntRange(1, SEATS_MAX)


def _options[Command: Callable[..., Any]](*options: Callable[[Any], Any]) -> Callable[[Command], Command]:
    def add_options(command: Command) -> Command:
        for option in reversed(options):
            command = option(command)
        return command

    return add_options


def _list_option(flag: str, field: str, metavar: str, help_text: str, kind: Any = str) -> Callable[[Any], Any]:
    return click.option(flag, field, type=kind, multiple=True, metavar=metavar, help=help_text)


request_field_options = _options(
    click.option("--seats", type=_SEATS, metavar="N", help="Require at least N seats per room."),
    _list_option("--need", "needs", "LABEL", "Require rooms with this label.", NAME),
    _list_option("--prefer", "wishes", "LABEL", "Prefer rooms with this label.", NAME),
    click.option("--when", metavar="HOURS", help="Book only these times: 'Mo We 8:00-9:50' or 'Oct 14 10-12'."),
    click.option("--weeks", metavar="WEEKS", help="With --when: book only these weeks of the term, such as 1-7,9."),
    _list_option(
        "--detail", "details", "NAME=TEXT", "Store a text such as title=Midterm or instructor=Ruiz. May be repeated."
    ),
    _list_option("--account", "accounts", "EMAIL", "An instructor's account. May be repeated."),
    click.option("--group", type=NAME, help="The section or purpose, to tell a program's requests apart."),
    click.option(
        "--class", "class_booking", type=click.IntRange(1), metavar="N", help="For an exam: its class's request number."
    ),
)
change_field_options = _options(
    click.option("--seats", type=_SEATS, metavar="N", help="The new enrollment."),
    click.option("--when", metavar="HOURS", help="The new times: 'Mo We 8:00-9:50' or 'Oct 14 10-12'."),
    click.option("--weeks", metavar="WEEKS", help="The new weeks of the term, such as 1-7,9."),
    _list_option("--need", "needs", "LABEL", "The new labels. May be repeated.", NAME),
    click.option("--no-needs", "drops_needs", is_flag=True, help="Require no labels any more."),
    click.option("--name", type=NAME, metavar="NAME", help="The name to display; '' shows the program again."),
    _list_option(
        "--detail",
        "details",
        "NAME=TEXT",
        "Store a text such as instructor=Ruiz; an empty TEXT removes it. May be repeated.",
    ),
    _list_option("--account", "accounts", "EMAIL", "The instructors' new accounts; '' removes all. May be repeated."),
)


def parse_field_options(options: Mapping[str, Any]) -> BookingFields:
    """Return the fields among a command's options. Raise UsageError or InvalidInput."""
    values = {name: value for name, value in options.items() if value != ()}  # a list option that was not given
    details = []
    for detail in options["details"]:
        name, separator, text = detail.partition("=")
        if not separator:
            raise click.UsageError(f"--detail {printable_text(detail)} must be NAME=TEXT, such as title=Midterm")
        details.append((name, text))
    if options.get("drops_needs"):
        values.setdefault("needs", ())
    return BookingFields.from_mapping(
        values | {"details": tuple(details) or None, "weeks": parse_weeks(values["weeks"])}
    )


def parse_day_options(options: Mapping[str, Any]) -> DayRange:
    """Return the days of `--from`, `--until`, `--on` and `--whole-term`. Raise InvalidInput."""
    times: list[datetime | None] = [options[name] for name in ("first", "last", "on")]
    first, last, on = (time.date() if time else None for time in times)
    days = DayRange(first, last, on, options["whole_term"])
    days.require_order()
    return days


def field_retry_options(command: click.Command, fields: BookingFields) -> Iterator[str]:
    """Yield a command's options that state the fields again, for its retry."""
    values = fields.values
    if fields.needs == ():
        yield "--no-needs"
    if fields.weeks:
        values["weeks"] = ",".join(week_texts(fields.weeks))
    if fields.details:
        values["details"] = tuple(f"{name}={text}" for name, text in fields.details)
    if fields.accounts == ():
        values["accounts"] = ""
    for option in command.params:
        value = values.get(option.name or "", ())
        for item in value if isinstance(value, tuple) else (value,):
            yield pasteable_option(option.opts[0], item)
