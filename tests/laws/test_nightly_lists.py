"""A faculty's unnamed lists of classes and of exams never disturb each other, over a whole term."""

import pytest

from tests.laws.nightly_histories import NightlyHistory, opened_long_term
from tests.laws.nightly_laws import BookedMeeting, Import, find_idle_meetings, has_two_readings
from tests.laws.nightly_lists import CLASSES, DATES, Entry, NightlyGenerator, NightlyList, Slot, day_in


@pytest.mark.slow
@pytest.mark.seeds(*range(30))
def test_random_history_of_two_lists(seed):
    with opened_long_term() as campus:
        history = NightlyHistory(campus, NightlyGenerator(seed).draw_lists())
        if history.failure:
            # Shrinking can drift to another fault, so the report has the original too.
            pytest.fail(f"{history.failure}\n\nAfter shrinking, {history.shrink().describe()}", pytrace=False)


def entry(course, weeks, weekday=0, hour=8):
    return Entry(course, 20, tuple(Slot(day_in(week, weekday), hour) for week in weeks))


LAST, SHORT, LONG = [14], [13, 14], range(5, 15)


@pytest.mark.parametrize(
    ("booked_weeks", "entries", "is_excused"),
    [
        pytest.param(LAST, [entry("A", LAST), entry("B", LAST)], True, id="leaves in the last week"),
        pytest.param(SHORT, [entry("A", SHORT), entry("B", SHORT)], False, id="leaves earlier"),
        pytest.param(LAST, [entry("A", LAST), entry("B", LAST), entry("C", LAST, 1)], True, id="new last weekday"),
        pytest.param(LAST, [entry("A", LAST), entry("B", LAST), entry("C", LAST, 0, 9)], False, id="new last hour"),
        pytest.param(SHORT, [entry("A", SHORT)], True, id="most leave short rows"),
        pytest.param(LONG, [entry("A", LONG)], False, id="most leave long rows"),
        pytest.param(LONG, [entry("A", range(5, 9), 1)], True, id="four dates at other times"),
        pytest.param(LONG, [entry("A", range(5, 9))], False, id="four dates at the same times"),
        pytest.param(LONG, [entry("A", [5, 6]), entry("B", [5, 6])], True, id="outlasts short rows"),
    ],
)
def test_idle_room_is_excused_only_if_the_list_has_two_readings(booked_weeks, entries, is_excused):
    booked = []
    for number, course in enumerate("ABC"):
        booked += [
            BookedMeeting(course, slot, CLASSES, number, ("S1",), 20) for slot in entry(course, booked_weeks).slots
        ]
    sent = NightlyList(CLASSES, DATES, is_json=False, releases_missing=True, entries=tuple(entries))
    run = Import(sent, [sent], before=booked, after=booked)
    assert {has_two_readings(run, each) for each in find_idle_meetings(run) if each.course == "C"} == {is_excused}
