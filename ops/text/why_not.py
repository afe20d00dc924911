"""Say why a booking did not get a room, for `explain --why-not` and the booking's page."""

from ops.text.actors import person_in_words, role_in_words
from ops.text.dates import requested_times_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations, format_local_date
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.visibility import UNRESTRICTED, Reader
from projections.rooms.queries.why_not import RoomReason, find_room_reasons


def explain_why_not(
    history: RequestHistory, number: int, room: str, translate: Translations, reader: Reader = UNRESTRICTED
) -> list[tuple[RoomReason, str]]:
    """Return each reason with its sentence."""
    booking = reader.view(history.booking_by_number(number, at=number))
    room = find_name_in_term(history, booking.term.name, room)
    catalog = booking.term.catalog_at(number)
    position = booking.term.position_of(room)
    values = {
        "room": room,
        "seats": catalog.rooms[position].seats if position is not None and position < len(catalog.rooms) else 0,
        "needed": booking.requirements.seats,
        "given": abbreviate_room_ids(booking.term.catalog.names(sum(booking.proposed_rooms, ()))),
    }
    explained = []
    for reason in find_room_reasons(history, number, room):
        names = list(reason.names)
        for blocker in reason.blockers:
            times = requested_times_in_words(blocker.hours, booking.calendar, translate) or translate("reason.all_week")
            names.append(f"{blocker.display_label} ({times})")
        if reason.code == "closed_in_term":
            values["term"] = next(filter(first_day_in_name, names), "")  # pages do not name a year
        if reason.seq is not None:
            step = booking.step_at(reason.seq)
            values |= {
                "who": person_in_words(history, step.seq, translate) or role_in_words(history, step.actor, translate),
                "date": format_local_date(step.ts_us),
                "why": f": {translated_reason(step.reason, translate)}" if step.reason else "",
            }
        explained.append(
            (reason, translate(f"why_not.{reason.code}", names=", ".join(names), count=len(names), **values))
        )
    return explained
