from itertools import combinations

import pytest

from ops.services.term_rules import format_opening_hours, parse_opening_hours
from ops.text.translations import get_translations
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times


@pytest.mark.parametrize("language", ["en", "es"])
def test_translated_hours_are_read_back_for_every_set_of_days(language):
    day_names = get_translations(language).table("short_days")
    for count in range(1, 8):
        for days in combinations(DAYS, count):
            hours = parse_meeting_times([f"{day} 07:00-21:00" for day in days])
            assert parse_opening_hours(format_opening_hours(hours, day_names)) == hours, days
