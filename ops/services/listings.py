"""Select a listing's term, day and allocations."""

from collections.abc import Collection, Iterator
from datetime import date
from itertools import chain
from typing import NamedTuple

from es.name_validation import fold_for_search
from ops.config.time_zone import assume_display_zone, local_datetime, today
from ops.errors import USAGE, OperationError
from ops.log.log_point import LogPoint, TimePoint
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import CONFIRMED, Allocation, AllocationChange, AllocationHistory
from projections.rooms.queries.people import events_of_person, requests_of_events
from projections.rooms.queries.requests import contains_text
from projections.rooms.queries.room_lookup import find_room


def require_term(term: str, terms: Collection[str]) -> None:
    """Raise OperationError unless `term` is one of the log's `terms`."""
    if term not in terms:
        raise OperationError(
            f"there is no term {term}; up to this point the log has: {', '.join(terms) or 'none'}", USAGE
        )


def viewed_day(history: RequestHistory, log_point: LogPoint | None = None) -> date:
    """Return today or, for a log that was read up to an earlier point, the date of that point."""
    if log_point is None or not history.seq:
        return today()
    ts_us = (
        int(assume_display_zone(log_point.time).timestamp()) * 1_000_000
        if isinstance(log_point, TimePoint)
        else history.ts_us(history.seq)
    )
    return min(local_datetime(ts_us).date(), today())


class AllocationFilter(NamedTuple):
    term: str | None
    faculty_id: int | None
    program: str | None
    room: str | None
    include_ended: bool
    search: str | None = None
    whole_term: bool = False
    person: str | None = None

    def first_day_to_show(self, history: RequestHistory, log_point: LogPoint | None) -> date | None:
        """Return the day from which to describe running terms, or None for the whole term."""
        return None if self.whole_term else viewed_day(history, log_point)

    def check(self, history: RequestHistory, scope: str = "up to this point") -> None:
        """Raise OperationError if the log does not know the term, room, program or person; it may be mistyped.

        `scope` tells the user which requests the history has.
        """
        if self.term is not None:
            require_term(self.term, history.terms)
        if self.room is not None and history.terms and not self._replace(term=None)._rooms_by_term(history):
            raise OperationError(f"there is no room {self.room} in any term up to this point", USAGE)
        is_name = self.program is not None and not self.program.isdecimal()
        newest_first = chain.from_iterable(map(AllocationHistory(history).allocations_in, reversed(history.terms)))
        if is_name and not any(map(self._matches_program, newest_first)):
            raise OperationError(f"no program {self.program} has had rooms {scope}", USAGE)
        if self.person is not None and not events_of_person(history, self.person):
            raise OperationError(f"the log names no person or token {self.person} {scope}", USAGE)

    def select_allocations(self, history: RequestHistory, today: date | None = None) -> Iterator[Allocation]:
        allocations = self._select_ignoring_person(history, today)
        if self.person is None:
            return allocations
        requests = requests_of_events(history, events_of_person(history, self.person))
        return (allocation for allocation in allocations if allocation.request in requests)

    def _select_ignoring_person(self, history: RequestHistory, today: date | None) -> Iterator[Allocation]:
        query = AllocationHistory(history, today)
        for term, room in self._rooms_by_term(history).items():
            if not self.include_ended and history.terms[term].closed_seq is not None:
                continue  # closing a term ends all its allocations
            if self.include_ended and room is not None:
                yield from filter(self._matches, query.room_history(term, room))
                continue
            for allocation in query.allocations_in(term, room):
                if (self.include_ended or allocation.state == CONFIRMED) and self._matches(allocation):
                    yield allocation

    @property
    def lists_every_step(self) -> bool:
        # A net change has one author, so it would hide a person's step behind a step of someone else.
        return self.include_ended or self.person is not None

    def select_changes(
        self, history: RequestHistory, since_seq: int, today: date | None = None
    ) -> Iterator[AllocationChange]:
        query = AllocationHistory(history, today)
        own_events = None if self.person is None else events_of_person(history, self.person)
        for term, room in self._rooms_by_term(history).items():
            for change in query.changes(term, since_seq, room, every_step=self.lists_every_step):
                if (own_events is None or change.changed_seq in own_events) and self._matches(change.allocation):
                    yield change

    def _rooms_by_term(self, history: RequestHistory) -> dict[str, str | None]:
        """Return the selected terms that have the selected room, each with its name there or None for all rooms."""
        terms = list(history.terms) if self.term is None else [self.term]
        if self.room is None:
            return dict.fromkeys(terms)
        room = find_room(history, self.room, self.term)
        if room is None:
            return {}
        # A room that the selected term has removed keeps its own history, whatever other terms did with its name.
        if self.term in history.terms and room.requested_name in history.terms[self.term].catalog.ids:
            return {self.term: room.requested_name}
        return {term: room.name_in(term) for term in terms if room.position_in(history.terms[term]) is not None}

    def _matches(self, allocation: Allocation) -> bool:
        is_owner = self.faculty_id in (None, allocation.faculty_id) and self._matches_program(allocation)
        if not is_owner or not self.search:
            return is_owner
        programs = filter(None, (allocation.program, allocation.asked_as))
        return contains_text(fold_for_search(self.search), programs, allocation.requirements or ANY)

    def _matches_program(self, allocation: Allocation) -> bool:
        """Return whether an allocation belongs to the selected program, by id or by name ignoring case and accents."""
        if self.program is None or self.program == str(allocation.program_id):
            return True
        wanted_name = fold_for_search(self.program)
        further_names = map(fold_for_search, {*(allocation.requirements or ANY).further_names} - {allocation.program})
        is_listed = any(f"{name} ".startswith(f"{wanted_name} ") for name in further_names)
        return is_listed or wanted_name in {
            fold_for_search(name) for name in (allocation.program, allocation.asked_as) if name
        }
