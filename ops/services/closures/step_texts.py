"""Internal: describe the steps of a closure or a reopening, for the page and the commands alike."""

from __future__ import annotations

from datetime import date

from ops.services.closures.steps import CorrectionStep, OpeningStep
from ops.text.corrections import correction_times
from ops.text.dates import date_with_year_in_words, dates_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.queries.years import first_day_in_name


def step_in_words(step: OpeningStep | CorrectionStep, translate: Translations) -> str:
    """Describe a step as an instruction, such as `Move 12 sections of term Fall back`."""
    if isinstance(step, OpeningStep):
        return translate("steps.open_year", dates=_days_with_years(step.calendar.first, step.calendar.last, translate))
    command = step.command
    sentences = []
    if command.changes:
        count = len({(change.faculty_id, change.transaction_id) for change in command.changes})
        owner = "year" if first_day_in_name(command.term) else "term"
        direction = "move_back" if step.moves_back else "move_out"
        sentences.append(translate(f"steps.{direction}.{owner}", count=count, term=command.term))
    if step.changes_closures:
        when = DatedTimes(correction_times(command, step.calendar), (), step.calendar)
        days = [occurrence.day for occurrence in when.occurrences()]
        is_all_day = when.times == step.calendar.days(days[0], days[-1])
        dates = _days_with_years(days[0], days[-1], translate) if is_all_day else dates_in_words(when, translate)
        rooms = abbreviate_room_ids(command.closes or command.reopens)
        sentences.append(translate("steps.close" if command.closes else "steps.reopen", rooms=rooms, dates=dates))
    return " ".join(sentences)


def _days_with_years(first: date, last: date, translate: Translations) -> str:
    """Format a range with its years, so that a mistyped year is noticed."""
    texts = [date_with_year_in_words(day, translate) for day in (first, last)]
    return texts[0] if first == last else translate("dates.range", first=texts[0], last=texts[1])
