"""The options that limit a change to dates and hours."""

from collections.abc import Callable, Iterator
from datetime import date
from functools import update_wrapper
from typing import Any, NamedTuple

import click

from ops.commands.rooms.options.meeting_times import parse_hours_option
from ops.commands.terminal.options import DATE
from ops.config.command_lines import pasteable_option
from ops.services.days import DayRange
from projections.rooms.domain.meeting_times import Hours


class ScopeOptions(NamedTuple):
    """The values of `--from`, `--until`, `--on`, `--whole-term` and `--during`."""

    first: date | None = None
    last: date | None = None
    day: date | None = None
    is_whole_term: bool = False
    during: str | None = None

    def parse(self) -> tuple[DayRange, Hours]:
        """Return the days and the hours of `--during`. Raise InvalidInput."""
        days = DayRange(self.first, self.last, self.day, self.is_whole_term)
        return days, parse_hours_option(self.during, field="during", is_quiet=days.start is not None)

    def retry_options(self) -> Iterator[str]:
        for name, day in (("--from", self.first), ("--until", self.last), ("--on", self.day)):
            yield f"{name} {day}" if day else ""
        yield "--whole-term" if self.is_whole_term else ""
        yield "" if self.during is None else pasteable_option("--during", self.during)


def option_group[F: Callable[..., None]](name: str, group: Any, *options: Callable[[Any], Any]) -> Callable[[F], F]:
    """Return a decorator that adds options to a command, which receives them as one tuple of the class `group`."""

    def add_options(command: F) -> F:
        def call_with_option_group(*arguments: Any, **keywords: Any) -> None:
            values = group(*(keywords.pop(field) for field in group._fields))
            command(*arguments, **keywords, **{name: values})

        wrapper: Any = update_wrapper(call_with_option_group, command)
        for option in reversed(options):
            wrapper = option(wrapper)
        return wrapper  # type: ignore[no-any-return]

    return add_options


def _date_option(flag: str, name: str, help_text: str) -> Callable[[Any], Any]:
    return click.option(
        flag,
        name,
        type=DATE,
        callback=lambda _context, _option, time: time and time.date(),
        metavar="DATE",
        help=help_text,
    )


scope_options = option_group(
    "limits",
    ScopeOptions,
    _date_option("--from", "first", "Apply from this date (default in a running term: today)."),
    _date_option("--until", "last", "Apply only up to and including this date."),
    _date_option("--on", "day", "Apply only on this date."),
    click.option("--whole-term", "is_whole_term", is_flag=True, help="Apply to past meetings too."),
    click.option("--during", metavar="HOURS", help="Apply only at these weekly hours, such as 'Mo 12-13'."),
)
