"""Find out from the log why an imported request did not get its previewed result."""

from collections.abc import Sequence
from typing import NamedTuple

from nodes.rooms.wire.messages import Res
from ops.text.translations import Translations
from projections.rooms.commands import ACCEPTED, DENIED, Result
from projections.rooms.domain.taken_dates import Substitute, without_meetings_elsewhere
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.imported_request import ImportedRequest


class PreviewMismatch(NamedTuple):
    """An imported request whose result differs from the preview."""

    request: ImportedRequest
    previewed_result: Result
    actual_result: Res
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
        if self.code == "refused" and not translate.shows_internals:
            return translate("plan.refused_by_servers")
        return translate(f"plan.differs.{self.code}", room=self.room, detail=self.detail)


def find_mismatch_cause(history: RequestHistory, mismatch: PreviewMismatch) -> MismatchCause:
    """Examine the previewed rooms as they were just before the request was decided."""
    request, previewed_result, actual_result, elsewhere = mismatch
    if actual_result.status not in (ACCEPTED, DENIED):
        return MismatchCause("refused", detail=actual_result.reason or actual_result.status)
    if not (bookings := history.bookings_with_id(request.transaction_id, request.faculty_id)):
        return MismatchCause("changed")
    seq, term, requirements = bookings[0].number, bookings[0].term, request.requirements
    catalog = term.catalog_at(seq)
    hours = requirements.times
    if elsewhere and (calendar := bookings[0].calendar):
        hours = without_meetings_elsewhere(hours, elsewhere, calendar)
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
    return MismatchCause("changed")
