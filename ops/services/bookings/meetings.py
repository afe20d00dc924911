"""Cancel, move, swap, reschedule or restore one meeting. The functions raise InvalidInput or Forbidden."""

from collections.abc import Collection
from datetime import date
from typing import NamedTuple

from nodes.rooms.principals import Principal
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import BookingEditor, SelectedMeetings
from ops.services.bookings.restoration import Restoration, restore_meetings
from ops.services.bookings.swaps import find_swaps, require_swap
from ops.services.plans import Actor, CommandPlan
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import booking_of


class MeetingChoice(NamedTuple):
    """The meeting of booking `number` that starts at a minute of a day and, if `includes_later`, all that follow."""

    number: int
    day: date
    start: int
    room: str = ""
    includes_later: bool = False

    def select_in(self, editor: BookingEditor) -> SelectedMeetings:
        return editor.select_meeting(self.day, self.start, (), self.room, includes_later=self.includes_later)

    def restore_in(self, history: RequestHistory, editor: BookingEditor) -> Restoration:
        booking = history.booking_by_number(self.number)
        return restore_meetings(history, booking, editor, self.day, self.start, includes_later=self.includes_later)


def plan_cancellation(
    history: RequestHistory, actor: Actor, meeting: MeetingChoice, attempt: Attempt
) -> CommandPlan[CorrectPlacements]:
    editor, role = _editor_and_role(history, actor, meeting, attempt)
    return CommandPlan(meeting.select_in(editor).cancel(), role)


def plan_move(
    history: RequestHistory, actor: Actor, meeting: MeetingChoice, attempt: Attempt, destination: str
) -> CommandPlan[CorrectPlacements]:
    editor, role = _editor_and_role(history, actor, meeting, attempt)
    return CommandPlan(meeting.select_in(editor).move(destination), role)


def plan_swap(
    history: RequestHistory, actor: Actor, meeting: MeetingChoice, attempt: Attempt, key: str
) -> CommandPlan[CorrectPlacements]:
    editor, role = _editor_and_role(history, actor, meeting, attempt)
    booking = history.booking_by_number(meeting.number)
    meetings = meeting.select_in(editor)
    swap = require_swap(find_swaps(history, actor, booking, meeting.room, meetings.scope.times), key)
    return CommandPlan(meetings.move(swap.room.id)._replace(changes=swap.changes), role)


def plan_rescheduling(
    history: RequestHistory,
    actor: Actor,
    meeting: MeetingChoice,
    attempt: Attempt,
    new: Occurrence,
    weekdays: Collection[int] = (),
    destination: str = "",
) -> CommandPlan[CorrectPlacements]:
    """Plan `SelectedMeetings.reschedule`. Without a `destination`, the servers choose the room."""
    editor, role = _editor_and_role(history, actor, meeting, attempt)
    command = meeting.select_in(editor).reschedule(new, weekdays)
    return CommandPlan(editor.with_destination_room(command, destination) if destination else command, role)


def plan_restoration(
    history: RequestHistory, actor: Actor, meeting: MeetingChoice, attempt: Attempt
) -> CommandPlan[CorrectPlacements]:
    """Plan that cancelled meetings take place, or a moved meeting at the original time that `meeting` names."""
    editor, role = _editor_and_role(history, actor, meeting, attempt)
    return CommandPlan(meeting.restore_in(history, editor).command, role)


def _editor_and_role(
    history: RequestHistory, actor: Actor, meeting: MeetingChoice, attempt: Attempt
) -> tuple[BookingEditor, Principal]:
    booking = history.booking_by_number(meeting.number)
    role, logged_actor = actor.roles_for_booking(booking.faculty_id)
    empty = attempt.empty_correction(booking.term.name, logged_actor, history.seq)
    return BookingEditor(booking_of(history, meeting.number), empty), role
