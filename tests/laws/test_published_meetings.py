"""With exchanged days, every output shows the meetings that a naive reading of the list gives."""

from datetime import date
from pathlib import Path

import pytest

from tests.laws.campus import FIRST_DAY, LAST_DAY, NEW_VERSION, OPEN_TERM, TERM, opened_campus, run_command
from tests.laws.course_list import WEEKDAYS
from tests.laws.published_meetings import ShownMeeting, compare_outputs, published
from tests.naive_calendar import days_between

HOLIDAY, TUESDAY = date(2035, 9, 17), date(2035, 9, 18)
FIRST_WEDNESDAY, SATURDAY = date(2035, 9, 5), date(2035, 10, 6)
CLASSES_ON = {HOLIDAY: None, TUESDAY: "Mo", FIRST_WEDNESDAY: None, SATURDAY: "We"}
ROOM_LIST = "Room,Seats\nSmall,30\nLarge,90\nSpare,90\n"
ROWS = {
    "Art 01": ("Mo We", 8, "Small", FIRST_DAY, LAST_DAY),
    "Biology 01": ("Tu Th", 8, "Small", FIRST_DAY, LAST_DAY),
    "Civics 01": ("Mo", 10, "Large", FIRST_DAY, LAST_DAY),
    "Drama 01": ("We", 12, "Large", FIRST_DAY, date(2035, 9, 21)),  # it ends before the Saturday
    "Ethics 01": ("We", 12, "Large", date(2035, 9, 24), LAST_DAY),  # it begins after the Wednesday
    "French 01": ("Tu", 14, "Large", TUESDAY, TUESDAY),
}


def expand(rows):
    meetings = []
    for name, (weekdays, hour, room, first, last) in rows.items():
        for day in days_between(first, last):
            if first == last or CLASSES_ON.get(day, WEEKDAYS[day.weekday()]) in weekdays.split():
                meetings.append(ShownMeeting(day, 60 * hour, 60 * hour + 60, room, name))
    return meetings


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome


def import_rows(rows):
    lines = ["Faculty,Course,Section,Students,Hours,Room,Dates"]
    for name, (weekdays, hour, room, first, last) in rows.items():
        lines.append(f"1,{name.replace(' ', ',')},20,{weekdays} {hour}-{hour + 1},{room},{first}..{last}")
    Path("list.csv").write_text("\n".join(lines))
    run("import", "list.csv", "--yes", "--keep-rooms", "--release-missing", *NEW_VERSION)


def assert_shown(publications, expected, days):
    for output, shown, wanted in compare_outputs(publications, expected, days, ["Small"], ["Art 01"]):
        assert sorted(shown) == sorted(wanted), output


@pytest.mark.slow
def test_outputs_equal_the_list_after_each_change():
    dates = "term", "dates", TERM, FIRST_DAY, LAST_DAY, "--exchange", FIRST_WEDNESDAY, SATURDAY
    dates += "--pause", f"{FIRST_WEDNESDAY} Holiday", "--pause", f"{HOLIDAY} Holiday", "--exchange", HOLIDAY, TUESDAY
    with opened_campus(room_list=ROOM_LIST, setup=(OPEN_TERM, dates)) as campus, published(campus) as publications:
        import_rows(ROWS)
        assert_shown(publications, expand(ROWS), list(CLASSES_ON))

        rows = ROWS | {"Art 01": ("Mo We", 9, "Small", FIRST_DAY, LAST_DAY)}
        del rows["Civics 01"]
        import_rows(rows)
        expected = expand(rows)
        assert_shown(publications, expected, [TUESDAY])

        run("room", "close", "Large", "--on", SATURDAY, "--move", "--reason", "repairs")
        run("room", "move", "Small", "Spare", "--on", SATURDAY, "--reason", "repairs")
        before_cancellation = [each._replace(room="Spare") if each.day == SATURDAY else each for each in expected]
        [art] = [each for each in campus.history.bookings(TERM, ["confirmed"]) if each.name == "Art 01"]
        run("release", art.transaction_id, "--faculty", 1, "--on", TUESDAY, "--reason", "illness")
        expected = [each for each in before_cancellation if (each.name, each.day) != ("Art 01", TUESDAY)]
        assert_shown(publications, expected, [TUESDAY, SATURDAY])

        run("room", "undo", "--reason", "recovered")
        assert_shown(publications, before_cancellation, [TUESDAY])
