"""Keep corrections between their preview and their confirmation."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple, TypeAlias
from urllib.parse import urlencode
from uuid import uuid4

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import today
from ops.services.bookings.correction_effects import require_previewed_outcome
from ops.services.bookings.corrections import (
    ConcurrentChange,
    SectionKey,
    find_concurrent_changes,
    sections_in_correction,
)
from ops.services.closures.existing_closures import ExistingClosure, find_covering_closures, find_lifted_closures
from ops.services.errors import Forbidden, InvalidInput
from ops.services.outside_accounts import outside_account_notes
from ops.services.terms.term_dates import find_term_calendar
from ops.text.corrections import section_state_in_words
from ops.text.instructors import clashes_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import CHANGED, refusal_if_too_large
from ops.web.actions.dry_runs import dry_run_in_child
from ops.web.actions.uploads import Uploads
from ops.web.live.log_follower import LogFollower
from ops.web.server import translations_for
from projections.rooms.commands import UNAVAILABLE, CorrectPlacements, ReasonCode
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.planning.correction_preview import RejectedRequest
from projections.rooms.queries.clashes import clashes_of_effects
from projections.rooms.queries.placements import PlacedSection
from projections.rooms.queries.visibility import lecturers_who_read_reason

PATH: Final = "/aulas/corregir"

AMEND, FIND_ROOM, UNDO = "modificar", "buscar", "deshacer"
"""Further kinds of correction, which do not start from the room map."""

CANCEL_MEETING, MOVE_MEETING, RESCHEDULE_MEETING, UNDO_MEETING = "cancelar", "trasladar", "reprogramar", "revertir"
RESTORE_MEETING: Final = "restaurar"
RESTORE_MEETINGS: Final = "reanudar"
"""The kinds of correction that start from a meeting on a booking's page."""

NO_PREVIEW: Final = "NO_PREVIEW"
"""A code used only by the pages, for a preview that failed because no local log is readable."""

CLOSURE_OUTDATED: Final = "CLOSURE_OUTDATED"
"""A code used only by the pages, for an outdated closure or reopening that cannot be previewed again as it is."""

Planner: TypeAlias = Callable[[], CorrectPlacements]
"""Builds the correction that a user asked for from the current state. Raises InvalidInput or Forbidden."""


class CorrectionOrigin(NamedTuple):
    """Where a correction was entered: its kind, the rooms, section or event for its title, and the page's URL.

    `panel_url` is set if it started from a booking's page, and leads to that page after the change.
    `previous_panel_url` leads to it before the change, and so after an undo. The preview of an undo shows `notes`,
    and links to `whole_term_url` if it leaves ended meetings alone. `read_notes` supplies notes that depend on other
    bookings, and so must be read again for each preview. `makes_room_for` is the number of the request whose
    page advised the correction, and to which the user returns afterwards.
    """

    kind: str
    subject: str
    url: str
    panel_url: str = ""
    previous_panel_url: str = ""
    notes: tuple[str, ...] = ()
    whole_term_url: str = ""
    read_notes: Callable[[], tuple[str, ...]] | None = None
    makes_room_for: int | None = None


@dataclass(slots=True)
class PendingCorrection:
    """A previewed correction.

    - `command`: names every room, so that the servers apply what the preview showed
    - `replan`: builds it again if a booking changes meanwhile; None if the user must then start over
    - `lifted_closures`, `covering_closures`: as they were before the correction
    - `is_outdated`: whether a booking has changed, so that it can no longer be confirmed
    - `is_sent`: whether an attempt with an unknown outcome may have been applied
    - `result_seq`: None until the servers accept it; then its event, or 0 if nothing had to change
    """

    origin: CorrectionOrigin
    command: CorrectPlacements
    replan: Planner | None
    calendar: TermCalendar | None
    before: Mapping[SectionKey, PlacedSection]
    sections: Sequence[BookingEffect]
    alternatives: Mapping[SectionKey, Sequence[Room]]
    rejected_requests: Sequence[RejectedRequest] = ()
    lifted_closures: Sequence[ExistingClosure] = ()
    covering_closures: Sequence[ExistingClosure] = ()
    is_outdated: bool = False
    is_sent: bool = False
    result_seq: int | None = None


class CorrectionPreviews:
    """Preview corrections, and store them and their conflicts under keys that appear in URLs."""

    def __init__(self, config: ClusterConfig, follower: LogFollower) -> None:
        self._config = config
        self._history = follower.history
        self.pending_corrections: Uploads[PendingCorrection] = Uploads()
        self._conflicts: Uploads[Sequence[ConcurrentChange]] = Uploads()

    def warnings(self, pending: PendingCorrection, translate: Translations) -> list[str]:
        """Return the warnings of mistyped accounts and of instructors' clashes."""
        accounts = {account for amendment in pending.command.amendments for account in amendment.accounts or ()}
        notes = outside_account_notes(self._config, sorted(accounts))
        clashes = clashes_of_effects(self._history, pending.command.term, pending.sections, today())
        return [*(note.text(translate) for note in notes), *clashes_in_words(clashes, translate)]

    def changed_bookings(self, pending: PendingCorrection) -> list[tuple[Booking, BookingEffect]]:
        return [
            (self._history.bookings_with_id(effect.transaction_id, effect.faculty_id)[-1], effect)
            for effect in pending.sections
            if not effect.is_empty
        ]

    def reason_readers(self, pending: PendingCorrection) -> set[str]:
        """Return the lecturers who will be able to read the correction's reason."""
        command = pending.command
        changes = self.changed_bookings(pending)
        readers = set[str]()
        changes_closures = command.concerns_closures
        for booking, effect in changes:
            readers |= lecturers_who_read_reason(
                booking.owner, effect, booking_count=len(changes), changes_closures=changes_closures
            )
        return readers

    async def preview(
        self, origin: CorrectionOrigin, command: CorrectPlacements, replan: Planner | None
    ) -> Response | Res:
        """Dry-run a correction. Return the redirect to its preview, or the refusal that it would get."""
        if refusal := refusal_if_too_large(command):
            return refusal
        history = self._history
        assert command.read_seq, "a previewed correction names the position at which it was planned"
        if origin.read_notes is not None:
            origin = origin._replace(notes=origin.read_notes())
        calendar = find_term_calendar(history, command.term, {})
        old_sections = sections_in_correction(history, command)
        result = await run_in_threadpool(dry_run_in_child, self._config, command, history.head)
        if result is None:
            return Res(command.transaction_id, UNAVAILABLE, NO_PREVIEW)
        if (answer := result.refusal) is not None:
            return Res(command.transaction_id, answer.status, answer.code, answer.reason)
        pending_correction = PendingCorrection(
            origin=origin,
            command=require_previewed_outcome(command, result),
            replan=replan,
            calendar=calendar,
            before=old_sections,
            sections=result.effects,
            alternatives=result.alternatives,
            rejected_requests=result.rejected_requests,
            lifted_closures=find_lifted_closures(history, command),
            covering_closures=find_covering_closures(history, command),
        )
        key = self.pending_corrections.store(pending_correction)
        return RedirectResponse(f"{PATH}/{key}", 303)

    async def preview_again(self, outdated: PendingCorrection, url: str) -> Response:
        """Redirect to a new preview that also shows what has changed, or to `url` if the correction is now invalid."""
        outdated.is_outdated = True
        old_command = outdated.command
        code = CLOSURE_OUTDATED if old_command.concerns_closures else CHANGED
        changes = find_concurrent_changes(self._history, old_command, old_command.read_seq)
        try:
            command = outdated.replan() if outdated.replan else None
        except InvalidInput, Forbidden:
            command = None
        if command is not None:
            command = command._replace(
                transaction_id=str(uuid4()),
                actor=old_command.actor,
                reason=old_command.reason,
                read_seq=self._history.seq,
            )
            result = await self.preview(outdated.origin, command, outdated.replan)
            if not isinstance(result, Res):
                url = result.headers["location"]
                code = ReasonCode.CLOSURES_CHANGED if command.concerns_closures else ReasonCode.BOOKING_CHANGED
        return self._redirect_with_changes(url, code, changes)

    def redirect_if_changed_since(self, url: str, command: CorrectPlacements, seq: int) -> Response | None:
        """Return a redirect to `url` that shows both states, if a correction's sections changed after event `seq`."""
        changes = find_concurrent_changes(self._history, command, seq)
        return self._redirect_with_changes(url, CHANGED, changes) if changes else None

    def _redirect_with_changes(self, url: str, code: str, changes: Sequence[ConcurrentChange]) -> Response:
        query = urlencode({"rechazo": code, "cambios": self._conflicts.store(changes)})
        return RedirectResponse(f"{url}{'&' if '?' in url else '?'}{query}", 303)

    def conflict_rows(self, request: Request) -> list[tuple[str, str, str]]:
        """Return the name, earlier state and current state of each section in the conflict that the URL names."""
        translate = translations_for(request)
        result = self._conflicts.get(request.query_params.get("cambios", "")) or ()
        return [
            (
                old_section.names[0],
                section_state_in_words(old_section, translate),
                section_state_in_words(new_section, translate),
            )
            for old_section, new_section in result
        ]
