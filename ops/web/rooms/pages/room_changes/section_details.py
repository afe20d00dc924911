"""The line under a section's name in a correction's form and preview."""

from ops.text.corrections import requirements_in_words
from ops.text.translations import Translations
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar


def section_details_in_words(
    name: str, requirements: Requirements, calendar: TermCalendar | None, translate: Translations
) -> str:
    """Describe the times and enrollment. A short booking also gets its title, since an exam is named like its class."""
    details = requirements_in_words(requirements, calendar, translate)
    if is_short_event(requirements) and requirements.title not in name:
        return f"{requirements.title} · {details}"
    return details
