from datetime import datetime

from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges, restrict_to_weeks
from projections.rooms.queries.room_search import hours_between
from tests.unit.rooms.fall_campus import FALL, MO_WE, TWO_WEEKS, FallCampus, october


def between(start, end, calendar=FALL):
    return list(hours_between(datetime.fromisoformat(start), datetime.fromisoformat(end), calendar))


def test_time_span_is_rounded_outwards_and_split_at_midnight():
    sunday, monday = parse_meeting_times(["SU 23:30-24:00"]), parse_meeting_times(["MO 00:00-00:35"])
    span = "2026-09-06 23:33", "2026-09-07 00:30:01"
    assert between(*span) == [
        restrict_to_weeks(sunday, parse_week_ranges(["1"])),
        restrict_to_weeks(monday, parse_week_ranges(["2"])),
    ]
    assert between(*span, None) == [sunday, monday]


def test_days_outside_the_term_have_no_hours():
    assert between("2026-12-18 23:00", "2026-12-19 01:00") == [
        restrict_to_weeks(parse_meeting_times(["FR 23:00-24:00"]), parse_week_ranges(["16"]))
    ]


def test_meetings_query_for_one_room_equals_filtering_all_meetings():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Botany", "MO 10:00-12:00", weeks=["8-9"])
    campus.close("A-1", TWO_WEEKS)
    query, days = campus.query, (october(5), october(28))
    for room in ("A-1", "A-2"):
        expected = [meeting for meeting in query.meetings(query.sections, *days) if meeting.room == room]
        assert query.meetings_in(room, *days) == expected != []
