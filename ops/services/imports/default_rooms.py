"""Decide which sections keep the rooms that a list names, if the user has not chosen.

A new list keeps them. An existing list does what its bookings record, because keeping rooms divides sections by room,
so that an unchanged list would otherwise replace its bookings.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace

from ops.lists.list_options import RoomRecord
from ops.lists.request_import import RequestImport
from projections.rooms.domain.origin import Origin, stated_times
from projections.rooms.domain.requirements import section_name
from projections.rooms.history.booking import Booking
from projections.rooms.planning.imported_request import ImportedRequest

type _Section = tuple[int, str]


def find_room_records(origins: Mapping[Booking, Origin | None], list_name: str | None) -> dict[int, list[RoomRecord]]:
    """Return `TermDetails.room_records` for these requests."""
    own = defaultdict[int, list[RoomRecord]](list)
    others = defaultdict[int, list[RoomRecord]](list)
    for booking, stored_origin in origins.items():
        requirements = booking.requirements
        if not requirements.hours:
            continue
        origin = stored_origin or Origin(stated_times(requirements))
        is_own = stored_origin is not None and origin.list_name == list_name
        names = origin.name or section_name(booking.program, requirements.group), *requirements.also
        faculty_ids = [faculty_id for faculty_id, _ in origin.members] or [booking.faculty_id] * len(names)
        for faculty_id, name in zip(faculty_ids, names, strict=False):
            record = RoomRecord(name, origin.times.hours, origin.times.weeks, origin.has_kept_rooms, is_own)
            (own if is_own else others)[faculty_id].append(record)
    return {**others, **own}


def read_with_default_rooms(
    read: Callable[[bool, frozenset[_Section]], RequestImport], records: Mapping[int, Sequence[RoomRecord]]
) -> RequestImport:
    """Return the reading for `with_default_rooms`. `read` takes the options `by_room` and `ignored_rooms`."""
    # The first reading is the likelier one, so that most lists are read only once.
    own = {record.is_kept for each in records.values() for record in each if record.is_own}
    first = read(own != {False}, frozenset())
    faculty_ids = {faculty_id for request in first.requests for faculty_id, _ in _sections_of(request)}
    are_all_kept = all(record.is_kept for faculty_id in faculty_ids for record in records.get(faculty_id, ()))
    if are_all_kept or not first.has_room_column:
        return first
    as_booked = first.without_named_rooms()
    decisions = _decide_sections(as_booked, records)
    ignored = frozenset(section for section, is_kept in decisions.items() if not is_kept)
    if not ignored:
        return first
    return replace(as_booked, ignored_rooms=ignored) if len(ignored) == len(decisions) else read(True, ignored)


def _decide_sections(as_booked: RequestImport, records: Mapping[int, Sequence[RoomRecord]]) -> dict[_Section, bool]:
    """Return whether each section keeps its rooms."""
    rows_by_faculty = defaultdict[int, list[tuple[str, ImportedRequest]]](list)
    for request in as_booked.requests:
        for faculty_id, name in _sections_of(request):
            rows_by_faculty[faculty_id].append((name, request))
    decisions = {}
    for faculty_id, rows in rows_by_faculty.items():
        faculty_records = records.get(faculty_id, ())
        recorded = _find_recorded_choices(rows, faculty_records)
        choices = set(recorded.values()) or {record.is_kept for record in faculty_records if record.is_own}
        default = choices != {False}
        # A row that is unclear in one reading may be clear in the other.
        unclear = [
            section_name(row.program, row.group) for row in as_booked.skipped_rows if row.faculty_id == faculty_id
        ]
        for name in (*(name for name, _ in rows), *unclear):
            decisions[faculty_id, name] = recorded.get(name, default)
    return decisions


def _find_recorded_choices(
    rows: Sequence[tuple[str, ImportedRequest]], records: Sequence[RoomRecord]
) -> dict[str, bool]:
    """Return the choice of each section that is booked at its row's times, or nothing unless most rows are.

    The bookings may be another list's, which this list takes over with a new name. A few equal rows do not show that.
    """
    kept_by_times = {(record.name, record.hours, record.weeks): record.is_kept for record in records}
    choices: dict[str, bool] = {}
    booked_count = 0
    for name, request in rows:
        is_kept = kept_by_times.get((name, request.requirements.hours, request.requirements.weeks))
        if is_kept is not None:
            choices[name] = is_kept or choices.get(name, False)
            booked_count += 1
    return choices if 2 * booked_count > len(rows) else {}


def _sections_of(request: ImportedRequest) -> Iterator[_Section]:
    faculty_ids = [faculty_id for faculty_id, _ in request.members] or [request.faculty_id] * len(request.names)
    return zip(faculty_ids, request.names, strict=False)
