"""Which bookings define the hours at which other times are suggested."""

import pytest

from projections.rooms.domain.meeting_times import hour_texts, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.other_times import TeachingHours


def booking(when, weeks=0):
    return Requirements(hours=parse_meeting_times([when]), weeks=weeks)


def is_suggested(wanted, section, bookings, for_series=True):
    def free_room(requirements):
        return "A1" if list(hour_texts(requirements.hours)) == [wanted] else None

    return bool(TeachingHours.usual(bookings, for_series=for_series).other_times(section, free_room))


@pytest.mark.parametrize("unusual", ["SA 10:00-11:00", "TH 06:00-07:00", "TH 21:00-22:00"])
def test_only_several_classes_widen_the_teaching_hours(unusual):
    section, events = booking("TH 10:00-11:00"), [booking(unusual, weeks=1 << week) for week in range(9)]
    classes = [booking("TH 09:00-10:00")] * 5
    assert not is_suggested(unusual, section, classes + events)
    assert not is_suggested(unusual, section, classes + [booking(unusual)] * 2)
    assert is_suggested(unusual, section, classes + [booking(unusual)] * 3)
    assert is_suggested(unusual, section, classes + events, for_series=False)


def test_a_section_may_move_within_its_own_unusual_hours():
    assert is_suggested("TH 17:30-19:30", booking("TH 19:00-21:00"), [])
