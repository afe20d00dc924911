"""Decide which closures a reopening lifts, and open only the times that the others do not cover."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from itertools import chain
from typing import NamedTuple

from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.closures.closure_texts import numbered_closure_names
from ops.services.closures.existing_closures import ExistingClosure
from ops.text.translations import Translations, get_translations
from projections.rooms.commands import CorrectPlacements, RoomPeriod
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.closure_reversal import closure_parts
from projections.rooms.queries.closures_in_force import records_closure_links


class SeveralClosures(InvalidCorrection):
    """A reopening meets more than one closure, and does not say which it ends."""

    def __init__(self, closures: Sequence[ExistingClosure]) -> None:
        super().__init__("several_closures", {})
        self.field = "closures"
        self.closures = closures

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        translate = translate or get_translations("en")
        return translate(
            "correction_errors.several_closures",
            closures="; ".join(numbered_closure_names(self.closures, translate).values()),
            some=name_field("closures"),
            all=name_field("all_closures"),
        )

    def describe(self, name_field: Callable[[str], str] = str) -> str:
        return self.text(name_field=name_field)


class ClosureChoice(NamedTuple):
    """The closures that a reopening ends: those of the events `seqs`, all that it meets, or else its only one."""

    seqs: tuple[int, ...] = ()
    is_all: bool = False

    def divide(self, closures: Sequence[ExistingClosure]) -> tuple[list[ExistingClosure], list[ExistingClosure]]:
        """Return the closures to lift and those to keep. Raises InvalidCorrection."""
        met_seqs = {closure.seq for closure in closures}
        if not self.seqs:
            if len(met_seqs) > 1 and not self.is_all:
                raise SeveralClosures(closures)
            return list(closures), []
        if unknown_seqs := set(self.seqs) - met_seqs:
            raise _closure_error("no_such_closure", seq=str(min(unknown_seqs)))
        lifted = [closure for closure in closures if closure.seq in self.seqs]
        return lifted, [closure for closure in closures if closure.seq not in self.seqs]

    def divide_in_term(
        self, closures: Sequence[ExistingClosure], term: str
    ) -> tuple[list[ExistingClosure], list[ExistingClosure]]:
        """Like `divide`, for a single correction, which cannot lift the closures of other terms."""
        lifted, kept = self.divide(closures)
        for closure in lifted if self.seqs else ():
            if closure.term != term:
                raise _closure_error("closure_of_other_term", seq=str(closure.seq), term=closure.term)
        return lifted, kept


def with_lifted_closures(
    history: RequestHistory,
    command: CorrectPlacements,
    lifted: Iterable[ExistingClosure],
    kept: Iterable[ExistingClosure],
) -> CorrectPlacements:
    """Limit a reopening to the `lifted` closures of its term. Raises InvalidCorrection."""
    own_lifted = [closure for closure in lifted if closure.term == command.term]
    kept_times = _times_by_room(closure for closure in kept if closure.term == command.term)
    # A correction that also closes rooms may begin later today than the times that it lifts.
    may_begin_later = bool(command.closes and command.since and own_lifted)
    if kept_times or may_begin_later:
        whole_rooms = []
        room_periods = []
        for room, times in _times_by_room(own_lifted).items():
            if room in kept_times or may_begin_later:
                opened_times = times - kept_times.get(room, NEVER)
                room_periods += [RoomPeriod(room, False, *period) for period in opened_times.periods()]
            else:
                whole_rooms.append(room)
        command = command._replace(reopens=tuple(whole_rooms), closures=tuple(room_periods))
    if records_closure_links(history):
        parts = (closure_parts(closure.seq, closure.rooms, closure.overlap.stored) for closure in own_lifted)
        return command._replace(lifts=tuple(chain.from_iterable(parts)))
    if own_lifted and not (command.reopens or command.closures):
        raise _closure_error("covered_closure", seq=str(own_lifted[0].seq))
    return command


def is_reopening_outdated(history: RequestHistory, command: CorrectPlacements) -> bool:
    """Return whether a term's closures have changed since a reopening was planned that its primary cannot check."""
    if records_closure_links(history) or not (command.reopens or command.closures):
        return False
    return any(change.seq > command.read_seq for change in history.terms[command.term].closure_changes)


def _times_by_room(closures: Iterable[ExistingClosure]) -> dict[str, Times]:
    times_by_room = defaultdict[str, Times](Times)
    for closure in closures:
        for room in closure.rooms:
            times_by_room[room] |= closure.overlap.stored
    return times_by_room


def _closure_error(code: str, **values: str) -> InvalidCorrection:
    error = InvalidCorrection(code, values)
    error.field = "closures"
    return error
