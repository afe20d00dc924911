"""Internal: the criteria that select events, and the options that set them in `log tail` and `log export`."""

from __future__ import annotations

from datetime import date
from functools import update_wrapper
from typing import Any, Final, NamedTuple

import click

from ops.log.log_point import LOG_POINT, LogPoint
from ops.terminal.options import DATE, NAME, Command
from projections.rooms.domain.limits import ID_MAX

KINDS: Final = {
    "proposed": ("Reserved",),
    "denied": ("Denied",),
    "answered": ("Confirmed", "Rejected", "Expired"),
    "rejected": ("Rejected",),
    "released": ("Released", "Reinstated"),
    "corrected": ("Corrected",),
    "imports": ("ImportStarted", "ImportAnswersSaved"),
    "terms": (
        "CatalogAdopted", "TermOpened", "TermRelisted", "TermDated", "TermRulesSet", "Corrected", "TermClosed",
        "CurrentTermChosen",
    ),
    "rules": ("TermRulesSet",),
    "names": ("FacultiesAdded", "FacultyRegistered", "ProgramRegistered", "ProgramAliased"),
    "access": (
        "GrantCreated", "LinkRedeemed", "GrantsRevoked", "KeyRevoked", "RolesAssigned", "PersonRemoved", "SubjectBound",
        "BindingCleared", "AllBindingsCleared",
    ),
    "cluster": (
        "EpochStarted", "InSyncChanged", "OutageExtended", "ClockAnomaly", "ReadConfirmed", "AlertRaised",
        "MailPositionSaved", "DirectoryActivated", "FormatLevelRaised",
    ),
}  # fmt: skip
"""The event types of each kind."""


class EventCriteria(NamedTuple):
    """The conditions as a user typed them. `day` is the date of a meeting; `since` and `until` refer to the log."""

    person: str | None = None
    room: str | None = None
    program: str | None = None
    faculty_id: int | None = None
    term: str | None = None
    kind: str | None = None
    day: date | None = None
    since: LogPoint | None = None
    until: LogPoint | None = None


ALL_EVENTS: Final = EventCriteria()

_OPTIONS: Final = (
    click.option("--person", type=NAME, metavar="NAME", help="Only what this person or token did."),
    click.option("--room", type=NAME, metavar="ROOM", help="Only events that affected this room or its parts."),
    click.option("--program", type=NAME, metavar="PROGRAM", help="Only the bookings of this program or section."),
    click.option("--faculty", "faculty_id", type=click.IntRange(0, ID_MAX), metavar="ID", help="Only this faculty."),
    click.option("--term", type=NAME, help="Only this term."),
    click.option("--kind", type=click.Choice(list(KINDS)), metavar="KIND", help=f"One of: {', '.join(KINDS)}."),
    click.option(
        "--meeting-date",
        "day",
        type=DATE,
        metavar="DATE",
        callback=lambda _context, _option, time: time and time.date(),
        help="Only events that affected this day, whenever they were recorded.",
    ),
    click.option("--since", type=LOG_POINT, help="Start after this event, or with this day, minute or second."),
    click.option("--until", type=LOG_POINT, help="End with this event, day, minute or second."),
)


def criteria_options(command: Command) -> Command:
    """Add the filter options to a command, passed together as the parameter `criteria`."""

    def call_with_criteria(*arguments: Any, **options: Any) -> Any:
        criteria = EventCriteria._make(map(options.pop, EventCriteria._fields))
        return command(*arguments, criteria=criteria, **options)

    wrapper: Any = update_wrapper(call_with_criteria, command)
    for option in reversed(_OPTIONS):
        wrapper = option(wrapper)
    return wrapper  # type: ignore[no-any-return]
