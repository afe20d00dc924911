"""The requirements of a room request."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from projections.rooms.domain.meeting_times import Hours, Weeks, hour_texts, in_weeks, week_texts
from projections.rooms.domain.tuple_compatibility import added_fields

FURTHER_NAMES_MAX: Final = 16
"""Maximum number of names in `Requirements.also`."""


@added_fields("also")
class Requirements(NamedTuple):
    """The requirements for each room of a request, and when the rooms are needed.

    - `seats`: the minimum capacity; 0 for any
    - `needs`: required labels
    - `wishes`: preferred labels
    - `hours`: weekly meeting times; empty for all week
    - `group`: distinguishes requests of one program, such as the sections of a course
    - `weeks`: the term weeks in which the meetings take place; 0 for all
    - `also`: the further names of cross-listed sections that share the rooms
    """

    seats: int = 0
    needs: tuple[str, ...] = ()
    wishes: tuple[str, ...] = ()
    hours: Hours = ()
    group: str = ""
    weeks: Weeks = 0
    also: tuple[str, ...] = ()

    def __str__(self) -> str:
        """Describe the capacity and required labels, as in `40 seats and projector`; empty if there are none."""
        phrases = [f"{self.seats} seats", *self.needs] if self.seats else self.needs
        return " and ".join((", ".join(phrases[:-1]), phrases[-1])) if len(phrases) > 1 else "".join(phrases)

    def told(self) -> dict[str, Any]:
        """Return the non-empty fields as a dict, with meeting times and weeks formatted as in messages."""
        fields = self._asdict() | {"hours": hour_texts(self.hours), "weeks": week_texts(self.weeks)}
        return {name: value for name, value in fields.items() if value}

    @property
    def times(self) -> Hours:
        """The weekly meeting times combined with the term weeks in which they apply."""
        return in_weeks(self.hours, self.weeks)

    @property
    def when(self) -> str:
        """The meeting times and weeks as a message suffix, such as ` at MO 08:00-09:50`; empty for all week."""
        weeks = f" in weeks {', '.join(week_texts(self.weeks))}" if self.weeks else ""
        return f" at {', '.join(hour_texts(self.hours))}{weeks}" if self.hours else ""


ANY: Final = Requirements()

OLDER_LENGTHS: Final = 0, 3, 5, 6
"""The number of `Requirements` fields in each older event version, starting with version 1.

To add a field, append it to `Requirements` and append the previous number of fields here.
"""
