"""Put a booking's values and the list's side by side, for a question about its row."""

from contextlib import suppress
from typing import NamedTuple

from ops.services.imports.questions import OpenQuestion, coming_enrollments, coming_rooms
from ops.text.dates import requested_times_in_words
from ops.text.instructors import instructors_in_words
from ops.text.requests import room_counts_in_words
from ops.text.row_changes import field_label
from ops.text.translations import Translations
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.origin import Origin, stated_times
from projections.rooms.domain.questions import WHOLE_ROWS
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.planning.matching.row_changes import (
    ACCOUNTS,
    DATES,
    DETAILS,
    HOURS,
    NEEDS,
    ROOM,
    ROOMS,
    SEATS,
    SECTIONS,
    TIMES,
)


class ComparedValue(NamedTuple):
    """One field in words. `listed` is None if the log has only a digest of the list's value."""

    field: str
    label: str
    mine: str
    listed: str | None


def compare_values(asked: OpenQuestion, now: Moment, translate: Translations) -> list[ComparedValue]:
    words = _ValueWords(asked, now, translate)
    fields = dict.fromkeys(TIMES if field in (HOURS, DATES) else field for field in asked.fields)
    values = []
    for field in fields:
        mine = words.booked_value(field) or translate("imports.no_value")
        values.append(ComparedValue(field, field_label(field, translate), mine, words.listed_value(field)))
    return values


class _ValueWords:
    def __init__(self, asked: OpenQuestion, now: Moment, translate: Translations) -> None:
        self._booking = asked.booking
        self._question = asked.question
        self._now = now
        self._translate = translate

    def booked_value(self, field: str) -> str:
        booking = self._booking
        requirements = booking.requirements
        if field == WHOLE_ROWS:
            return ", ".join(filter(None, map(self.booked_value, (SECTIONS, TIMES, ROOM))))
        if field == SEATS:
            return " / ".join(map(str, coming_enrollments(booking, self._now)))
        if field == TIMES:
            return self._booked_times()
        if field == ROOM:
            return " / ".join(coming_rooms(booking, self._now))
        if field == SECTIONS:
            return booking.full_name
        if field == NEEDS:
            return " / ".join(requirements.needs)
        if field == ROOMS:
            return room_counts_in_words(self._translate, booking.parameters.classrooms, booking.parameters.labs)
        if field == ACCOUNTS:
            return " / ".join(instructors_in_words(requirements, booking.calendar, self._translate))
        return dict(requirements.details).get(field.removeprefix(DETAILS), "")

    def listed_value(self, field: str) -> str | None:
        if field == WHOLE_ROWS:
            return self._listed_rows()
        row = self._question.listed[0]
        if field == TIMES:
            return self._times_in_words(row.times)
        return {SEATS: str(row.seats), ROOM: row.room, SECTIONS: row.name}.get(field)

    def _booked_times(self) -> str:
        """Leave out cancelled and moved meetings, unless the times would then look like the list's."""
        regular = self._times_in_words(stated_times(self._booking.requirements))
        if regular != self.listed_value(TIMES):
            return regular
        return requested_times_in_words(self._booking.hours, self._booking.calendar, self._translate)

    def _listed_rows(self) -> str:
        rows = list(map(self._row_in_words, self._question.listed))
        omitted_count = len(self._question.row_digests) - len(rows)
        if omitted_count > 0:
            rows.append(self._translate("today.more", count=omitted_count))
        return "; ".join(rows)

    def _row_in_words(self, row: Origin) -> str:
        times = self._times_in_words(row.times) if row.times.hours else ""
        return ", ".join(filter(None, (row.name, times, row.room)))

    def _times_in_words(self, times: Requirements) -> str:
        calendar = self._booking.calendar
        with suppress(InvalidDates):  # the term's dates may have changed since the import
            times = resolve_dates(times, calendar)
        return requested_times_in_words(times.times, calendar, self._translate)
