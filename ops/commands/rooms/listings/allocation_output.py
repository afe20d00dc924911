"""Print allocations, and changes of allocations, as a table, JSON lines, CSV or a spreadsheet."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import date
from functools import lru_cache
from itertools import chain
from operator import attrgetter, or_
from typing import Any, Final

from ops.commands.rooms.listings.closed_term_note import print_closed_term_note
from ops.commands.rooms.listings.row_details import with_readable_details
from ops.commands.terminal.abbreviations import abbreviate_ids
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.output import print_rows, print_table
from ops.commands.terminal.wrapping import terminal_width
from ops.config.time_zone import local_datetime
from ops.services.bookings.placement_fields import (
    expand_detail_columns,
    non_empty_columns,
    non_empty_fields,
    placement_fields,
)
from ops.services.listings import AllocationFilter
from ops.text.dates import weekly_hours
from ops.text.formatting import format_timestamp
from ops.text.output_formats import JSON, TABLE, XLSX
from ops.text.placements import allocation_dates_in_words, amendments_in_words, placements_in_words, schedule_in_words
from ops.text.room_ranges import room_cell
from ops.text.translations import get_translations
from projections.rooms.audit.term_filter import TermFilter
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.meeting_times import format_hours_compactly, hour_texts, parse_meeting_times
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import ADDED, CLOSED, MOVED, Allocation, AllocationChange
from projections.rooms.queries.regrouped_classes import RegroupedClasses
from projections.rooms.queries.request_schedules import (
    Schedule,
    past_placements_of,
    schedule_of_booking,
)
lazy from ops.text.timeline import step_in_words

_NOT_PRINTED_AS_IS: Final = ("also", "placements", "request", "requirements", "person", "ended_by_person")
FIELDS: Final = tuple(name for name in Allocation.__dataclass_fields__ if name not in _NOT_PRINTED_AS_IS)
CHANGE_FIELDS: Final = tuple(name for name in AllocationChange._fields if name not in ("allocation", "since_seq"))
_PEOPLE: Final = ("person", "ended_by_person", "changed_by_person")
_OTHERS: Final = "other authors"
APPENDED_FIELDS: Final = ("also", "dates", "dates_before", "dates_after", "amended", "past", *_PEOPLE, _OTHERS)
"""Fields that follow all others, and only if they have a value."""
CORRECTION_FIELDS: Final = ("corrected", "moved_from", "moved_to")
OPTIONAL_FIELDS: Final = ("asked_as", "hours", "group", "weeks", *CORRECTION_FIELDS)
"""Fields that are left out of a JSON object if they are empty."""
TIME_FIELDS: Final = ("confirmed", "ended", "corrected", "changed", "opened", "closed")

_OWNER: Final = ("term", "faculty", "program", "asked as", "group", "hours", "weeks", "transaction")
COLUMNS: Final = (*_OWNER, "confirmed", "corrected", "moved from", "classrooms", "labs", "mobile")
ENDING_COLUMNS: Final = ("state", "moved to", "ended", "by", "reason")
CHANGE_COLUMNS: Final = ("change", *_OWNER, "what", "changed", "by", "reason")
OPTIONAL_COLUMNS: Final = frozenset(field.replace("_", " ") for field in OPTIONAL_FIELDS)
KEPT_COLUMNS: Final = ("id", "change", "program", "group", "hours", "rooms", "mobile", "what", "dates")
"""Columns that stay in a terminal's table even if every row has the same value."""

# The columns that a terminal shows only if they fit, most important first.
_DETAILS: Final = ("dates", "person", "confirmed", "corrected", "asked as", "also")
_ENDED_DETAILS: Final = (
    "ended", "dates", "past", "id", "faculty", "reason", "ended_by_person", "by", "person", "confirmed", "corrected",
    "asked as", "also",
)  # fmt: skip
_ROOM_HISTORY_DETAILS: Final = (
    "dates", "past", "state", "moved to", "reason", "person", "ended_by_person", "by", "moved from", "id", "faculty",
    "corrected", "asked as", "also",
)  # fmt: skip
_CHANGE_DETAILS: Final = ("changed", "reason", "changed_by_person", "faculty", "id", "by", "asked as", "also")

ALL_WEEK: Final = "all week"

_REQUIRED_FIELDS: Final = tuple(name for name in FIELDS if name not in OPTIONAL_FIELDS)
_required_values: Final = attrgetter(*_REQUIRED_FIELDS)
_optional_values: Final = attrgetter(*OPTIONAL_FIELDS)


def print_allocations(
    history: RequestHistory,
    allocation_filter: AllocationFilter,
    output: str,
    today: date | None,
    skipped: TermFilter | None = None,
) -> None:
    """Print the selected allocations. The fields about corrections appear only if any room was ever moved.

    `skipped` knows the requests that `history` lacks.
    """
    allocations = list(allocation_filter.select_allocations(history, today))
    is_room_history = allocation_filter.include_ended and allocation_filter.room is not None
    extra_fields = [
        _date_and_detail_fields(history, allocation, output, today, is_room_history)
        | non_empty_fields(person=allocation.person, ended_by_person=allocation.ended_by_person)
        | {"display_name": allocation.display_name}
        | ({} if output == JSON else {"enrollment": (allocation.requirements or ANY).seats or None})
        for allocation in allocations
    ]
    if output == TABLE:
        columns = COLUMNS + ENDING_COLUMNS if allocation_filter.include_ended else COLUMNS
        details: Sequence[str]
        if is_room_history:
            details = _ROOM_HISTORY_DETAILS
        elif allocation_filter.include_ended:
            details = _ENDED_DETAILS
        else:
            details = _DETAILS
        _print_table(history, map(_allocation_row, allocations), extra_fields, columns, details, skipped)
    else:
        has_changes = history.has_revisions or (skipped is not None and skipped.has_skipped_changes)
        fields = [name for name in FIELDS if has_changes or name not in CORRECTION_FIELDS]
        _print_with_extra_fields(map(_allocation_fields, allocations), extra_fields, fields, output, "enrollment")
    if not allocations:
        print_notes_on_closed_terms(
            history, allocation_filter._replace(include_ended=True).select_allocations(history, today)
        )


def print_notes_on_closed_terms(history: RequestHistory, omitted: Iterable[Allocation]) -> None:
    """Explain an empty result if any of the allocations that `--all` would show ended with its term."""
    for term in dict.fromkeys(allocation.term for allocation in omitted if allocation.state == CLOSED):
        print_closed_term_note(history, term, "add --all to see its allocations")


def print_changes(
    history: RequestHistory,
    changes: Sequence[AllocationChange],
    output: str,
    skipped: TermFilter | None = None,
    steps: Iterable[AllocationChange] = (),
) -> None:
    """Print changes to allocations. JSON, CSV and XLSX have the allocation's fields followed by those of the change.

    For net changes, `steps` has the single changes that they combine.
    """
    seqs_by_request = defaultdict(list)
    for single_change in steps:
        seqs_by_request[single_change.allocation.request].append(single_change.changed_seq)
    rows = []
    extra_fields = []
    optional_columns = dict.fromkeys(_CHANGE_DETAILS)
    regrouped_classes = RegroupedClasses(history)
    for change in changes:
        booking = history.booking_by_number(change.allocation.request)
        seqs = seqs_by_request.get(booking.number, [change.changed_seq])
        step = BookingStep(booking.at(change.since_seq), booking.at(seqs[-1]))
        person = history.person(change.changed_seq)
        fields = _descriptive_fields(history, change.allocation, output)
        if output == TABLE:
            rows.append(_change_row(change, step, regrouped_classes.kinds_of(change)))
            if others := _other_authors(booking, seqs, person or change.changed_by):
                fields[_OTHERS] = ", ".join(others)
                # A narrow terminal must not name the other authors while it hides the main one.
                optional_columns.pop("changed_by_person" if person else "by", None)
        elif booking.revision_seqs or _has_dates(change.allocation):
            fields |= _dated_change_fields(change, step)
        extra_fields.append(fields | non_empty_fields(changed_by_person=person) | {"display_name": booking.name})
    if output == TABLE:
        _print_table(history, rows, extra_fields, CHANGE_COLUMNS, list(optional_columns), skipped)
    else:
        records = map(_change_fields, changes)
        _print_with_extra_fields(records, extra_fields, FIELDS + CHANGE_FIELDS, output)


def _change_fields(change: AllocationChange) -> dict[str, Any]:
    return _allocation_fields(change.allocation) | {name: getattr(change, name) for name in CHANGE_FIELDS}


def print_records(records: Iterable[dict[str, Any]], fields: Sequence[str], output: str) -> None:
    """Print records in the given format. Their timestamps (µs since the Unix epoch) become dates in a spreadsheet."""
    if output == XLSX:
        records = map(_with_local_datetimes, records)
    print_rows(records, fields, output)


def _with_local_datetimes(record: dict[str, Any]) -> dict[str, Any]:
    return {name: local_datetime(value) if name in TIME_FIELDS and value else value for name, value in record.items()}


def format_time_cell(ts_us: int | None) -> str | None:
    return None if ts_us is None else format_timestamp(ts_us)


def _print_with_extra_fields(
    records: Iterable[dict[str, Any]], extras: Sequence[dict[str, Any]], columns: Sequence[str], output: str, *last: str
) -> None:
    detail_columns = () if output == JSON else expand_detail_columns(extras)
    columns = [*columns, *non_empty_columns(extras, APPENDED_FIELDS), *detail_columns, "display_name", *last]
    print_records(map(or_, records, extras), columns, output)


def _print_table(
    history: RequestHistory,
    rows: Iterable[dict[str, Any]],
    extra_fields: Sequence[dict[str, Any]],
    columns: Sequence[str],
    optional_columns: Sequence[str],
    skipped: TermFilter | None,
) -> None:
    detail_columns = expand_detail_columns(extra_fields)
    table = list(map(or_, rows, extra_fields))
    columns = [*columns, *non_empty_columns(extra_fields, APPENDED_FIELDS), *detail_columns]
    columns = [name for name in columns if name not in OPTIONAL_COLUMNS or any(row[name] for row in table)]
    if terminal_width() is None:
        print_table(table, columns)
        return
    all_ids = chain(history.transaction_ids(), skipped.skipped_ids() if skipped else ())
    ids = abbreviate_ids((row["transaction"] for row in table), all_ids)
    for row in table:
        row.update(id=ids[row["transaction"]], program=row["program name"], hours=row["hours"] or ALL_WEEK)
    if "hours" not in columns:
        columns.insert(columns.index("transaction"), "hours")
    # The id comes first, as in `git log --oneline`, and the rooms directly follow the times.
    position = columns.index("transaction")
    columns[position : position + 1] = ("rooms", "mobile") if "classrooms" in columns else ()
    columns = [name for name in dict.fromkeys(("id", *columns)) if name not in ("classrooms", "labs")]
    print_compact_table(table, columns, keep=KEPT_COLUMNS, optional=(*optional_columns, *detail_columns))


def _date_and_detail_fields(
    history: RequestHistory, allocation: Allocation, output: str, today: date | None, is_one_room: bool
) -> dict[str, Any]:
    """Return an allocation's further names, dates and details. A room's history says nothing about other rooms."""
    if allocation.requirements is None and not allocation.placements and not allocation.ended:
        return {}
    fields = _descriptive_fields(history, allocation, output)
    if allocation.ended:
        past_placements = past_placements_of(history, allocation.request)
        past_placements = [
            placement for placement in past_placements if not is_one_room or allocation.has_room(placement.room)
        ]
        fields |= non_empty_fields(past="; ".join(placements_in_words(past_placements, None, get_translations("en"))))
    if not (allocation.placements or _has_dates(allocation)):
        return fields
    if is_one_room and allocation.placements:
        schedule = Schedule(allocation.placements[0].when, allocation.placements, None)
    else:
        schedule = schedule_of_booking(history.booking_by_number(allocation.request), today)
        if is_one_room:
            schedule = schedule._replace(
                placements=[RoomPlacement(room, schedule.when) for room in _all_room_ids(allocation)]
            )
    dates = allocation_dates_in_words(schedule, (allocation.requirements or ANY).hours, get_translations("en"))
    # `hours` may have a weekday that was added after its last date in the term.
    has_unused_hours = not set(allocation.hours).issubset(hour_texts(weekly_hours(schedule.when)))
    placements = None
    if output == JSON and (dates or has_unused_hours):
        placements = placement_fields(schedule.placements, schedule.unplaced)
    return fields | non_empty_fields(dates=dates, placements=placements)


def _has_dates(allocation: Allocation) -> bool:
    return bool(allocation.weeks or (allocation.requirements or ANY).schedule)


def _descriptive_fields(history: RequestHistory, allocation: Allocation, output: str) -> dict[str, Any]:
    details = (allocation.requirements or ANY).details
    if not (allocation.also or details):
        return {}
    also = allocation.also if output == JSON else "; ".join(allocation.also)
    fields = non_empty_fields(also=also, details=dict(details))
    return with_readable_details(fields, history, allocation.request, output)


def _other_authors(booking: Booking, seqs: Sequence[int], author: str | None) -> list[str]:
    if len(seqs) == 1:
        return []
    # With `--room`, the row also describes the corrections of other rooms between the selected steps.
    between = (seq for seq in booking.revision_seqs if seqs[0] < seq < seqs[-1])
    names = dict.fromkeys(step.person or step.actor for step in map(booking.step_at, sorted({*seqs, *between})))
    return [name for name in names if name != author]


def _dated_change_fields(change: AllocationChange, step: BookingStep) -> dict[str, Any]:
    """Return an allocation's dates before and after a change, and its amended values."""
    translate = get_translations("en")
    amendments = amendments_in_words(step.before.requirements, step.after.requirements, step.after.calendar, translate)
    return non_empty_fields(
        dates_before=change.before and schedule_in_words(schedule_of_booking(step.before), translate),
        dates_after=change.after and schedule_in_words(schedule_of_booking(step.after), translate),
        amended=change.change != ADDED and "; ".join(amendments),
    )


def _all_room_ids(allocation: Allocation) -> list[str]:
    return allocation.classrooms + allocation.labs + allocation.mobile


def _allocation_fields(allocation: Allocation) -> dict[str, Any]:
    fields = dict(zip(_REQUIRED_FIELDS, _required_values(allocation), strict=True))
    if any(optional_values := _optional_values(allocation)):
        fields.update((name, value) for name, value in zip(OPTIONAL_FIELDS, optional_values, strict=True) if value)
    return fields


@lru_cache(maxsize=4_096)
def _format_hours_cell(*meetings: str) -> str:
    return format_hours_compactly(parse_meeting_times(meetings))


def _owner_cells(allocation: Allocation) -> dict[str, Any]:
    new_name = (allocation.requirements or ANY).name
    return {
        "term": allocation.term,
        "faculty": f"{allocation.faculty_id} {allocation.faculty}".rstrip(),
        "program": f"{allocation.program_id} {new_name or allocation.program}".rstrip(),
        "program name": new_name or allocation.program,
        "asked as": allocation.asked_as,
        "group": None if new_name else allocation.group,
        "hours": _format_hours_cell(*allocation.hours) if allocation.hours else None,
        "weeks": ", ".join(allocation.weeks) or None,
        "transaction": allocation.transaction_id,
    }


def _allocation_row(allocation: Allocation) -> dict[str, Any]:
    return _owner_cells(allocation) | {
        "confirmed": format_timestamp(allocation.confirmed),
        "corrected": format_time_cell(allocation.corrected),
        "moved from": allocation.moved_from,
        "rooms": room_cell(allocation.classrooms + allocation.labs),
        "classrooms": room_cell(allocation.classrooms),
        "labs": room_cell(allocation.labs),
        "mobile": room_cell(allocation.mobile),
        "state": allocation.state,
        "moved to": allocation.moved_to,
        "ended": format_time_cell(allocation.ended),
        "by": allocation.ended_by,
        "reason": allocation.reason,
    }


def _change_row(change: AllocationChange, step: BookingStep, regroupings: Sequence[str]) -> dict[str, Any]:
    # The author moved the booking, and a narrow terminal shows only the first phrases.
    phrases = step_in_words(step, get_translations("en"), moves_first=change.change == MOVED)
    what = "; ".join(phrases)
    if regroupings:  # otherwise, the row reads as if a class had been cancelled or created
        what = f"class {' and '.join(regroupings)}: {what}"
    return _owner_cells(change.allocation) | {
        "change": change.change,
        "what": what,
        "changed": format_timestamp(change.changed),
        "by": change.changed_by,
        "reason": change.change_reason,
    }
