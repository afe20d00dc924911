"""Parse the length of a meeting whose row gives only its start: `90`, `1:30`, `1.5 hours` or `1h 30m`."""

import re
from typing import Final

from es.name_validation import fold_for_search
from ops.times.weekdays import TimeParseError
from ops.words import word_set, words_in

HOUR_WORDS: Final = "h hr hrs hour hours hora horas heure heures ore std stunde stunden"
MINUTE_WORDS: Final = "min mins minute minutes minuto minutos minuten minuti"

DURATION_MINUTES_MAX: Final = 24 * 60

_HOURS: Final = "|".join(HOUR_WORDS.split())
_MINUTES: Final = "|".join(("m", *MINUTE_WORDS.split()))
# `1.30` may mean 78 or 90 minutes, so only quarters are accepted as fractions.
_NUMBER: Final = r"\d{1,4}(?:[.,](?:0+|50*|25|75))?"
_CLOCK: Final = re.compile(rf"(\d\d?):([0-5]\d)(?::00)?(?: ?(?:{_HOURS})\.?)?")
_WITH_UNITS: Final = re.compile(
    rf"({_NUMBER}) ?(?:{_HOURS})\.?(?: ?(\d\d?)(?: ?(?:{_MINUTES})\.?)?)?|(\d{{1,4}}) ?(?:{_MINUTES})\.?"
)
_PLAIN_HOURS_MAX: Final = 8
_PLAIN_MINUTES_MIN: Final = 15


def parse_duration_minutes(cell: str, title: str) -> int:
    """Return the minutes in a cell of the column `title`, or raise `TimeParseError`."""
    text = fold_for_search(cell)
    minutes = 0.0
    if match := _CLOCK.fullmatch(text):
        minutes = 60 * int(match[1]) + int(match[2])
    elif match := _WITH_UNITS.fullmatch(text):
        minutes = 60 * _parse_decimal(match[1] or "0") + int(match[2] or match[3] or 0)
    elif re.fullmatch(_NUMBER, text):
        number = _parse_decimal(text)
        if _has_word(title, HOUR_WORDS) or is_assumed_to_be_hours(cell, title):
            minutes = 60 * number
        elif _has_word(title, MINUTE_WORDS) or number >= _PLAIN_MINUTES_MIN:
            minutes = number
    if not 1 <= minutes <= DURATION_MINUTES_MAX:
        raise TimeParseError("bad_duration", cell)
    return round(minutes)


def is_assumed_to_be_hours(cell: str, title: str) -> bool:
    """Return whether a cell is a small number for which neither it nor its column's title gives a unit."""
    names_unit = _has_word(title, f"{HOUR_WORDS} {MINUTE_WORDS}")
    return not names_unit and re.fullmatch(_NUMBER, cell) is not None and _parse_decimal(cell) <= _PLAIN_HOURS_MAX


def _has_word(title: str, words: str) -> bool:
    return not word_set(words).isdisjoint(words_in(title))


def _parse_decimal(text: str) -> float:
    return float(text.replace(",", "."))
