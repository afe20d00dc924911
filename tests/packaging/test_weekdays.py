"""An exchanged day has another weekday's classes, so code must say which weekday of a date it means."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGES = "es", "projections", "nodes", "ops", "aulario"
ALLOWED = (
    "projections/rooms/domain/term_calendar.py",
    "projections/rooms/domain/real_week.py",
    "projections/rooms/audit/",  # the audit must not depend on the code that it checks
)
WEEKDAY_OF_DATE = re.compile(
    r"""
    \.weekday\s*\( | \b(?:date|datetime)\.weekday\b | ["']weekday["']\s*\)\s*\( | methodcaller\(["']weekday
    | from\ calendar\ import\ .*\bweekday\b
    | isoweekday | isocalendar | tm_wday | \bget(?:UTC)?Day\b
    | (?:strftime\(|\{[^{}\s]+:)[^{}()]*%-?[aAuwUVW]
    """,
    re.VERBOSE,
)


def test_only_the_calendars_read_the_weekday_of_a_date():
    uses = {}
    for package in PACKAGES:
        for path in (ROOT / package).rglob("*"):
            if path.suffix in (".py", ".html", ".js") and (found := WEEKDAY_OF_DATE.findall(path.read_text("utf-8"))):
                uses[path.relative_to(ROOT).as_posix()] = found
    assert ALLOWED[0] in uses
    assert {name: found for name, found in uses.items() if not name.startswith(ALLOWED)} == {}, (
        "use TermCalendar.stored_weekday to select meetings, or real_week to name and lay out dates"
    )


@pytest.mark.parametrize(
    "code",
    [
        "day.weekday() * SLOTS_A_DAY",
        "map(date.weekday, days)",
        "day.isoweekday()",
        "day.isocalendar().weekday",
        "day.timetuple().tm_wday",
        'int(day.strftime("%w"))',
        'f"{day:%Y %a}"',
        "{{ names[day.weekday()] }}",
        "new Date().getDay()",
    ],
)
def test_each_spelling_is_found(code):
    assert WEEKDAY_OF_DATE.search(code)
