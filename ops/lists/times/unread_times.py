"""Find the signs that a list without meeting times is a timetable whose times were not recognized.

Each row of such a list would take its rooms for the whole week, which is the costliest guess.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from datetime import date, timedelta
from itertools import islice
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.courses.roomless_rows import means_no_time
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import DATES, EXAM_WORDS, SECTIONS, WEEKDAYS
from ops.lists.tables.cells import means_no
from ops.lists.tables.columns import (
    DAYS,
    HOURS,
    IGNORED,
    UNUSED_OR_STATUS,
    cell_at,
    field_for_title,
    truncate_for_message,
)
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.date_columns import is_timestamp
from ops.times.date_parser import DateParser, split_date_range
from ops.times.time_parser import may_be_weekdays, mentions_time
from ops.words import word_set, words_in
from projections.rooms.domain.term_calendar import TermCalendar

_SAMPLE_CELLS: Final = 100
_SLOT_WORDS: Final = word_set("slot slots period periods pattern meets mtg franja bloque")
_SUBMISSION_WORDS: Final = word_set(
    "submitted submission sent received request requested created creation entered updated modified changed approved "
    "timestamp solicitud solicitado envio enviado recibido recepcion creacion creado registro modificado temporal "
    "solicitacao pedido carimbo eingang eingereicht antrag antragsdatum erstellt zeitstempel demande soumis "
    "horodateur richiesta invio"
)
_PERSON_WORDS: Final = word_set("by name contact requester person por nombre contacto solicitante responsable")
"""A name such as Domingo is no weekday."""

_SLOT_CODES: Final = re.compile(r"[2-7]{1,6}[MTN](?>\d{1,6}[ ,;]*[2-7]{1,6}[MTN])*\d{1,6}[ ,;]*")
"""Brazilian codes such as `24M12`: the days, the shift and the periods.

The group is atomic, because the digits between two shifts can be divided in several ways.
"""

_DAY_PAIRS: Final = ("MW", "MF", "WF", "TR")
_WORD: Final = re.compile(r"[^\W_]+")
_PERIODS: Final = re.compile(
    r"(?<!\d)(?:\d{3,4}\D{1,3}\d{3,4}|\d\d?(?:[:.]\d\d)?|(?<= )\d{3,4})(?::? ?[ap]m\b)?(?!\d)", re.I
)
"""Periods and times. Three digits that directly follow a letter are a room or a course, as in `M101`."""

_TERM_MARGIN: Final = timedelta(weeks=2)
"""Dates that span the term may leave out its first days and its exams."""


def find_unread_times(
    table: DetectedTable, sections: DetectedTable | None, options: ListOptions
) -> Iterator[Diagnostic]:
    """Yield a warning for each unused column with weekdays, or with dates in the term.

    `sections` is the table's reading as course sections, if it has one.
    """
    day_indexes = sections.column_indexes(DAYS) if sections else ()
    weekday_indexes = sections.column_indexes(*WEEKDAYS) if sections else ()
    date_indexes = sections.column_indexes(DATES) if sections else ()
    other_indexes = []
    for index in table.unused_column_indexes():
        has_role = index in (*day_indexes, *weekday_indexes, *date_indexes)
        is_dismissed = options.columns is not None or table.fixed_roles.get(index) in (IGNORED, UNUSED_OR_STATUS)
        names_people = not _PERSON_WORDS.isdisjoint(words_in(table.columns[index].title))
        if (is_dismissed or names_people) and not has_role:
            continue
        cells = [cell for cell in islice(table.distinct_cells(index), _SAMPLE_CELLS) if not means_no_time(cell)]
        if index in weekday_indexes and not all(map(means_no, cells)):
            yield _warning("unread_days", table, index, table.title(index))
        elif _are_weekdays(cells, has_day_title=index in day_indexes or _suggests_days(table.columns[index].title)):
            yield _warning("unread_days", table, index, cells[0])
        elif has_role or not _suggests_submission(table.columns[index].title):
            other_indexes.append(index)
    if options.details.calendar is not None:
        yield from _find_dates_in_term(table, other_indexes, options.details.calendar)


def _warning(code: str, table: DetectedTable, index: int, cell: str) -> Diagnostic:
    name = table.names[index] if index < len(table.names) else table.title(index)
    return Diagnostic(code, (truncate_for_message(name), truncate_for_message(cell)))


def _suggests_days(title: str) -> bool:
    return any(word in _SLOT_WORDS or field_for_title(word, SECTIONS) in (DAYS, HOURS) for word in words_in(title))


def _suggests_submission(title: str) -> bool:
    words = words_in(title)
    is_wanted_date = words[:1] == ["requested"] and words[1:2] in (["date"], ["dates"], ["day"])
    return not _SUBMISSION_WORDS.isdisjoint(words) and not is_wanted_date


def _are_weekdays(cells: Sequence[str], *, has_day_title: bool) -> bool:
    """Return whether most cells are weekdays, alone or with periods: `MWF`, `M W F 9`, `M1` or `MWF 0900 0950`."""
    if 2 * sum(bool(_SLOT_CODES.fullmatch(cell)) for cell in cells) > len(cells):
        return True
    texts = list(map(_without_periods, cells))
    # Other languages are slow to load, and have a weekday for almost any short code.
    days = [text for text in texts if may_be_weekdays(text, built_in_only=not has_day_title)]
    if has_day_title:
        return 2 * len(days) > len(cells)
    if 4 * len(days) <= 3 * len(cells):
        return False
    if any(len(text) > 2 or text[1:].islower() or text in _DAY_PAIRS for text in days):
        return True
    # A few capitals are more often codes for something else, such as the shifts `M` and `T`, or the sizes `S M L`.
    has_periods = any(map(mentions_time, cells))
    return len(set(days)) > (2 if has_periods else 3)


def _without_periods(cell: str) -> str:
    words = _WORD.findall(_PERIODS.sub(" ", cell))
    # A day's name may be followed by a word for the period, as in `Mon P1`, `Mo 1. DS` or `lunes mañana`.
    has_label = len(words) == 2 and len(words[0]) > (1 if mentions_time(cell) else 2)
    return words[0] if has_label else " ".join(words)


def _find_dates_in_term(table: DetectedTable, indexes: Sequence[int], calendar: TermCalendar) -> Iterator[Diagnostic]:
    dates_by_column = {index: _dates_by_cell(table.distinct_cells(index), calendar) for index in indexes}
    dates_by_column = {index: dates for index, dates in dates_by_column.items() if dates}
    examples: dict[int, str] = {}
    for row in table.rows if dates_by_column else ():
        row_dates = {index: dates.get(cell_at(row, index), ()) for index, dates in dates_by_column.items()}
        days = [day for column_days in row_dates.values() for day in column_days]
        if not days or _spans_term(days, calendar):
            continue
        for index, column_days in row_dates.items():
            if any(day in calendar for day in column_days):
                examples.setdefault(index, cell_at(row, index))
    for index, cell in examples.items():
        yield _warning("unread_dates", table, index, cell)


def _spans_term(days: Sequence[date], calendar: TermCalendar) -> bool:
    return min(days) <= calendar.first + _TERM_MARGIN and max(days) >= calendar.last - _TERM_MARGIN


def rows_limited_by_dates(
    table: DetectedTable, index: int, rows: Sequence[Row], calendar: TermCalendar | None
) -> Sequence[Row]:
    """Return those rows of a list with meeting times whose dates in an unused column may limit their meetings."""
    title = table.columns[index].title
    if _suggests_submission(title) or not word_set(EXAM_WORDS).isdisjoint(words_in(title)):
        return ()
    if calendar is None:
        return rows
    # The first and the last day may be in two columns.
    dates_by_column = {
        other: _dates_by_cell(table.distinct_cells(other), calendar)
        for other in table.unused_column_indexes()
        if not _suggests_submission(table.columns[other].title)
    }
    limited_rows = []
    for row in rows:
        days = [day for other, dates in dates_by_column.items() for day in dates.get(cell_at(row, other), ())]
        is_unreadable = not dates_by_column[index].get(cell_at(row, index))
        if is_unreadable or (any(day in calendar for day in days) and not _spans_term(days, calendar)):
            limited_rows.append(row)
    return limited_rows


def _dates_by_cell(cells: Collection[str], calendar: TermCalendar) -> dict[str, list[date]]:
    """Return the dates that each cell may mean, or nothing unless most cells are dates of meetings."""
    texts = {cell: split_date_range(cell) for cell in cells if _may_be_date(cell) and not is_timestamp(cell)}
    if 2 * len(texts) <= len(cells):
        return {}
    parser = DateParser([text for ends in texts.values() for text in ends], calendar.middle)
    dates = defaultdict[str, list[date]](list)
    for cell, ends in texts.items():
        for text in ends:
            possible = parser.possible_dates(text)
            # Both readings of `03/12/2026` together would seem to span the term.
            dates[cell] += sorted(possible, key=lambda day: day not in calendar)[:1]
    return dates if 2 * sum(map(bool, dates.values())) > len(cells) else {}


def _may_be_date(cell: str) -> bool:
    """Leave out numbers such as `3.10` and `1/2`, which are more often rooms, grades or shares."""
    return len(cell) > 4 and any(map(str.isdigit, cell)) and not re.fullmatch(r"\d+(?:[.,/]\d+)?", cell)
