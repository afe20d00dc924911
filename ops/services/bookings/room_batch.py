"""Plan a batch that gives rooms to all the classes that *Today* lists as lacking one while one is free.

Meetings return to their usual rooms first, because no weekly class could use those. Then the sections without a room
are planned together. Other rooms for single meetings come last, so that one date does not cost a section its room.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import batched
from typing import NamedTuple
from uuid import NAMESPACE_OID, UUID, uuid5

from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.config.today import wall_clock_us
from nodes.rooms import principals
from nodes.rooms.clients.routing import build_booking
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import ProgramRequest
from ops.config.time_zone import current_moment
from ops.services.bookings.correction_effects import rooms_machine
from ops.services.bookings.denials import build_remedy_request
from ops.services.bookings.missing_rooms import changes_for_meetings
from ops.services.imports.import_undo import BOOKINGS_PER_CORRECTION
from ops.services.imports.log_access import ImportLog
from ops.services.imports.permissions import may_change_faculty, operator_of
from ops.services.plans import Actor
from ops.text.reasons import FREE_ROOM_BOOKED
from projections.rooms.commands import ACCEPTED, DENIED, Command, CorrectPlacements, PlacementChange, Result
from projections.rooms.domain.attribution import ROOM_BATCH_PREFIX, Attribution, with_planned_count
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.periods import ALWAYS, Times, union
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.term_rules import FACULTY_ROLE, OPERATOR_ROLE
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.solver.planner import plan_rooms
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.taken_dates import seek_substitutes
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.pending_decisions import PendingSection, pending_decisions
from projections.rooms.queries.shortfalls import Remedy, RemedyKind
from projections.rooms.queries.unplaced_meetings import UnplacedMeetings


class BatchRow(NamedTuple):
    """A class's new rooms and its remaining unplaced meetings. `request` is the number of its booking or denial.

    `refusal` is set if the class stays without a room for another cause than a lack of rooms.
    """

    request: int
    name: str
    placements: Sequence[RoomPlacement]
    unplaced: DatedTimes
    refusal: Result | None = None


class BatchRequest(NamedTuple):
    """A request that takes the place of a denied one, and the rooms that it must get."""

    faculty_id: int
    message: ProgramRequest
    rooms: tuple[str, ...]


class RoomBatch(NamedTuple):
    """The commands of a batch, which name every room. `refusal` is set if the primary would refuse one of them."""

    id: str
    rows: Sequence[BatchRow]
    corrections: Sequence[CorrectPlacements]
    requests: Sequence[BatchRequest]
    refusal: Result | None = None

    @property
    def import_id(self) -> str:
        return with_planned_count(self.id, sum(bool(row.placements) for row in self.rows))

    @property
    def digest(self) -> str:
        """Identify the outcome, so that exactly the rooms and dates that the user saw are booked."""
        outcome = []
        for row in self.rows:
            outcome += [(row.request, room, when.times.spans) for room, when in row.placements]
        return short_digest(repr(outcome))


class _DeniedSection(NamedTuple):
    section: PendingSection
    request: ProgramRequest


class _IncompleteClass(NamedTuple):
    """A confirmed booking without a room at `times`. `preferred` gives them the rooms that Today names."""

    section: PendingSection
    times: Times
    preferred: Sequence[PlacementChange]


class _Candidates(NamedTuple):
    seq: int
    denied: Sequence[_DeniedSection]
    incomplete: Sequence[_IncompleteClass]


def batch_id_of(form_id: UUID) -> str:
    return f"{ROOM_BATCH_PREFIX}{form_id}"


def belongs_in_batch(actor: Actor, section: PendingSection) -> bool:
    """Return whether a room is free for a class, and the actor may both book it and undo that."""
    may_request = not section.is_denied or principals.program(section.faculty_id) in actor.roles
    return section.could_get_room and may_request and may_change_faculty(actor, section.faculty_id)


def plan_room_batch(log: ImportLog, config: ClusterConfig, actor: Actor, term: str, batch_id: str) -> RoomBatch:
    """Plan a batch for a term that is in the log. Raises OperationError if there is no log."""
    candidates = log.query_in_child(partial(_find_candidates, actor, term, batch_id))
    if not (candidates.denied or candidates.incomplete):
        return RoomBatch(batch_id, (), (), ())
    [batch] = log.query_state(
        lambda state: iter([_BatchPlanner(state, config, actor, term, batch_id).plan(candidates)])
    )
    return batch


def _find_candidates(actor: Actor, term: str, batch_id: str, history: RequestHistory) -> _Candidates:
    now = current_moment()
    availability = Availability.of(history, term)
    denied, incomplete = [], []
    for section in pending_decisions(history, term, availability, now.day, now.minute).sections:
        if not belongs_in_batch(actor, section):
            continue
        booking = history.booking_by_number(section.request)
        if section.is_denied:
            remedy = Remedy(RemedyKind.ASK_AGAIN, section.free_rooms)
            request = build_remedy_request(history, booking, remedy, _command_id(batch_id, section.request))
            denied.append(_DeniedSection(section, request))
            continue
        unplaced = UnplacedMeetings(booking, now, availability)
        times_by_room = {}
        if (usual_room := unplaced.usual_room) is not None:
            times_by_room = {usual_room.id: unplaced.times_free_in(usual_room.id)}
        elif booking.room_count != 1:  # the primary's search would find only one of its rooms
            times_by_room = dict.fromkeys(section.free_rooms, unplaced.times)
        preferred = []
        for room_id, times in times_by_room.items():
            preferred += changes_for_meetings(booking.key, booking.hours, times, room_id)
        incomplete.append(_IncompleteClass(section, unplaced.times, preferred))
    return _Candidates(history.seq, denied, incomplete)


def _command_id(batch_id: str, request: int) -> str:
    """Derive a command's id from its first class, so that sending a batch again repeats nothing."""
    return str(uuid5(NAMESPACE_OID, f"{batch_id} {request}"))


class _BatchPlanner:
    """Tries a batch on `state`, which must be a copy."""

    def __init__(self, state: Fold, config: ClusterConfig, actor: Actor, term: str, batch_id: str) -> None:
        self._config = config
        self._actor = actor
        self._term = term
        self._batch_id = batch_id
        self._dry_run = DryRun(rooms_machine(state), state.seq, wall_clock_us(), config.faculty_names())
        self._dry_run.since = str(self._dry_run.now.day)
        self._role = OPERATOR_ROLE if operator_of(actor) else FACULTY_ROLE
        self._rows: list[BatchRow] = []

    def plan(self, candidates: _Candidates) -> RoomBatch:
        restore_start = self._dry_run.checkpoint()
        for each in candidates.incomplete:
            if each.preferred:
                self._dry_run.apply(self._term, NO_CORRECTION._replace(changes=tuple(each.preferred)))
        requests = list(self._book_sections(candidates.denied))
        seek_substitutes(self._dry_run, self._term, [_key_of(each.section) for each in candidates.incomplete])
        corrections = list(self._build_corrections(candidates.incomplete, candidates.seq))
        batch = RoomBatch(self._batch_id, sorted(self._rows, key=lambda row: row.name), corrections, requests)
        return batch._replace(refusal=self._find_refusal(restore_start(), batch))

    def _book_sections(self, denied: Sequence[_DeniedSection]) -> Iterator[BatchRequest]:
        term = self._dry_run.term(self._term)
        plannable, sections, others = [], [], []
        for each in denied:
            request, faculty_id = each.request, each.section.faculty_id
            answer = self._dry_run.answer_to(self._booking_command(faculty_id, request))
            if _is_refusal(answer):  # planning it would take a room from a section that can be booked
                self._leave_out(each.section, answer)
            elif request.classrooms + request.labs == 1 and request.fit and each.section.fit.hours:
                fit = resolve_dates(request.fit, term.calendar)
                plannable.append(each)
                sections.append(
                    self._dry_run.section_to_plan(term, faculty_id, request.program, fit, is_lab=bool(request.labs))
                )
            else:
                others.append(each)
        rooms = plan_rooms(self._dry_run.state, term, sections, ignore_order=True).rooms if sections else ()
        for (section, request), room_id in zip(plannable, rooms, strict=True):
            if room_id is None:
                self._leave_out(section)
            else:
                yield from self._try_request(section, request._replace(planned=room_id))
        for section, request in others:
            yield from self._try_request(section, request._replace(planned=None, planned_only=False))

    def _try_request(self, section: PendingSection, request: ProgramRequest) -> Iterator[BatchRequest]:
        result = self._dry_run.execute(self._booking_command(section.faculty_id, request))
        if not isinstance(result, Result) or result.status != ACCEPTED:
            self._leave_out(section, result)
            return
        self._add_row(section, result.transaction_id, ALWAYS)
        rooms = (*result.classrooms, *result.labs, *result.mobile)
        if len(rooms) == request.classrooms + request.labs:  # a spread or partial request cannot name its rooms
            request = request._replace(planned=rooms[0], also_planned=rooms[1:], planned_only=True)
        yield BatchRequest(section.faculty_id, request, rooms)

    def _booking_command(self, faculty_id: int, request: ProgramRequest) -> Command:
        """Return a request as the primary gets it. Without the actor's role, it would count as a faculty's."""
        return build_booking(self._config, {}, faculty_id, request._replace(attribution=Attribution(role=self._role)))

    def _leave_out(self, section: PendingSection, answer: object = None) -> None:
        refusal = answer if isinstance(answer, Result) and _is_refusal(answer) else None
        self._rows.append(BatchRow(section.request, section.name, (), section.when, refusal))

    def _add_row(self, section: PendingSection, transaction_id: str, times: Times) -> None:
        booking = self._dry_run.booking(section.faculty_id, transaction_id)
        times_by_room = booking.rooms_during(booking.meetings & times)
        placements = [RoomPlacement(room.id, booking.dated_times(each)) for room, each in times_by_room.items()]
        unplaced = booking.dated_times((booking.meetings & times) - union(times_by_room.values()))
        self._rows.append(BatchRow(section.request, section.name, placements, unplaced))

    def _build_corrections(self, incomplete: Sequence[_IncompleteClass], seq: int) -> Iterator[CorrectPlacements]:
        """Yield corrections that name the rooms which the dry run has found."""
        classes_by_role = defaultdict[Principal, list[tuple[int, list[PlacementChange]]]](list)
        for section, times, _ in incomplete:
            self._add_row(section, section.transaction_id, times)
            booking = self._dry_run.booking(*_key_of(section))
            changes = []
            for room, room_times in booking.rooms_during(times).items():
                if room_times.overlaps(booking.meetings):
                    changes += changes_for_meetings(_key_of(section), section.fit.times, room_times, room.id)
            if changes:
                classes_by_role[self._actor.role_for([section.faculty_id])].append((section.request, changes))
        for role, classes in classes_by_role.items():
            for group in batched(classes, BOOKINGS_PER_CORRECTION):
                yield CorrectPlacements(
                    transaction_id=_command_id(self._batch_id, group[0][0]),
                    term=self._term,
                    actor=str(role),
                    reason=FREE_ROOM_BOOKED,
                    changes=tuple(change for _, changes in group for change in changes),
                    read_seq=seq,
                )

    def _find_refusal(self, dry_run: DryRun, batch: RoomBatch) -> Result | None:
        """Try the commands as they will be sent, now with the corrections under the actor's rules too."""
        if dry_run.term(self._term).rules is not None:
            dry_run.role = self._role
        commands: list[Command] = list(batch.corrections)
        commands += [self._booking_command(each.faculty_id, each.message) for each in batch.requests]
        for answer in map(dry_run.execute, commands):
            if isinstance(answer, Result) and answer.status != ACCEPTED:
                return answer
        return None


def _is_refusal(answer: object) -> bool:
    """Return whether a request has failed for another cause than a lack of rooms."""
    return isinstance(answer, Result) and answer.status not in (ACCEPTED, DENIED)


def _key_of(section: PendingSection) -> tuple[int, str]:
    return section.faculty_id, section.transaction_id
