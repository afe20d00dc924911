"""Connect a list's comparison with `import_check`, and turn the sections that it stops into conflicts."""

from collections.abc import Hashable, Mapping, Sequence

from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.import_check import CheckedRow, SectionKey, StoppedSection, Violation
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.list_comparison import ListComparison


def rows_to_check(
    requests: Sequence[ImportedRequest], comparison: ListComparison, *, releases: bool
) -> list[CheckedRow]:
    """Return the rows for `ImportCheck`, or none if no row changes anything and the import `releases` nothing."""
    if not (releases or any(map(_changes_timetable, comparison.rows))):
        return []
    rows = []
    for index, (request, row) in enumerate(zip(requests, comparison.rows, strict=True)):
        changed_keys = [booking.request.key for booking in row.former] if _changes_timetable(row) else None
        replaces = (index if row.same_as is None else row.same_as) in comparison.answers.overruled_causes
        rows.append(CheckedRow(request, _sections_of(row.request), changed_keys, replaces))
    return rows


def stop_sections(
    requests: Sequence[ImportedRequest], comparison: ListComparison, stopped: Mapping[SectionKey, StoppedSection]
) -> dict[int, Violation]:
    """Make the sections' new and changed rows conflicts, and release none of their bookings.

    Return the violation of each of those rows, by index.
    """
    rows = [*comparison.rows, *comparison.remainders]
    stops = _find_stopped_rows(comparison, stopped)
    for index, stop in stops.items():
        if index in comparison.answers.kept_rows:
            continue
        row = rows[index]
        # The comparison may have merged a row's request with its booking.
        request = requests[index] if index < len(requests) else row.request
        bookings = row.former or stop.bookings
        rows[index] = RowComparison(request, former=bookings, changes=row.changes, conflict=Conflict.FAILED_CHECK)
        comparison.awaiting_rooms.pop(index, None)
        comparison.unseated.pop(index, None)
        comparison.origin_updates.pop(index, None)
        comparison.settled_denials.pop(index, None)
        comparison.meeting_edits.pop(index, None)
        comparison.listed_enrollments.pop(index, None)
    comparison.rows = rows[: len(requests)]
    comparison.remainders = rows[len(requests) :]
    comparison.meeting_instructors = [each for each in comparison.meeting_instructors if each.row.index not in stops]
    comparison.interrupted_replacements = [index for index in comparison.interrupted_replacements if index not in stops]
    comparison.exchanges = [each for each in comparison.exchanges if stops.keys().isdisjoint(each.indexes)]

    sections = {section for index in stops for section in _sections_of(rows[index].request)}
    kept_keys = {booking.request.key for stop in stopped.values() for booking in stop.bookings}
    missing = []
    for booking in comparison.missing:
        if booking.request.key not in kept_keys and sections.isdisjoint(_sections_of(booking.request)):
            missing.append(booking)
    comparison.missing = missing
    return {index: stop.violation for index, stop in stops.items() if index not in comparison.answers.kept_rows}


def _find_stopped_rows(
    comparison: ListComparison, stopped: Mapping[SectionKey, StoppedSection]
) -> dict[int, StoppedSection]:
    """Rows that share a section or change the same booking are stopped together, because they exchange meetings."""
    links: dict[int, list[Hashable]] = {}
    for index, row in enumerate((*comparison.rows, *comparison.remainders)):
        if _changes_timetable(row):
            links[index] = [*_sections_of(row.request), *(booking.outcome.seq for booking in row.former)]
    # If the import only releases a booking of the section, an unchanged row must report the conflict.
    unreported = set(stopped).difference(*(own for index, own in links.items() if index < len(comparison.rows)))
    for index, row in enumerate(comparison.rows):
        for section in unreported.intersection(_sections_of(row.request)):
            links.setdefault(index if row.same_as is None else row.same_as, []).append(section)
            unreported.remove(section)
    causes: dict[Hashable, StoppedSection] = {}
    for section, stop in stopped.items():
        causes |= dict.fromkeys((section, *(booking.outcome.seq for booking in stop.bookings)), stop)
    stops: dict[int, StoppedSection] = {}
    for group in connected_groups(links):
        if found := [causes[link] for index in group for link in links[index] if link in causes]:
            stops |= dict.fromkeys(group, found[0])
    return stops


def _changes_timetable(row: RowComparison) -> bool:
    if row.amendment or row.room_amendment:
        return True
    if row.conflict or row.retries:
        return False
    return bool(row.former) or (row.booking is None and bool(row.request.requirements.hours))


def _sections_of(request: ImportedRequest) -> list[SectionKey]:
    names = request.names
    faculty_ids = [faculty_id for faculty_id, _ in request.members] or [request.faculty_id] * len(names)
    return list(zip(faculty_ids, names, strict=False))
