"""Build the request of a class's exam or make-up meetings."""

from typing import Final

from ops.lists.courses.details import fit_details_to_limits
from ops.lists.courses.named_instructors import NamedInstructors
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.services.grids.entries import GridEntry
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import CLASS_BOOKING, CLASS_EVENT, NamedTexts, Requirements
from projections.rooms.domain.section_titles import OTHER_TITLES, section_title
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import CALENDAR_DATES, ImportedRequest

_STATED_FIELDS: Final = frozenset((
    "seats", "needs", "wishes", "rooms", "dates", CALENDAR_DATES, "cross_listing", "accounts", "details.title",
    "details.instructor", f"details.{CLASS_BOOKING}", f"details.{CLASS_EVENT}",
))  # fmt: skip


def build_grid_request(entry: GridEntry, event: str, calendar: TermCalendar, ids: TransactionIds) -> ImportedRequest:
    """Return a request that keeps the class's usual room if it can. `event` is the value of CLASS_EVENT."""
    term_class = entry.term_class
    first, *others = sections = term_class.sections
    rooms = term_class.usual_rooms(entry.hours)
    requirements = Requirements(
        seats=term_class.seats,
        needs=term_class.requirements.needs,
        wishes=tuple(rooms[:LABELS_ASKED_MAX]),
        group=first.group,
        also=tuple(section.name for section in others),
        details=_copy_details(entry, event),
        dates=entry.meetings,
        accounts=entry.accounts,
    )
    content = first.faculty_id, first.program, *term_class.room_counts, resolve_dates(requirements, calendar)
    room = rooms[0] if len(rooms) == sum(term_class.room_counts) == 1 else ""
    return ImportedRequest(
        entry.line,
        ids.id_of(content),
        *content,
        row_id=first.row_id,
        stated=_STATED_FIELDS,
        members=tuple((section.faculty_id, section.seats) for section in sections) if others else (),
        room=room,
        keeps_room=bool(room),
        has_crn=bool(first.crn),
        member_ids=tuple(section.row_id for section in sections) if others else (),
    )


def _copy_details(entry: GridEntry, event: str) -> NamedTexts:
    term_class = entry.term_class
    requirements = term_class.requirements
    # A placeholder such as `Staff` would clash with itself in every exam.
    instructors = [name for name in requirements.instructor_names if NamedInstructors.of([name], ()).name_words]
    texts = {
        "title": section_title(requirements, term_class.sections[0].name),
        OTHER_TITLES: dict(requirements.details).get(OTHER_TITLES, "") if term_class.sections[1:] else "",
        "instructor": "; ".join(instructors),
        CLASS_BOOKING: str(term_class.number),
        CLASS_EVENT: event,
    }
    filled = {name: text for name, text in texts.items() if text}
    return fit_details_to_limits(filled, Diagnostics(), Row(entry.line, ()))
