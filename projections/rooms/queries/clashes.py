"""The clashes of a booking or a correction with the other classes in a history."""

from collections.abc import Iterable
from datetime import date
from functools import partial

from projections.rooms.domain.clashes import Clash, TaughtClass, find_clashes
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import PersonalBooking, scheduled_among


def taught_class(booking: Booking) -> TaughtClass:
    owner = "" if booking.requirements.accounts else booking.owner  # otherwise it has been handed over
    return TaughtClass(booking.term.name, booking.key, booking.full_name, booking.requirements, booking.calendar, owner)


def classes_of(history: RequestHistory, account: str) -> list[TaughtClass]:
    """Return the classes and own bookings of an account, also in drafts."""
    bookings = {each.row: each for each in history.bookings_of_owner(account) + history.bookings_of_instructor(account)}
    scheduled = scheduled_among(history, (PersonalBooking(each, account) for each in bookings.values()))
    return [taught_class(each)._replace(released=each.to_state().released) for each in scheduled]


def clashes_of_booking(history: RequestHistory, booking: Booking, today: date) -> list[Clash]:
    """Return all clashes of a booking that has rooms."""
    changes = [] if booking.ended_seq else [(taught_class(booking), ())]
    return list(find_clashes(changes, partial(classes_of, history), today))


def clashes_of_effects(
    history: RequestHistory, term: str, effects: Iterable[BookingEffect], today: date
) -> list[Clash]:
    """Return the clashes that a correction creates, whether or not the history has it yet."""
    changes, changed = [], {}
    for effect in effects:
        if (old := effect.old_requirements) != effect.requirements:
            bookings = history.bookings_with_id(effect.transaction_id, effect.faculty_id)
            for booking in (each for each in bookings if each.term.name == term):
                new = changed[term, effect.key] = taught_class(booking)._replace(requirements=effect.requirements)
                changes.append((new, [new._replace(requirements=old)]))

    def classes_afterwards(account: str) -> Iterable[TaughtClass]:
        return ({(each.term, each.key): each for each in classes_of(history, account)} | changed).values()

    return list(find_clashes(changes, classes_afterwards, today))
