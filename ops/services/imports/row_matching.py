"""Match the rows of an import file to the requests of a term, to show their results.

Transaction ids do not suffice: they derive from a row's content, which changes when a section is amended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from ops.lists.list_options import ANY_FACULTY
from ops.services.imports.list_reader import ListReader
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import hours_overlap
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.domain.term_calendar import InvalidDates, requested_times
from projections.rooms.history.store import DENIED, RequestHistory
from projections.rooms.planning.preview import ImportedRequest
from projections.rooms.planning.row_dates import remaining_meetings
from projections.rooms.queries.placements import PlacedSection, PlacementQuery


class TermRequest(NamedTuple):
    """A request with its original and current requirements. `section` is None unless it is confirmed."""

    number: int
    faculty_id: int
    counts: tuple[int, int]
    original: Requirements
    current: Requirements
    result: str
    section: PlacedSection | None
    origin: Origin | None = None
    headcount: int = 0


class RowMatches(NamedTuple):
    """The request of each row by transaction id, and the ids of rows that match requests of several faculties."""

    requests: Mapping[str, TermRequest]
    ambiguous: frozenset[str]


class HoursMatch(NamedTuple):
    """A request with a row's hours. `key` is the row's name and the request's number, which a class's members share."""

    key: tuple[str, int]
    has_same_dates: bool


class TermRequests:
    """A term's requests by section name. With `today`, their sections are described from that day on."""

    def __init__(self, history: RequestHistory, term: str, today: date | None = None) -> None:
        query = PlacementQuery(history, term)
        self.term = term
        self.calendar = query.calendar
        self.catalog = history.terms[term].catalog
        reader = ListReader.for_term(history, None, term, list_name=None)
        # Rows that name no faculty must also be divided as their bookings are.
        parts = {**reader.details.booked_parts}
        parts |= {(ANY_FACULTY, name): bookings for (_, name), bookings in parts.items()}
        listed = {**reader.details.listed_bookings}
        listed |= {(ANY_FACULTY, name): bookings for (_, name), bookings in listed.items()}
        self.reader = reader._replace(details=reader.details._replace(booked_parts=parts, listed_bookings=listed))
        self._query = query
        self._today = today
        self._replaced: set[int] = set()
        self._past_sections = {section.request: section for section in query.released_sections}
        self._requests_by_name = defaultdict[str, list[TermRequest]](list)
        for booking in history.bookings(term):
            self._replaced.update(replaced.number for replaced in booking.replaced_bookings)
            requirements = booking.requirements
            section = query.section(booking.number)
            request = TermRequest(
                number=booking.number,
                faculty_id=booking.faculty_id,
                counts=booking.listed_room_counts,
                original=booking.at(0).requirements,
                current=requirements,
                result=booking.reported_state,
                section=section and section.from_day(today),
                origin=booking.origin,
                headcount=booking.headcount,
            )
            names = (section_name(program, requirements.group) for program in (booking.sent_program, booking.program))
            for name in {*map(name_key, (*names, *booking.registered_names, *requirements.further_names))}:
                self._requests_by_name[name].append(request)

    @property
    def has_names_across_faculties(self) -> bool:
        """Whether two faculties have a section of the same name."""
        for requests in self._requests_by_name.values():
            if len({request.faculty_id for request in requests}) > 1:
                return True
        return False

    def with_stored_dates(self, row: ImportedRequest) -> ImportedRequest:
        """Return a row with its dates in the form in which they are stored, as if it were for the whole term."""
        try:
            return row._replace(fit=row.fit and resolve_dates(row.fit._replace(since=""), self.calendar))
        except InvalidDates:  # such a row was never requested
            return row

    def match_by_hours(self, rows: Sequence[ImportedRequest]) -> dict[str, HoursMatch]:
        """Match rows, and keep only the current requests that have a row's hours or were last imported with them."""
        requests = self.match_rows(rows).requests
        matches = {}
        for row in map(self.with_stored_dates, rows):
            request = requests.get(row.transaction_id)
            if request is None or not self._is_current(row, request):
                continue
            versions = request.origin.times if request.origin else request.original, request.current
            if any(row.requirements.hours == version.hours for version in versions):
                has_same_dates = any(_have_same_requested_times(row.requirements, version) for version in versions)
                matches[row.transaction_id] = HoursMatch((_section_name_key(row), request.number), has_same_dates)
        return matches

    def match_rows(self, rows: Sequence[ImportedRequest]) -> RowMatches:
        """Give each row the most similar request of its section that no other row of that name has.

        Confirmed requests come first. Among the others, the latest one explains why a row has no room. An equal CRN
        decides between requests that are equally similar.
        """
        matched: dict[str, TermRequest] = {}
        matched_keys = set[tuple[str, int]]()
        ambiguous = set[str]()
        pending_rows = [
            (row, _section_name_key(row), self._candidate_requests(row)) for row in map(self.with_stored_dates, rows)
        ]
        rows_with_crn = []
        for row, name, candidates in pending_rows:
            if same_crn := [candidate for candidate in candidates if row.has_same_crn(candidate.origin)]:
                rows_with_crn.append((row, name, same_crn))

        def assign_matches(matches: Callable[[ImportedRequest, TermRequest], bool], *, confirmed: bool) -> None:
            for row, name, candidates in (*rows_with_crn, *pending_rows):
                if row.transaction_id in matched or row.transaction_id in ambiguous:
                    continue
                unmatched = [
                    candidate
                    for candidate in candidates
                    if (candidate.section is not None) == confirmed
                    and (name, candidate.number) not in matched_keys
                    and matches(row, candidate)
                ]
                if row.faculty_id == ANY_FACULTY and len({candidate.faculty_id for candidate in unmatched}) > 1:
                    ambiguous.add(row.transaction_id)
                elif unmatched:
                    matched[row.transaction_id] = request = unmatched[0 if confirmed else -1]
                    matched_keys.add((name, request.number))

        exact_tests = _was_imported_from_row, _is_identical, _has_same_values, _has_same_times
        for test in (_has_same_room_and_details, _has_same_named_room, _has_same_details, *exact_tests):
            assign_matches(test, confirmed=True)
        # A finished part must not take the request of the part that follows it, as the looser tests would let it.
        for row, _, candidates in pending_rows:
            holder = None if row.transaction_id in matched else self._find_holder(row, candidates)
            if holder is not None:
                matched[row.transaction_id] = holder
        for test in (self._has_kept_dates, self._has_same_coming_meetings, self._is_rescheduled):
            assign_matches(test, confirmed=True)
        for test in (_was_imported_from_row, _has_same_values, _has_same_times, _overlaps):
            assign_matches(test, confirmed=False)
        return RowMatches(matched, frozenset(ambiguous))

    def _is_current(self, row: ImportedRequest, request: TermRequest) -> bool:
        """Return whether a row's request is confirmed, or is a denial that no later booking has settled."""
        if request.result != DENIED:
            return request.section is not None
        later = [each for each in self._candidate_requests(row) if each.number > request.number]
        return not any(each.section and _overlaps(row, each) for each in later)

    def _find_holder(self, row: ImportedRequest, candidates: Sequence[TermRequest]) -> TermRequest | None:
        """Return the request that has a row's meetings among others, with only those meetings placed.

        Such a row is a finished part of a class, or states a meeting that was rescheduled by hand.
        """
        requirements = row.requirements
        if self.calendar is None or not requirements.hours:
            return None
        if any(each.result == DENIED and _has_same_times(row, each) for each in candidates):
            return None
        wanted = requested_times(self.calendar, requirements.times)
        for candidate in reversed(candidates):
            section = self._query.section(candidate.number) or self._past_sections.get(candidate.number)
            if section is None or candidate.origin is None or candidate.counts != row.room_counts:
                continue
            if candidate.section is None and candidate.number not in self._replaced:
                continue  # the class was cancelled
            if candidate.section and wanted.overlaps(Times.of(candidate.origin.times.times)):
                continue  # another row lists these meetings, so this one is an exam or a parallel class
            placements = []
            for room, when in section.placements:
                if when.times.overlaps(wanted):
                    placements.append(RoomPlacement(room, when._replace(stored=when.stored & wanted)))
            if placements and not wanted - union(placement.when.times for placement in placements):
                fit = section.fit._replace(hours=requirements.hours, weeks=requirements.weeks)
                return candidate._replace(section=section._replace(fit=fit, placements=placements, unplaced=None))
        return None

    def _candidate_requests(self, row: ImportedRequest) -> Sequence[TermRequest]:
        """Return the requests with a row's name. Cross-listed sections may belong to different faculties."""
        names = _section_name_key(row), *(name_key(name) for _, name in row.former_keys)
        same_name: Sequence[TermRequest] = next(filter(None, map(self._requests_by_name.get, names)), ())
        return [
            candidate
            for candidate in same_name
            if row.faculty_id in (ANY_FACULTY, candidate.faculty_id) or candidate.current.also
        ]

    def _has_kept_dates(self, row: ImportedRequest, request: TermRequest) -> bool:
        """Return whether a request is for a row's hours, in weeks that the row's list has no column for."""
        requirements, origin = row.requirements, request.origin
        if origin is None or _is_exam(origin) or requirements.weeks or row.has_stated_field("dates"):
            return False
        has_own_request = any(_has_same_times(row, candidate) for candidate in self._candidate_requests(row))
        return bool(requirements.hours) and requirements.hours == origin.times.hours and not has_own_request

    def _has_same_coming_meetings(self, row: ImportedRequest, request: TermRequest) -> bool:
        """Recognize the last weeks of a class in a list that omits past meetings, although they look like an exam."""
        if self.calendar is None or self._today is None or request.origin is None or row.fit is None:
            return False
        if any(_has_same_times(row, candidate) for candidate in self._candidate_requests(row)):
            return False
        imported = remaining_meetings(request.origin.times, request.current, self.calendar, str(self._today))
        listed = requested_times(self.calendar, row.fit.times) & self.calendar.days(self._today)
        return bool(listed) and listed == imported

    def _is_rescheduled(self, row: ImportedRequest, request: TermRequest) -> bool:
        """Return whether a request is for a row's class at other times, and the row has no request of its own.

        A row's own request, which has no room, no longer counts once a later one of its list has taken its place.
        """
        requirements = row.requirements
        has_own_request = any(
            candidate.section is None
            and _has_same_times(row, candidate)
            and not _may_replace_request(request, candidate)
            for candidate in self._candidate_requests(row)
        )
        is_named = bool(requirements.group) and _is_same_activity(requirements, request.current)
        return not has_own_request and (is_named or _overlaps(row, request))


def _section_name_key(row: ImportedRequest) -> str:
    return name_key(section_name(row.program, row.requirements.group))


def _may_replace_request(later: TermRequest, earlier: TermRequest) -> bool:
    if later.number < earlier.number:
        return False
    return earlier.origin is None or (later.origin is not None and later.origin.list_name == earlier.origin.list_name)


def _was_imported_from_row(row: ImportedRequest, request: TermRequest) -> bool:
    """Return whether a request was last imported with a row's values, whatever was changed by hand since."""
    if request.origin is None or row.room_counts != request.counts:
        return False
    values = Origin.of(row.requirements)
    is_same_demand = (values.seats, values.needs) == (request.origin.seats, request.origin.needs)
    return is_same_demand and _have_same_requested_times(values.times, request.origin.times)


def _has_same_named_room(row: ImportedRequest, request: TermRequest) -> bool:
    if request.origin is None or not row.room or row.room != request.origin.room:
        return False
    return _has_same_times(row, request) if request.current.also else _was_imported_from_row(row, request)


def _has_same_details(row: ImportedRequest, request: TermRequest) -> bool:
    """Tell parallel classes apart by their instructors, for a list whose rooms were not kept."""
    requirements, origin = row.requirements, request.origin
    if origin is None or not _was_imported_from_row(row, request):
        return False
    return Origin.of(requirements).details == origin.details and origin.has_accounts(requirements.accounts)


def _has_same_room_and_details(row: ImportedRequest, request: TermRequest) -> bool:
    return _has_same_named_room(row, request) and _has_same_details(row, request)


def _is_identical(row: ImportedRequest, request: TermRequest) -> bool:
    return (row.classrooms, row.labs) == request.counts and row.requirements.identity == request.current.identity


def _has_same_values(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.requirements
    return (row.classrooms, row.labs) == request.counts and any(
        (requirements.seats, requirements.needs) == (version.seats, version.needs)
        and _have_same_requested_times(requirements, version)
        for version in (request.current, request.original)
    )


def _has_same_times(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.requirements
    versions = request.current, request.original, request.origin.times if request.origin else ANY
    return bool(requirements.hours) and any(_have_same_requested_times(requirements, version) for version in versions)


def _have_same_requested_times(first: Requirements, other: Requirements) -> bool:
    """Compare the times as requested, without the day of the request or later exceptions.

    Older releases rounded dates to weeks, so dates count only if both have them.
    """
    days = [(version.first, version.last, () if version.skips_breaks else version.dates) for version in (first, other)]
    has_same_days = days[0] == days[1] or not all(map(any, days))
    return (first.hours, first.weeks) == (other.hours, other.weeks) and has_same_days


def _overlaps(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.requirements
    return _is_same_activity(requirements, request.current) and hours_overlap(requirements.times, request.current.times)


def _is_same_activity(first: Requirements, other: Requirements) -> bool:
    """Return whether both are weekly classes, or both are exams or other short events."""
    is_short = [0 < requirements.weeks.bit_count() <= EXAM_WEEKS_MAX for requirements in (first, other)]
    return bool(first.hours and other.hours) and is_short[0] == is_short[1]


def _is_exam(origin: Origin) -> bool:
    return 0 < origin.times.weeks.bit_count() <= 3 and not origin.is_beside_classes and "weeks" not in origin.meanings
