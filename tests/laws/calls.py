"""The use cases that only pages and the API offer. Each takes plain values, and returns whether it was accepted.

`python -m tests.laws.calls '["cancel_meeting", "", …]'` makes such a call on the real cluster in `./cluster`.
"""

import json
import sys
from datetime import date
from pathlib import Path

import msgspec

from nodes.rooms import principals
from nodes.rooms.clients.routing import SenderIdentity
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import Res
from ops.config.cluster_options import ClusterOptions
from ops.errors import OperationError
from ops.log.local_log import LocalLog
from ops.services.bookings import denials, meetings
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.book import NewBooking, plan_booking
from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.correct import TermCorrection, build_amendment, plan_correction
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.hold import plan_hold, plan_hold_answer
from ops.services.bookings.swaps import find_swaps
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.section_import import SectionsToImport, check_sections, import_sections
from ops.services.imports.section_list_parser import Section
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.server_requests import command_to_request
from projections.rooms.commands import ACCEPTED, RELEASED, Proposal
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.term_calendar import Occurrence
from tests.laws.campus import TERM, Outcome


def make_call(name, lecturer, *arguments):
    """Make a call as a lecturer or, without one, as the operator. The outcome is like that of a command."""
    try:
        result = getattr(Caller(lecturer), name)(*arguments)
    except OperationError as error:
        return Outcome(1, "", str(error))
    return result if isinstance(result, Outcome) else Outcome(0 if result else 1)


class Caller:
    """A meeting is given as its booking's id, its date, its start and its room."""

    def __init__(self, lecturer):
        cluster = ClusterOptions(Path("cluster"))
        self.log = LocalLog(cluster.load_configuration)
        self.config, self.history = current_configuration(cluster, self.log), self.log.current()
        self.actor, self.sender = Actor.with_key(principals.OPERATOR), Sender.for_command(self.config)
        if lecturer:
            self.actor = Actor((principals.REQUESTER,), lecturer, lecturer)
            self.sender = Sender(self.config, SenderIdentity(principals.web("a"), Attribution(lecturer, PROXY)))

    def book_rooms(self, booking_id, name, room_ids, values):
        booking = self._new_booking(booking_id, name, room_ids, values)
        return self._request_rooms(1, plan_booking(self.log.current, self.config, self.actor, booking).command)

    def hold(self, booking_id, name, room_ids, values, accepts):
        """Hold rooms or, as a lecturer, ask for one. Unless `accepts` is None, answer at once."""
        plan = plan_hold(
            self.log.current, self.config, self.actor, self._new_booking(booking_id, name, room_ids, values)
        )
        is_held = isinstance(self.sender.send(plan.command, plan.role), Proposal)
        return is_held and (accepts is None or self.answer(booking_id, accepts))

    def answer(self, booking_id, accepts):
        plan = plan_hold_answer(self.actor, 1, booking_id, accept=accepts)
        reply = self.sender.send(plan.command, plan.role)
        return reply.receipt is not None and (reply.status == ACCEPTED) == accepts

    def correct(self, booking_ids, values):
        keys = [self._booking(booking_id).key for booking_id in booking_ids]
        amendments = tuple(build_amendment(key, BookingFields(**values), None, None, cancels=False) for key in keys)
        correction = TermCorrection(term=TERM, amendments=amendments)
        return self._send(plan_correction(self.history, self.actor, correction, Attempt(reason="test")))

    def cancel_meeting(self, meeting):
        return self._change_meeting(meetings.plan_cancellation, meeting)

    def restore_meeting(self, meeting):
        return self._change_meeting(meetings.plan_restoration, meeting)

    def move_meeting(self, meeting, room):
        return self._change_meeting(meetings.plan_move, meeting, room)

    def reschedule_meeting(self, meeting, day, start, end):
        new = Occurrence(date.fromisoformat(day), start, end)
        return self._change_meeting(meetings.plan_rescheduling, meeting, new, [new.day.weekday()])

    def swap_meeting(self, meeting, choice):
        booking, selected = self._booking(meeting[0]), self._select(meeting)
        editor = BookingEditor(booking.to_state(), Attempt().empty_correction(TERM, "", 0))
        swaps = list(
            find_swaps(self.history, self.actor, booking, selected.room, selected.select_in(editor).scope.times)
        )
        return bool(swaps) and self._change_meeting(meetings.plan_swap, meeting, swaps[choice % len(swaps)].key)

    def accept_offer(self, denied_id, choice, booking_id):
        denied = self._booking(denied_id)
        if not (keys := list(denials.find_offers(self.history, denied))):
            return False
        plan = denials.plan_offer(self.history, self.actor, denied, keys[choice % len(keys)], "", booking_id)
        assert self._request_rooms(denied.faculty_id, plan.command), "the servers refused an offer"
        return True

    def undo_offer(self, booking_id):
        booking = self._booking(booking_id)
        may_undo = denials.may_undo_placement(self.history, booking)
        return may_undo and self._send(denials.plan_offer_undo(self.history, self.actor, booking, "test"))

    def import_rows(self, rows, releases_missing, list_name="", replace=False):
        sections = SectionsToImport(
            TERM,
            msgspec.convert(rows, list[Section]),
            releases_missing=releases_missing,
            list_name=list_name,
            replace=replace,
            force=True,
            release_limit="100",
        )
        with self.sender.for_list(check_sections(self.history, self.config, self.actor, sections)) as sender:
            result = import_sections(LocalImportLog(self.log), self.config, lambda: self.actor, sections, sender)
        lines = [{"line": line, "change": row.change} for line, row in enumerate(result.sections, 2)]
        return Outcome(0, "\n".join(map(json.dumps, lines)))

    def _booking(self, booking_id):
        [booking] = self.log.current().bookings_with_id(booking_id)
        return booking

    def _new_booking(self, booking_id, name, room_ids, values):
        program, group = (name, None) if self.actor.owner else name.split()  # a requester gives only a title
        rooms = [room for room in self.history.terms[TERM].catalog.rooms if room.id in room_ids]
        details = (("title", values["title"]),) if "title" in values else None
        accounts = (values["account"],) if "account" in values else None
        fields = BookingFields(
            seats=values["seats"], when=values["when"], group=group, details=details, accounts=accounts
        )
        return NewBooking(id=booking_id, faculty=1, program=program, term=TERM, rooms=rooms, fields=fields)

    def _select(self, meeting):
        booking_id, day, *rest = meeting
        return meetings.MeetingChoice(self._booking(booking_id).number, date.fromisoformat(day), *rest)

    def _change_meeting(self, plan, meeting, *arguments):
        return self._send(plan(self.history, self.actor, self._select(meeting), Attempt(reason="test"), *arguments))

    def _request_rooms(self, faculty_id, request):
        return self.sender.request_rooms(faculty_id, request).status == ACCEPTED

    def _send(self, plan):
        reply = self.sender.send(command_to_request(plan.command), plan.role)
        return not isinstance(reply, Res) or reply.code == RELEASED


if __name__ == "__main__":
    outcome = make_call(*json.loads(sys.argv[1]))
    sys.stdout.write(f"{outcome.stdout}{outcome.stderr}\n")
    sys.exit(outcome.status)
