"""Detect a break whose name shows that its whole day was not meant to be cancelled.

Academic calendars list such days among their holidays, so people paste them as breaks. Only new breaks are checked,
because a log may already have such names.
"""

import re
from typing import Final

from es.name_validation import fold_for_search
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.term_calendar import Break, InvalidCalendar

_WEEKDAYS: Final = (
    "mondays?|mon|lunes",
    "tuesdays?|tues?|martes",
    "wednesdays?|wed|miercoles",
    "thursdays?|thurs?|thu|jueves",
    "fridays?|fri|viernes",
    "saturdays?|sat|sabados?",
    "sundays?|sun|domingos?",
)
_WEEKDAY: Final = rf"\b(?:{'|'.join(_WEEKDAYS)})\b"
_CLASSES_OF_WEEKDAY: Final = re.compile(
    rf"(?P<negation>\b(?:no|sin|no hay) (?:{_WEEKDAY} (?:or|and) )?)?"
    rf"(?:{_WEEKDAY}(?:\.|['\u2019]s)? (?:class|course|instruction|schedule|timetable|day of class|make-?up)"
    rf"|\b(?:follows?|following|as|is|substitute|designated|deemed|administrative|virtual"
    rf"|(?:schedule|classes|make-?up|make-?up day) (?:of|for)) (?:an? |the )?{_WEEKDAY}"
    rf"|\b(?:horarios?|clases|docencia|recuperacion|como|se considera) (?:correspondientes? )?"
    rf"(?:del? |al? )?(?:los |un )?(?:dia )?{_WEEKDAY})"
)

_CLAUSE_END: Final = re.compile(r"[;,()]")
_FACILITY: Final = re.compile(r"\b(?:offices?|library|dining|residence|oficinas?|biblioteca|comedor)\b")
_LIMIT_OR_ROUTINE: Final = re.compile(
    r"\b(?:resum|reopen|begin|start|until|as usual|(?:do|will) not meet|reanud|regres|reinici|empieza|comienza|hasta)"
)
_SCHEDULE: Final = re.compile(r"\b(?:schedule|timetable|follow|horario)")

_CLOCK_TIME: Final = re.compile(r"\b(?:[01]?\d|2[0-3])(?:[:h][0-5]\d|(?:\.[0-5]\d)? ?(?:[ap]\.? ?m|h|hr?s)\b)")
_BEFORE_HOURS: Final = re.compile(r"(?:\W|(?:from|at|after|until|de|desde|hasta|despues|partir|a|las?)\b)*")
_HOUR: Final = r"(?:[01]?\d|2[0-4])(?:[:.]?[0-5][05])?"
_HOUR_RANGE: Final = re.compile(rf"({_HOUR}) ?(?:[-\u2010-\u2015]|to|a|a las|hasta|hasta las|until) ?({_HOUR})(?!\d)")
_NOON: Final = re.compile(r"(?:12 ?)?(?:noon|mediodia)\b")
_PART_OF_DAY: Final = re.compile(
    r"\b(?:(?:at|after|from|until|al|del|el) (?:12 ?)?(?:noon|mediodia)|half[ -]day|media jornada"
    r"|por la (?:manana|tarde|noche)|no (?:morning|afternoon|evening) classes"
    r"|(?:a|de|desde|hasta) las \d\d?$|de \d\d? a \d\d?$)|^(?:morning|afternoon|evening) classes"
)


def check_break_name(term_break: Break) -> None:
    """Raise InvalidCalendar if a break's name mentions hours, or the classes of another weekday."""
    name = fold_for_search(term_break.name)
    if _begins_with_hours(name, term_break):
        raise InvalidCalendar("break_hours", day=term_break.first)
    if term_break.first != term_break.last:  # the name of a longer break may say when classes resume
        return
    clauses = [clause.strip() for clause in _CLAUSE_END.split(name) if not _is_side_note(clause, term_break)]
    name = ", ".join(filter(None, clauses))
    if _CLOCK_TIME.search(name) or _PART_OF_DAY.search(name):
        raise InvalidCalendar("break_hours", day=term_break.first)
    if _implies_other_exchange(name, term_break):
        raise InvalidCalendar("break_schedule", day=term_break.first)


def _is_side_note(clause: str, term_break: Break) -> bool:
    """Return whether a clause is not about this day's classes: "offices close at 1 pm", "classes resume Tuesday"."""
    if _FACILITY.search(clause) and not re.search(r"\bclas", clause):
        return True
    own_weekday = _WEEKDAYS[real_weekday(term_break.first)]
    weekdays = re.findall(_WEEKDAY, clause)
    names_other_day = any(not re.fullmatch(own_weekday, weekday) for weekday in weekdays)
    return names_other_day and bool(_LIMIT_OR_ROUTINE.search(clause)) and not _SCHEDULE.search(clause)


def _begins_with_hours(name: str, term_break: Break) -> bool:
    prefix = _BEFORE_HOURS.match(name)
    start = prefix.end() if prefix else 0
    if _CLOCK_TIME.match(name, start) or _NOON.match(name, start):
        return True
    hours = _HOUR_RANGE.match(name, start)
    if hours is None:
        return False
    # Names such as "12-13 de octubre" and "9-11 memorial" repeat the break's dates.
    first, last = term_break.first, term_break.last
    date_numbers = [str(number) for number in (first.day, first.month, last.day)]
    return not all(number.lstrip("0") in date_numbers for number in hours.groups())


def _implies_other_exchange(name: str, term_break: Break) -> bool:
    """Return whether a name such as "Monday schedule" describes an exchange of days that the break does not make."""
    phrases = [phrase[0] for phrase in _CLASSES_OF_WEEKDAY.finditer(name) if not phrase["negation"]]
    if not phrases:
        return False
    own_weekday = _WEEKDAYS[real_weekday(term_break.first)]
    if not any(re.search(rf"\b(?:{own_weekday})\b", phrase) for phrase in phrases):
        return True
    # "Monday classes meet on Tuesday" is the right name for a Monday only if they do.
    days = filter(None, (term_break.first, term_break.classes_meet_on))
    expected_weekdays = "|".join(_WEEKDAYS[real_weekday(day)] for day in days)
    return not all(re.fullmatch(expected_weekdays, weekday) for weekday in re.findall(_WEEKDAY, name))
