"""Read an exam list, and describe each row's meetings."""

from datetime import date, timedelta

from ops.lists.files.diagnostics import WARNINGS
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, format_time_of_day, meetings
from projections.rooms.domain.term_calendar import TermCalendar

FALL = TermCalendar(date(2030, 9, 2), date(2030, 12, 20))


def read(titles, *rows, calendar=FALL, time_zone=None, **options):
    text = "\n".join([f"Course;{titles}", *(f"C{number};{row}" for number, row in enumerate(rows))])
    details = TermDetails(calendar, time_zone=time_zone)
    return read_list(text.encode(), ListOptions("2030-2", {1: "Science"}, faculty_id=1, details=details, **options))


def meetings_of(requirements):
    if not requirements.weeks:
        return "weekly"
    texts = []
    for week in range(requirements.weeks.bit_length()):
        for start, end in meetings(requirements.hours) if requirements.weeks >> week & 1 else ():
            day, slot = divmod(start, SLOTS_A_DAY)
            times = (
                f"{format_time_of_day(slot * SLOT_MINUTES)}-{format_time_of_day((slot + end - start) * SLOT_MINUTES)}"
            )
            texts.append(f"{FALL.first + timedelta(7 * week + day):%m-%d} {times}")
    return ", ".join(texts)


def results(imported):
    """Return each row's meetings or the code of its error, in file order."""
    rows = [(request.line, meetings_of(request.fit)) for request in imported.requests]
    return [
        result for _, result in sorted(rows + [(row.row.line, row.reasons[0].code) for row in imported.skipped_rows])
    ]


def warnings(imported):
    return [(note.code, *note.values, *note.lines) for note in imported.notes if note.code in WARNINGS]
