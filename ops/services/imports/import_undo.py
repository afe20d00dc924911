"""Plan the commands that undo an import, by trying them on a copy of the state."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import batched
from typing import Final, NamedTuple
from uuid import uuid4

from es.replication.fold import Fold
from nodes.config import today
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.wire.messages import RegistrarRequest, ReinstateRequest, ReleaseRequest, Res
from ops.text.reasons import IMPORT_UNDONE, ROW_MISSING
from projections.rooms.commands import NOT_FREE, OVERTAKEN, RELEASED, CorrectPlacements, Reinstate, Release, Result
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.periods import Times
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.queries.import_changes import ImportChange, ImportChanges, Obstacle, UndoAction

BOOKINGS_PER_CORRECTION: Final = 50
"""Few enough for one event, even if each booking has a long schedule."""


class UndoStep(NamedTuple):
    """A command, and the changes that it undoes."""

    command: Release | Reinstate | CorrectPlacements
    changes: Sequence[ImportChange]

    def request(self, import_id: str, read_seq: int) -> RegistrarRequest:
        """Return the message. `read_seq` is the position at which the import's changes were read."""
        command = self.command
        attribution = Attribution(undone_import_id=import_id)
        if isinstance(command, CorrectPlacements):
            if command.reason == ROW_MISSING:  # it repeats a dismissal, which must not mark the request as undone
                return correction_request(command)
            return correction_request(command._replace(attribution=attribution, read_seq=read_seq))
        fields = command.transaction_id, command.faculty_id, command.reason
        if isinstance(command, Reinstate):
            return ReinstateRequest(*fields, command.released_seq, attribution, at=command.at)
        return ReleaseRequest(*fields, by_import=True, attribution=attribution, at=command.at, read_seq=read_seq)

    def refused_changes(self, answer: object) -> list[ImportChange]:
        """Return the changes with their obstacle if `answer` is a refusal, and otherwise none."""
        if not isinstance(answer, Result | Res) or answer.code == RELEASED:
            return []
        obstacle = Obstacle.REFUSED
        if answer.code == NOT_FREE:
            obstacle = Obstacle.ROOM_TAKEN
        elif answer.code == OVERTAKEN:
            obstacle = Obstacle.TERM_CHANGED if isinstance(self.command, Reinstate) else Obstacle.CHANGED_SINCE
        return [change._replace(obstacle=obstacle) for change in self.changes]


class UndoPlan(NamedTuple):
    """The steps of an undo in order, and the changes that it leaves alone.

    `reopened` are the denials that the import dismissed. They need no step, because any event of the undo reopens them.
    `restores_questions` means that the import's questions or left-out rows are still under *Today*.
    """

    steps: Sequence[UndoStep]
    skipped_changes: Sequence[ImportChange]
    reopened: Sequence[ImportChange] = ()
    restores_questions: bool = False

    @property
    def has_changes(self) -> bool:
        return bool(self.steps or self.reopened or self.restores_questions)

    def all_changes(self, refused: Sequence[ImportChange] = ()) -> list[ImportChange]:
        """Return every change, those with an obstacle first. `refused` are the ones that the servers refused."""
        refused_keys = {_key_of(change) for change in refused}
        planned = [*(change for step in self.steps for change in step.changes), *self.reopened]
        return [*self.skipped_changes, *refused, *(change for change in planned if _key_of(change) not in refused_keys)]


def plan_undo(state: Fold, imported: ImportChanges, actors: Mapping[int, str]) -> UndoPlan:
    """Plan an undo on `state`, which must be a copy. `actors` names who acts for each faculty."""
    machine = state.machines[NAME]
    assert isinstance(machine, RoomsMachine)
    start = DryRun(machine, state.seq, today.wall_clock_us(), {})
    changes: list[ImportChange] = []
    denials: list[ImportChange] = []
    for change in imported.changes:
        (denials if change.reopens_denial else changes).append(change)
    while True:
        plan = _UndoAttempt(start.copy(), imported.term, actors).run(changes)
        # A section must end up with either its old or its new booking. Keeping one may block further rooms.
        obstacles = _find_half_undone_replacements(plan)
        if not obstacles:
            has_questions = bool(imported.questions or (imported.has_left_out_rows and imported.changes))
            plan = plan._replace(restores_questions=has_questions)
            return _with_denials(plan, denials, imported.term, actors)
        changes = [change._replace(obstacle=obstacles.get(_key_of(change), change.obstacle)) for change in changes]


def _with_denials(plan: UndoPlan, denials: Sequence[ImportChange], term: str, actors: Mapping[int, str]) -> UndoPlan:
    """Add the denials that the import dismissed. Any undo reopens them all, so blocked ones are dismissed again."""
    plan = plan._replace(reopened=[change for change in denials if change.obstacle is None])
    blocked = [change for change in denials if change.obstacle is not None]
    if not plan.has_changes:
        return plan._replace(skipped_changes=[*plan.skipped_changes, *blocked])
    steps = list(plan.steps)
    for change in blocked:
        key = change.faculty_id, change.transaction_id
        command = CorrectPlacements(str(uuid4()), term, actors[change.faculty_id], ROW_MISSING, dismisses=(key,))
        steps.append(UndoStep(command, [change]))
    return plan._replace(steps=steps)


def _key_of(change: ImportChange) -> tuple[UndoAction, int]:
    return change.action, change.request


def _find_half_undone_replacements(plan: UndoPlan) -> dict[tuple[UndoAction, int], Obstacle | None]:
    """Return obstacles for the planned changes that would undo only one half of a replacement."""
    blocked = {change.request: change for change in plan.skipped_changes if change.action == UndoAction.REINSTATE}
    replaced_for_good = {request for change in plan.skipped_changes for request in change.replaces}
    obstacles: dict[tuple[UndoAction, int], Obstacle | None] = {}
    for change in (change for step in plan.steps for change in step.changes):
        if change.action == UndoAction.REINSTATE and change.request in replaced_for_good:
            obstacles[_key_of(change)] = Obstacle.SUCCESSOR_STAYS
        for request in blocked.keys() & change.replaces:
            obstacles[_key_of(change)] = Obstacle.PREDECESSOR_BLOCKED
            obstacles[UndoAction.REINSTATE, request] = blocked[request].obstacle
    return obstacles


def _change_with_blockers(change: ImportChange, candidates: Iterable[ImportChange]) -> list[ImportChange]:
    """Return a change, the candidates that occupy its former rooms, those that occupy theirs, and so on."""
    occupants = defaultdict[int, list[tuple[Times, ImportChange]]](list)
    for candidate in candidates:
        for room, times, _ in candidate.current:
            occupants[room].append((times, candidate))
    group, requests = [change], {change.request}
    for member in group:  # it grows during the loop
        for room, times, _ in member.former:
            for occupied_times, occupant in occupants[room]:
                if occupant.request not in requests and occupied_times.overlaps(times):
                    group.append(occupant)
                    requests.add(occupant.request)
    return group


def _batches_for_one_command(changes: Sequence[ImportChange]) -> Iterator[Sequence[ImportChange]]:
    """Group changes that have the same action. A correction takes several, if they are limited to the same periods."""
    by_periods = defaultdict[object, list[ImportChange]](list)
    for change in changes:
        if change.action in (UndoAction.DISMISS, UndoAction.REVERSE):
            by_periods[change.at].append(change)
        else:
            yield [change]
    for group in by_periods.values():
        yield from batched(group, BOOKINGS_PER_CORRECTION)


class _UndoAttempt:
    """Apply as many changes as possible to a dry run."""

    def __init__(self, dry_run: DryRun, term: str, actors: Mapping[int, str]) -> None:
        self._dry_run = dry_run
        self._term = term
        self._actors_by_faculty = actors
        self._steps: list[UndoStep] = []

    def run(self, changes: Sequence[ImportChange]) -> UndoPlan:
        left_alone = [change for change in changes if change.obstacle is not None]
        pending = [change for change in changes if change.obstacle is None]
        # A refused change may succeed once another one has freed its room.
        while pending:
            refused = []
            for action in UndoAction:
                for actor in sorted(set(self._actors_by_faculty.values())):
                    own = [
                        item
                        for item in pending
                        if item.action == action and self._actors_by_faculty[item.faculty_id] == actor
                    ]
                    for batch in _batches_for_one_command(own):
                        refused += self._try_reversing_changes(batch, actor)
            if len(refused) == len(pending):
                refused = self._try_reversing_swaps(refused)
            is_stuck = len(refused) == len(pending)
            pending = refused
            if is_stuck:
                break
        return UndoPlan(self._steps, left_alone + pending)

    def _try_reversing_swaps(self, refused: list[ImportChange]) -> list[ImportChange]:
        """Reverse together the corrections that need each other's rooms. Return the changes that remain refused."""
        remaining = {_key_of(change): change for change in refused}
        for change in refused:
            if _key_of(change) not in remaining:
                continue
            group = _change_with_blockers(change, remaining.values())
            actors = {self._actors_by_faculty[member.faculty_id] for member in group}
            if group[1:] and len(actors) == 1 and not self._try_reversing_in_one_step(group, actors.pop()):
                for member in group:
                    del remaining[_key_of(member)]
        return list(remaining.values())

    def _try_reversing_changes(self, changes: Sequence[ImportChange], actor: str) -> list[ImportChange]:
        """Apply changes in one step, or else one by one. Return those that were refused."""
        refused = self._try_reversing_in_one_step(changes, actor)
        if refused and len(changes) > 1:
            return [refusal for change in changes for refusal in self._try_reversing_in_one_step([change], actor)]
        return refused

    def _try_reversing_in_one_step(self, changes: Sequence[ImportChange], actor: str) -> list[ImportChange]:
        changes = [change._replace(obstacle=None) for change in changes]
        step = UndoStep(self._build_undo_command(changes, actor), changes)
        refused = step.refused_changes(self._dry_run.execute(step.command))
        if not refused:
            self._steps.append(step)
        return refused

    def _build_undo_command(
        self, changes: Sequence[ImportChange], actor: str
    ) -> Release | Reinstate | CorrectPlacements:
        first = changes[0]
        if first.action == UndoAction.WITHDRAW:
            return Release(first.transaction_id, first.faculty_id, actor, IMPORT_UNDONE, by_import=True, at=first.at)
        if first.action == UndoAction.REINSTATE:
            return Reinstate(
                first.transaction_id, first.faculty_id, actor, IMPORT_UNDONE, first.released_seq, at=first.at
            )
        correction = CorrectPlacements(str(uuid4()), self._term, actor, IMPORT_UNDONE)
        if first.action == UndoAction.DISMISS:
            keys = tuple((item.faculty_id, item.transaction_id) for item in changes)
            return correction._replace(dismisses=keys, at=first.at)
        amendments = tuple(change.amendment for change in changes if change.amendment is not None)
        moves = tuple(move for change in changes for move in change.moves)
        return correction._replace(changes=moves, amendments=amendments, exact=bool(amendments))
