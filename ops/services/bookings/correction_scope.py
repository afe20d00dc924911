"""The dates and hours to which a user limits a change, and the errors in them."""

from collections.abc import Callable, Mapping
from datetime import date
from typing import Any, Final, NamedTuple

from ops.config.time_zone import now
from ops.errors import REFUSED
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from ops.text.translations import Translations, get_translations
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.date_scope import DateScope, date_scope
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import Period, Times
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar


class InvalidCorrection(InvalidInput):
    """A change does not fit the bookings or the term. `code` is a key of the translations in `correction_errors`.

    The use case sets the field, which the message does not name.
    """

    def __init__(self, code: str, values: Mapping[str, object], suggestion: date | None = None) -> None:
        super().__init__("", f"correction_errors.{code}", values, REFUSED)
        self.code = code
        self.suggestion = suggestion

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        translate = translate or get_translations("en")
        problem = super().text(translate, name_field)
        return (
            translate("correction_errors.meant", problem=problem, day=self.suggestion) if self.suggestion else problem
        )

    def describe(self, name_field: Callable[[str], str] = str) -> str:
        return f"{name_field(self.field)}: {self}"


class CorrectionScope(NamedTuple):
    """The dates and weekly hours to which a user limits a change.

    While the term is running, `today` is the default for `first`. It is None if the user chose the whole term.
    Meetings that have ended by `minute`, the time of day, are past too.
    """

    first: date | None = None
    last: date | None = None
    hours: Hours = ()
    today: date | None = None
    minute: int = 0

    @staticmethod
    def from_now() -> CorrectionScope:
        time = now()
        return CorrectionScope(today=time.date(), minute=time.hour * 60 + time.minute)

    @staticmethod
    def of(days: DayRange, hours: Hours = ()) -> CorrectionScope:
        """Return the scope of some days. The configuration, with its time zone, must be loaded."""
        default = WHOLE_TERM if days.whole_term else CorrectionScope.from_now()
        return default._replace(first=days.start, last=days.end, hours=hours)

    def apply_to_command(
        self, command: CorrectPlacements, calendar: TermCalendar | None, *, amends: bool = False
    ) -> CorrectPlacements:
        """Return the command limited to this scope. Raises InvalidCorrection."""
        self.check(command.term, calendar)
        first, last = self.first, self.last
        hours = self._stored_hours(calendar)
        if first and last and calendar and not amends:
            return command._replace(at=calendar.periods(first, last, hours))
        return command._replace(at=(Period(hours),) if hours else None, **self._command_date_fields(calendar))

    def resolve_times(self, calendar: TermCalendar | None) -> DateScope:
        """Return the times to which the servers apply a valid scope."""
        scope = date_scope(calendar, **self._command_date_fields(calendar))
        hours = self._stored_hours(calendar)
        return scope._replace(times=scope.times & Times.of(hours), is_default=False) if hours else scope

    def check(self, term: str, calendar: TermCalendar | None) -> None:
        """Raise InvalidCorrection unless the dates select some time of the term."""
        if self.first is None and self.last is None:
            return
        if calendar is None:
            raise InvalidCorrection("undated", {"term": term})
        default_first = self._default_first_day(calendar) or calendar.first
        first, last = self.first or default_first, self.last or calendar.last
        if self.first is None and calendar.first <= last < first:
            raise InvalidCorrection("over", {"last": last})
        try:
            calendar.times(first, last, self._stored_hours(calendar))
        except InvalidDates as error:
            outside = [day for day in (first, last) if day not in calendar]
            if last < first and self.first and self.last:
                raise InvalidCorrection("reversed", {"first": first, "last": last}, error.suggestion) from None
            if not outside:
                raise InvalidCorrection("other_weekday", {}, error.suggestion) from None
            values = {"day": outside[0], "first": calendar.first, "last": calendar.last}
            raise InvalidCorrection("outside", values, error.suggestion if first <= last else None) from None

    def _stored_hours(self, calendar: TermCalendar | None) -> Hours:
        return self.hours if calendar is None else calendar.stored_hours(self.hours, self.first, self.last)

    def _default_first_day(self, calendar: TermCalendar | None) -> date | None:
        if self.today is None or self.first is not None or calendar is None:
            return None
        has_begun_today = self.today == calendar.first and self.minute > 0
        return self.today if has_begun_today or calendar.has_past_days(self.today) else None

    def _command_date_fields(self, calendar: TermCalendar | None) -> dict[str, Any]:
        """Return the days of a command. A default without an effect is left out."""
        today = self._default_first_day(calendar)
        return {
            "since": str(today or ""),
            "since_minute": self.minute if today else 0,
            "first": str(self.first or ""),
            "last": str(self.last or ""),
        }


WHOLE_TERM: Final = CorrectionScope()
