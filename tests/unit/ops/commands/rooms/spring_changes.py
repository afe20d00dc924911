"""Select meetings on a `SpringCampus`, and apply and undo changes of them."""

from datetime import date

from es.replication.fold import Fold
from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.correction_effects import dry_run, require_previewed_outcome
from projections.rooms.commands import CorrectPlacements, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import current_booking
from tests.unit.rooms.spring_campus import OPERATOR, TERM, TODAY

SERIES = {
    "hours": parse_meeting_times(["MO 08:00-10:00", "WE 08:00-10:00"]),
    "first": "2027-03-15",
    "last": "2027-03-31",
}
TWICE_A_DAY = {
    "hours": parse_meeting_times(["MO 08:00-10:00", "MO 14:00-15:00"]),
    "first": "2027-03-15",
    "last": "2027-03-29",
}
LISTED = {"hours": (), "dates": (("2027-03-15", 480, 600), ("2027-03-18", 840, 900), ("2027-03-23", 480, 600))}


def at(text, minutes=60):
    """Return the meeting that starts at `MM-DD HH`."""
    day, hour = text.split()
    return Occurrence(date.fromisoformat(f"2027-{day}"), int(hour) * 60, int(hour) * 60 + minutes)


def course(campus):
    return current_booking(RequestHistory.of(campus.batches), 1, "course")[1]


def select(campus, start, *, later=False):
    rooms = [text.split()[-1] for text in campus.meetings("course") if text.startswith(start)]
    editor = BookingEditor(course(campus), base(campus))
    return editor.select_meeting(*at(start)[:2], room="".join(rooms), includes_later=later)


def base(campus):
    return CorrectPlacements(f"panel{len(campus.batches)}", TERM, OPERATOR, "test")


def apply_and_undo(campus, command):
    """Return the meetings after a previewed command, as `MM-DD HH room`, and check that undo restores the booking."""
    before = course(campus)
    scratch = Fold([campus.machine.fresh()])
    for batch in campus.batches:
        scratch.apply(batch)
    preview = dry_run(scratch, command, Moment(date.fromisoformat(TODAY), 0))
    assert preview.refusal is None
    assert isinstance(campus.do(require_previewed_outcome(command, preview)), TermChangeResult)
    meetings = [text.replace(":00", "") for text in campus.meetings("course")]
    assert isinstance(campus.undo(), TermChangeResult)
    assert (course(campus).requirements, course(campus).placements) == (before.requirements, before.placements)
    return meetings
