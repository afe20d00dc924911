"""Find out from the log why an imported request did not get its previewed result."""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from nodes.rooms.wire.messages import Res
from ops.text.translations import Translations
from projections.rooms.commands import ACCEPTED, DENIED, Result
from projections.rooms.domain.taken_dates import Substitute, without_meetings_elsewhere
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.policies.base import PLANNED
from projections.rooms.policies.planned import planned_room

IGNORED_DATES: Final = "ignored_dates"
"""The cause of a mismatch if a faculty or server does not know `Reserve.elsewhere`."""


class PreviewMismatch(NamedTuple):
    """An imported request whose result differs from the preview."""

    request: ImportedRequest
    previewed_result: Result
    actual_result: Res
    planned_room: str | None = None
    elsewhere: Sequence[Substitute] = ()


class MismatchCause(NamedTuple):
    """Why a result differs from the preview.

    `code` is a key of the translation table `plan.differs`. `room` is the previewed room that it refers to, and
    `detail` names that room's occupant, or is the server's reason for a refusal.
    """

    code: str
    room: str = ""
    detail: str = ""

    def in_words(self, translate: Translations) -> str:
        return translate(f"plan.differs.{self.code}", room=self.room, detail=self.detail)


def find_mismatch_cause(history: RequestHistory, mismatch: PreviewMismatch) -> MismatchCause:
    """Examine the previewed rooms as they were just before the request was decided."""
    request, previewed_result, actual_result, planned_room_id, _ = mismatch
    if actual_result.status not in (ACCEPTED, DENIED):
        return MismatchCause("refused", detail=actual_result.reason or actual_result.status)
    if not (bookings := history.bookings_with_id(request.transaction_id, request.faculty_id)):
        return MismatchCause("changed")
    seq, term, requirements = bookings[0].number, bookings[0].term, request.requirements
    catalog = term.catalog_at(seq)
    hours = requirements.times
    if mismatch.elsewhere and (calendar := bookings[0].calendar):
        hours = without_meetings_elsewhere(hours, mismatch.elsewhere, calendar)
    closed_rooms = term.closed_rooms_during(seq - 1, hours)
    for room_id in (*previewed_result.classrooms, *previewed_result.labs, *previewed_result.mobile):
        if room_id not in catalog.ids:
            continue
        position = catalog.ids.index(room_id)
        if catalog.bits[position] & closed_rooms:
            return MismatchCause("closed", room_id)
        single_rooms = catalog.rooms[position].parts or (room_id,)
        for holder in history.room_occupants(term, seq - 1, single_rooms):
            if history.is_occupying(holder, seq - 1, hours):
                return MismatchCause("taken", room_id, history.booking(holder.row).name)
    allowed_rooms = catalog.every & catalog.rooms_open_to(request.faculty_id)
    is_unplanned = previewed_result.status == ACCEPTED and bookings[0].parameters.policy != PLANNED
    room = planned_room_id if is_unplanned else None
    if room is not None and planned_room(catalog, allowed_rooms, request.classrooms, request.labs, requirements, room):
        return MismatchCause(IGNORED_DATES if mismatch.elsewhere else "ignored", room)
    return MismatchCause("changed")


def options_for_remaining_rows(options: ImportOptions, causes: Iterable[MismatchCause]) -> ImportOptions:
    """Return the options for previewing the rest of an import: no plan, if a faculty or server ignores plans."""
    is_ignored = any(cause.code == "ignored" for cause in causes)
    return options._replace(in_order=True, ignore_order=False, move=False) if is_ignored else options
