"""The options that limit a change to dates and hours."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from datetime import date
from functools import update_wrapper
from typing import Any, NamedTuple, TypeVar

import click

from ops.rooms.options.meeting_times import parse_hours_option
from ops.services.correction_scope import WHOLE_TERM, CorrectionScope
from ops.terminal.options import DATE, pasteable_option

F = TypeVar("F", bound=Callable[..., None])


class ScopeOptions(NamedTuple):
    """The values of `--from`, `--until`, `--on`, `--whole-term` and `--during`."""

    first: date | None = None
    last: date | None = None
    day: date | None = None
    is_whole_term: bool = False
    during: str | None = None

    def to_scope(self) -> CorrectionScope:
        """Raise click.UsageError if the options conflict. The configuration, with its time zone, must be loaded."""
        if self.day and (self.first or self.last):
            raise click.UsageError("--on cannot be combined with --from or --until")
        first, last = self.day or self.first, self.day or self.last
        if self.is_whole_term and first:
            raise click.UsageError("--whole-term cannot be combined with --from or --on")
        hours = parse_hours_option(self.during, option="--during", is_quiet=first is not None)
        default = WHOLE_TERM if self.is_whole_term else CorrectionScope.from_now()
        return default._replace(first=first, last=last, hours=hours)

    def retry_options(self) -> Iterator[str]:
        for name, day in (("--from", self.first), ("--until", self.last), ("--on", self.day)):
            yield f"{name} {day}" if day else ""
        yield "--whole-term" if self.is_whole_term else ""
        yield "" if self.during is None else pasteable_option("--during", self.during)


def option_group(name: str, group: Any, *options: Callable[[Any], Any]) -> Callable[[F], F]:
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
