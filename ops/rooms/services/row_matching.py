"""Match the rows of an import file to the requests of a term, to show their results.

Transaction ids do not suffice: they derive from a row's content, which changes when a section is amended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from nodes.imports.section_spelling import name_key
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import do_meet
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.history.store import RESULTS, RequestHistory
from projections.rooms.planning.preview import ImportedRequest
from projections.rooms.queries.placements import PlacedSection, PlacementQuery

ANY_FACULTY: Final = -1
"""The faculty id of rows that name none. They match the requests of every faculty."""


class TermRequest(NamedTuple):
    """A request with its original and current requirements. `section` is None unless it is confirmed."""

    number: int
    faculty_id: int
    counts: tuple[int, int]
    original: Requirements
    current: Requirements
    result: str
    section: PlacedSection | None


class RowMatches(NamedTuple):
    """The request of each row by transaction id, and the ids of rows that match requests of several faculties."""

    requests: Mapping[str, TermRequest]
    ambiguous: frozenset[str]


class TermRequests:
    """A term's requests by section name."""

    def __init__(self, history: RequestHistory, term: str) -> None:
        query = PlacementQuery(history, term)
        self.term, self.calendar, self.catalog = term, query.calendar, history.terms[term].catalog
        self._by_name = defaultdict[str, list[TermRequest]](list)
        for row in range(history.rows_until(history.seq)):
            if (original := history.wish_at(row, 0)).term == term:
                asker, number, requirements = (
                    history.asker_of(row),
                    history.decided[row],
                    history.wish_of(row).fit or ANY,
                )
                request = TermRequest(
                    number, asker.faculty_id, (original.classrooms, original.labs), original.fit or ANY, requirements,
                    RESULTS[history.result[row]], query.section(number),
                )  # fmt: skip
                names = (f"{program} {requirements.group}" for program in (asker.program, history.program_of(row)))
                for name in {*map(name_key, (*names, *requirements.also))}:
                    self._by_name[name].append(request)

    @property
    def has_shared_names(self) -> bool:
        """Whether two faculties have a section of the same name."""
        return any(len({request.faculty_id for request in requests}) > 1 for requests in self._by_name.values())

    def is_split(self, row: ImportedRequest) -> bool:
        """Return whether a row's meetings were requested separately, as with `--apart`."""
        requirements = row.fit or ANY
        hours = {
            candidate.original.hours
            for candidate in self._candidates(row)
            if _is_same_activity(requirements, candidate.original)
            and do_meet(requirements.times, candidate.original.times)
        }
        return len(hours) > 1 and not any(_has_same_times(row, candidate) for candidate in self._candidates(row))

    def match(self, rows: Sequence[ImportedRequest]) -> RowMatches:
        """Give each row the most similar request of its section that no other row of that name has.

        Confirmed requests come first. Among the others, the latest one explains why a row has no room.
        """
        matched: dict[str, TermRequest] = {}
        taken, ambiguous = set[tuple[str, int]](), set[str]()
        pending = [(row, _name(row), self._candidates(row)) for row in rows]

        def assign(matches: Callable[[ImportedRequest, TermRequest], bool], *, confirmed: bool) -> None:
            for row, name, candidates in pending:
                if row.transaction_id in matched or row.transaction_id in ambiguous:
                    continue
                unmatched = [
                    candidate
                    for candidate in candidates
                    if (candidate.section is not None) == confirmed
                    and (name, candidate.number) not in taken
                    and matches(row, candidate)
                ]
                if row.faculty_id == ANY_FACULTY and len({candidate.faculty_id for candidate in unmatched}) > 1:
                    ambiguous.add(row.transaction_id)
                elif unmatched:
                    matched[row.transaction_id] = request = unmatched[0 if confirmed else -1]
                    taken.add((name, request.number))

        for test in (_is_identical, _has_same_values, _has_same_times, self._is_rescheduled):
            assign(test, confirmed=True)
        for test in (_has_same_values, _has_same_times, _overlaps):
            assign(test, confirmed=False)
        return RowMatches(matched, frozenset(ambiguous))

    def _candidates(self, row: ImportedRequest) -> Sequence[TermRequest]:
        """Return the requests with a row's name. Cross-listed sections may belong to different faculties."""
        same_name = self._by_name.get(_name(row), ())
        return [
            candidate
            for candidate in same_name
            if row.faculty_id in (ANY_FACULTY, candidate.faculty_id) or candidate.current.also
        ]

    def _is_rescheduled(self, row: ImportedRequest, request: TermRequest) -> bool:
        """Return whether a request is for a row's class at other times, and the row was not requested after it."""
        requirements = row.fit or ANY
        is_later = any(
            candidate.section is None and candidate.number > request.number and _has_same_times(row, candidate)
            for candidate in self._candidates(row)
        )
        is_named = bool(requirements.group) and _is_same_activity(requirements, request.current)
        return not is_later and (is_named or _overlaps(row, request))


def _name(row: ImportedRequest) -> str:
    return name_key(f"{row.program} {(row.fit or ANY).group}")


def _is_identical(row: ImportedRequest, request: TermRequest) -> bool:
    return (row.classrooms, row.labs) == request.counts and (row.fit or ANY) == request.current


def _has_same_values(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.fit or ANY
    return (row.classrooms, row.labs) == request.counts and any(
        (requirements.seats, requirements.needs, requirements.times) == (version.seats, version.needs, version.times)
        for version in (request.current, request.original)
    )


def _has_same_times(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.fit or ANY
    return bool(requirements.hours) and requirements.times in (request.current.times, request.original.times)


def _overlaps(row: ImportedRequest, request: TermRequest) -> bool:
    requirements = row.fit or ANY
    return _is_same_activity(requirements, request.current) and do_meet(requirements.times, request.current.times)


def _is_same_activity(first: Requirements, other: Requirements) -> bool:
    """Return whether both are weekly classes, or both are exams or other short events."""
    is_short = [0 < requirements.weeks.bit_count() <= EXAM_WEEKS_MAX for requirements in (first, other)]
    return bool(first.hours and other.hours) and is_short[0] == is_short[1]
