"""Describe the steps of a closure or a reopening, for the page and the commands alike."""

from datetime import date

from ops.services.closures.steps import CorrectionStep, OpeningStep
from ops.text.corrections import correction_times
from ops.text.dates import date_with_year_in_words, dates_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import first_day_in_name


def step_in_words(step: OpeningStep | CorrectionStep, translate: Translations) -> str:
    """Describe a step for a command, as an instruction such as `Move 12 sections of term Fall back`."""
    if isinstance(step, OpeningStep):
        return translate("steps.open_year", dates=_days_with_years(step.calendar.first, step.calendar.last, translate))
    owner = "year" if first_day_in_name(step.command.term) else "term"
    return _correction_in_words(step, owner, translate)


def page_step_in_words(step: CorrectionStep, translate: Translations) -> str:
    """Describe a step for a page. Several terms may reopen a room on the same dates, so each names its closures."""
    command = step.command
    owner = "between_terms" if first_day_in_name(command.term) else "term"
    if not step.lifted_closures:
        return _correction_in_words(step, owner, translate)
    reasons = dict.fromkeys(translated_reason(closure.reason, translate) for closure in step.lifted_closures)
    return translate(
        f"steps.lift.{owner}",
        rooms=_rooms_in_words(step),
        term=command.term,
        reasons="; ".join(reasons),
        dates=_times_in_words(_lifted_times(step), step.calendar, translate),
    )


def _correction_in_words(step: CorrectionStep, owner: str, translate: Translations) -> str:
    command = step.command
    sentences = []
    if command.changes:
        count = len({(change.faculty_id, change.transaction_id) for change in command.changes})
        direction = "move_back" if step.moves_back else "move_out"
        sentences.append(translate(f"steps.{direction}.{owner}", count=count, term=command.term))
    if step.changes_closures:
        times = correction_times(command, step.calendar) if command.closes else _lifted_times(step)
        dates = _times_in_words(times, step.calendar, translate)
        rooms = _rooms_in_words(step)
        sentences.append(translate("steps.close" if command.closes else "steps.reopen", rooms=rooms, dates=dates))
    return " ".join(sentences)


def _rooms_in_words(step: CorrectionStep) -> str | None:
    reopened_rooms = dict.fromkeys(room for closure in step.lifted_closures for room in closure.rooms)
    return abbreviate_room_ids(step.command.closes or list(reopened_rooms))


def _lifted_times(step: CorrectionStep) -> Times:
    return union(closure.overlap.stored for closure in step.lifted_closures)


def _times_in_words(times: Times, calendar: TermCalendar, translate: Translations) -> str:
    when = DatedTimes(times, (), calendar)
    days = [occurrence.day for occurrence in when.occurrences()]
    is_all_day = when.times == calendar.days(days[0], days[-1])
    return _days_with_years(days[0], days[-1], translate) if is_all_day else dates_in_words(when, translate)


def _days_with_years(first: date, last: date, translate: Translations) -> str:
    """Format a range with its years, so that a mistyped year is noticed."""
    texts = [date_with_year_in_words(day, translate) for day in (first, last)]
    return texts[0] if first == last else translate("dates.range", first=texts[0], last=texts[1])
