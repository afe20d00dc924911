"""Match the rows of an import to the allocations that their sections already have.

Transaction ids derive from a row's content, and an amended request keeps its first id. Ids alone therefore cannot
tell whether a row has changed, so rows are compared with the current values of their sections' requests.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.limits import EXAM_WEEKS_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import Hours, do_meet, meetings
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.planning.imported_request import ImportedRequest as ImportedRequest
from projections.rooms.planning.row_dates import has_same_times, was_rounded
from projections.rooms.policies.best_fit import suited
from projections.rooms.state.outcomes import CONFIRMED, TransactionOutcome
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


class SupersededAllocation(NamedTuple):
    """A section's existing allocation that no longer matches any row of the import file."""

    transaction_id: str
    faculty_id: int
    hours: Hours
    rooms: Sequence[str]
    seats: int = 0


class ExistingRequest(NamedTuple):
    """A confirmed request with meeting times. `original` is the request as it was first sent."""

    original: ImportedRequest
    outcome: TransactionOutcome
    names: frozenset[str]

    def has_times_of(self, row: Requirements, term: Term, since: str) -> bool:
        return has_same_times(row, self.outcome.fit, self.original.fit or ANY, term.calendar, since)

    def superseded(self, catalog: Catalog) -> SupersededAllocation:
        original, outcome = self.original, self.outcome
        rooms = catalog.names(outcome.positions)
        return SupersededAllocation(
            original.transaction_id, original.faculty_id, outcome.hours, rooms, outcome.fit.seats
        )


class RowMatch(NamedTuple):
    """The existing requests of one row.

    - `unchanged`: the request that already has the row's values
    - `former`: the requests that were made for earlier versions of the row
    - `amendable`: the one of `former` that an amendment can bring up to date
    """

    unchanged: ExistingRequest | None = None
    former: Sequence[ExistingRequest] = ()
    amendable: ExistingRequest | None = None


_Rows: TypeAlias = Mapping[int, ImportedRequest]


def names_of(program: str, fit: Requirements | None) -> frozenset[str]:
    """Return the names of all sections that a request is for, such as `CHEM 3400 A`."""
    fit = fit or ANY
    return frozenset((section_name(program, fit.group), *fit.also))


def match_rows(
    rows: Sequence[ImportedRequest],
    state: WriteModel,
    term: Term,
    *,
    again: bool = False,
    replaces: bool = False,
    since: str = "",
    corrects_rounding: bool = False,
) -> Mapping[int, RowMatch]:
    """Return the matches of the rows with meeting times, by index. Rows without existing requests are omitted.

    A row that was denied before counts as changed only with `again` or `replaces`, since it is not sent otherwise.
    Meetings before `since` are not compared. A request whose dates an earlier release rounded to weeks counts as
    changed only with `corrects_rounding`.
    """
    timed_rows = {index: row for index, row in enumerate(rows) if (row.fit or ANY).hours}
    matcher = _Matcher(timed_rows, state, term, since, corrects_rounding) if timed_rows else None
    return {} if matcher is None else matcher.matches(retries=again or replaces, replaces=replaces)


def _existing_requests(state: WriteModel, term: Term) -> Iterator[ExistingRequest]:
    for key, outcome in state.confirmed(term):
        if outcome.hours:
            program, counts = state.programs[key[0], outcome.program_id], (outcome.asked_classrooms, outcome.asked_labs)
            requirements = state.requested(key, outcome)
            original = ImportedRequest(0, transaction_id_of(key[1]), key[0], program, *counts, requirements)
            yield ExistingRequest(original, outcome, names_of(program, outcome.fit))


def _is_same_activity(row: Requirements, existing_request: Requirements) -> bool:
    """Return false for an exam and the weekly classes of its section, neither of which supersedes the other."""
    fewer_weeks, more_weeks = sorted(
        requirements.weeks.bit_count() or WEEKS_MAX for requirements in (row, existing_request)
    )
    return (
        fewer_weeks > EXAM_WEEKS_MAX
        or more_weeks <= EXAM_WEEKS_MAX
        or (row.hours, row.seats) == (existing_request.hours, existing_request.seats)
    )


class _Matcher:
    def __init__(self, rows: _Rows, state: WriteModel, term: Term, since: str, corrects_rounding: bool) -> None:
        self._rows, self._state, self._term = rows, state, term
        self._since_date, self._corrects_rounding = since, corrects_rounding
        self._listed_names = {name for row in rows.values() for name in names_of(row.program, row.fit)}
        self._unmatched = {
            existing_request.original.key: existing_request for existing_request in _existing_requests(state, term)
        }
        self._by_name = defaultdict[str, list[ExistingRequest]](list)
        for existing_request in self._unmatched.values():
            for name in existing_request.names:
                self._by_name[name].append(existing_request)

    def matches(self, *, retries: bool, replaces: bool) -> Mapping[int, RowMatch]:
        matches: dict[int, RowMatch] = {}
        for by_id in (True, False):
            for index, row in self._rows.items():
                if index not in matches and (existing_request := self._unchanged(row, by_id=by_id, replaces=replaces)):
                    matches[index] = RowMatch(self._unmatched.pop(existing_request.original.key))
        unchanged_rows = dict(matches)
        pending_rows = {
            index: row for index, row in self._rows.items() if index not in matches and self._is_new(row, retries)
        }
        former_by_row = self._former(pending_rows)
        for index, former_requests in former_by_row.items():
            amendable = [
                existing_request
                for existing_request in former_requests
                if self._can_amend(pending_rows[index], existing_request)
            ]
            matches[index] = RowMatch(None, former_requests, amendable[0] if amendable else None)
        for former_requests in former_by_row.values():
            for existing_request in former_requests:
                self._unmatched.pop(existing_request.original.key, None)
        for index, existing_request in self._regrouped(pending_rows):
            match = matches.get(index, RowMatch())
            matches[index] = match._replace(former=[*match.former, existing_request])
        for index, match in unchanged_rows.items() if replaces else ():
            assert match.unchanged is not None
            matches[index] = match._replace(former=self._left_over(self._rows[index], match.unchanged))
        return matches

    def _candidates(self, row: ImportedRequest) -> Sequence[ExistingRequest]:
        """Return the unmatched requests of a row's sections. Cross-listed sections may be of different faculties."""
        requirements, candidates = row.fit or ANY, {}
        for name in sorted(names_of(row.program, requirements)):
            for existing_request in self._by_name.get(name, ()):
                is_same_course = (
                    existing_request.original.course == row.course
                    or requirements.also
                    or existing_request.outcome.fit.also
                )
                if is_same_course and existing_request.original.key in self._unmatched:
                    candidates[existing_request.original.key] = existing_request
        same_id_request = candidates.pop(row.key, None)
        other_requests = [
            existing_request
            for existing_request in candidates.values()
            if _is_same_activity(requirements, existing_request.outcome.fit)
        ]
        return other_requests if same_id_request is None else [same_id_request, *other_requests]

    def _unchanged(self, row: ImportedRequest, *, by_id: bool, replaces: bool) -> ExistingRequest | None:
        requirements = row.fit or ANY
        for existing_request in self._candidates(row):
            # Equal requests without a section name may be parallel classes, unless an amendment made them equal.
            is_certain = requirements.group or replaces or existing_request.original.fit != existing_request.outcome.fit
            is_match = existing_request.original.key == row.key if by_id else is_certain
            if (
                is_match
                and requirements.seats == existing_request.outcome.fit.seats
                and self._has_times(requirements, existing_request)
                and self._can_amend(row, existing_request)
            ):
                return existing_request
        return None

    def _has_times(self, row: Requirements, existing_request: ExistingRequest) -> bool:
        if not self._corrects_rounding and was_rounded(row, existing_request.outcome.fit):
            return True
        return existing_request.has_times_of(row, self._term, self._since_date)

    def _is_new(self, row: ImportedRequest, retries: bool) -> bool:
        key = row.faculty_id, request_id_of(row.transaction_id)
        outcome = self._state.finished(*key)
        return self._state.holds.find(*key) is None if outcome is None else retries or outcome.ending == CONFIRMED

    def _can_amend(self, row: ImportedRequest, existing_request: ExistingRequest) -> bool:
        """Return whether a request serves a row once it has the row's enrollment and times.

        Required features cannot be amended. New ones are acceptable only if the section stays in rooms that have them.
        """
        requirements, outcome = row.fit or ANY, existing_request.outcome
        is_same_size = (row.classrooms, row.labs) == (outcome.asked_classrooms, outcome.asked_labs)
        if not is_same_size or names_of(row.program, requirements) != existing_request.names & self._listed_names:
            return False
        if set(requirements.needs) <= set(outcome.fit.needs):
            return True
        suitable = suited(
            self._term.catalog,
            requirements._replace(seats=0) if requirements.seats == outcome.fit.seats else requirements,
        )
        keeps_rooms = self._has_times(requirements, existing_request)
        return keeps_rooms and all(suitable >> room & 1 for room in outcome.positions)

    def _former(self, pending_rows: _Rows) -> Mapping[int, Sequence[ExistingRequest]]:
        """Distribute the unmatched requests of each section among its changed rows, in file order.

        If there are more requests than rows, some may come from another file. In that case only those that overlap a
        row in time are superseded, because a section cannot be in two rooms at once.
        """
        by_section = defaultdict[object, list[int]](list)
        for index, row in pending_rows.items():
            by_section[row.faculty_id, names_of(row.program, row.fit)].append(index)
        former_by_row = defaultdict[int, list[ExistingRequest]](list)
        for indexes in by_section.values():
            candidates_by_row = {index: self._candidates(pending_rows[index]) for index in indexes}
            former_requests = list(
                {
                    existing_request.original.key: existing_request
                    for candidates in candidates_by_row.values()
                    for existing_request in candidates
                }.values()
            )
            requirements_by_row = {index: pending_rows[index].fit or ANY for index in indexes}
            is_surplus, unplaced = len(former_requests) > len(indexes), []
            for existing_request in former_requests:
                rows = [index for index in indexes if existing_request in candidates_by_row[index]]
                same_time_rows = [
                    index
                    for index in rows
                    if self._has_times(requirements_by_row[index], existing_request) and index not in former_by_row
                ]
                if same_time_rows:
                    former_by_row[same_time_rows[0]].append(existing_request)
                elif is_surplus:
                    rows = [
                        index
                        for index in rows
                        if requirements_by_row[index].group
                        and do_meet(existing_request.outcome.hours, requirements_by_row[index].times)
                    ]
                unplaced += [(existing_request, rows)] if rows and not same_time_rows else []
            for existing_request, rows in unplaced:
                former_by_row[min(rows, key=lambda index: len(former_by_row.get(index, ())))].append(existing_request)
        return former_by_row

    def _regrouped(self, pending_rows: _Rows) -> Iterator[tuple[int, ExistingRequest]]:
        """Yield the rows for which an unmatched request was made when the file was read differently.

        Reading more columns turns `BIOL` into `BIOL 1400` and `BIOL 2300`, or joins rows into one section. A request
        counts if new rows with its section, enrollment and all words of its name cover each of its meetings.
        """
        listed_courses = {row.course for row in self._rows.values()}
        by_meeting = defaultdict[object, list[int]](list)
        for index, row in pending_rows.items():
            requirements = row.fit or ANY
            for meeting in meetings(requirements.hours):
                by_meeting[row.faculty_id, requirements.group, requirements.seats, meeting].append(index)

        def successor(existing_request: ExistingRequest, meeting: tuple[int, int]) -> int | None:
            original, requirements = existing_request.original, existing_request.outcome.fit
            for index in by_meeting.get((original.faculty_id, requirements.group, requirements.seats, meeting), ()):
                row = pending_rows[index]
                has_words = {*original.program.split()} <= {*row.program.split()}
                has_name = row.program == original.program if original.course in listed_courses else has_words
                if has_name and do_meet(requirements.times, (row.fit or ANY).times):
                    return index
            return None

        for existing_request in self._unmatched.values():
            indexes = dict.fromkeys(
                successor(existing_request, meeting) for meeting in meetings(existing_request.outcome.fit.hours)
            )
            if None not in indexes:
                yield from ((index, existing_request) for index in indexes if index is not None)

    def _left_over(self, row: ImportedRequest, current_request: ExistingRequest) -> Sequence[ExistingRequest]:
        """Return the requests that an interrupted import replaced with `current_request` but did not release."""
        requirements = row.fit or ANY
        return [
            existing_request
            for existing_request in self._candidates(row)
            if requirements.group
            and existing_request.outcome.seq < current_request.outcome.seq
            and do_meet(existing_request.outcome.hours, requirements.times)
            and existing_request.names <= current_request.names
            and not self._can_amend(row, existing_request)
        ]
