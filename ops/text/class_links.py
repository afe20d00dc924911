"""Describe the class that an exam or a make-up class was booked for."""

from ops.text.dates import meeting_in_words
from ops.text.translations import Translations
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.domain.requirements import CLASS_LINK_DETAILS, NamedTexts, Requirements
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory


def class_link_in_words(booking: Booking, translate: Translations) -> str:
    """Return a phrase such as `Make-up for MAT 101 01`, or "" if the booking names neither a class nor a meeting."""
    history, requirements = booking.history, booking.requirements
    assert isinstance(history, RequestHistory)
    phrases = []
    if (class_booking := history.find_booking(requirements.class_booking)) is not None:
        phrases.append(translate(f"class_link.{_link_kind(booking)}", name=class_booking.full_name))
    if (meeting := requirements.replaced_meeting) is not None:
        phrases.append(translate("class_link.replaces", when=meeting_in_words(meeting, translate)))
    return " · ".join(phrases)


def labelled_name(name: str, requirements: Requirements, translate: Translations) -> str:
    """Return a phrase such as `Exam for MAT 101 01` if a grid made the booking, which has the name of its class."""
    event = requirements.class_event
    return translate(f"class_link.{event}", name=name) if event else name


def details_in_words(booking: Booking, details: NamedTexts, translate: Translations) -> dict[str, str]:
    """Return a booking's details for a table, with `class_link_in_words` instead of the stored link."""
    texts = {name: text for name, text in details if name not in CLASS_LINK_DETAILS}
    if len(texts) < len(details) and (link := class_link_in_words(booking, translate)):
        texts["class"] = link
    return texts


def _link_kind(booking: Booking) -> str:
    if booking.owner or booking.requirements.replaced_meeting:
        return "make_up"
    if booking.requirements.class_event:
        return booking.requirements.class_event
    # Staff also name a class to continue it beyond its term.
    return "exam" if is_single_date(booking.at(0).requirements) else "continuation"
