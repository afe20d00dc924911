from itertools import combinations

import pytest

from ops.services.terms.term_rules import format_opening_hours, parse_opening_hours
from ops.text.translations import get_translations
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times


@pytest.mark.parametrize("language", ["en", "es"])
def test_translated_hours_are_read_back_for_every_set_of_days(language):
    day_names = get_translations(language).table("short_days")
    for count in range(1, 8):
        for days in combinations(DAYS, count):
            hours = parse_meeting_times([f"{day} 07:00-21:00" for day in days])
            assert parse_opening_hours(format_opening_hours(hours, day_names)) == hours, days


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Mo-Th 8-22, Fr 8-15", "Mo-Th 08:00-22:00, Fr 08:00-15:00"),
        ("martes - jueves 8-22", "Tu-Th 08:00-22:00"),
        ("Su-Th 8-16", "Mo-Th 08:00-16:00, Su 08:00-16:00"),
        ("Sa-Su 9-13", "Sa Su 09:00-13:00"),
        ("Mo-We-Fr 9-13", "Mo 09:00-13:00, We 09:00-13:00, Fr 09:00-13:00"),
        ("7-21", "Mo-Su 07:00-21:00"),
        ("0-24", "Mo-Su 00:00-24:00"),
        ("Mo 07:00-09:00", "Mo 07:00-09:00"),
        *(
            (f"Mo {times}, Tu 8-9", "Mo 08:00-24:00, Tu 08:00-09:00")
            for times in ("8-24", "8-0", "08:00-00:00", "8am-12am", "8 am to midnight", "8 a medianoche")
        ),
    ],
)
def test_hours_as_people_type_them(text, expected):
    assert format_opening_hours(parse_opening_hours(text)) == expected


@pytest.mark.parametrize("text", ["Mo 9-5", "Mo 8-0:30", "Mo 8-12am", "Mo-Mo 8-9", "7-21 Mo-Fr", "Mo-Fr"])
def test_ambiguous_hours_are_refused(text):
    with pytest.raises(ValueError, match=r"\w"):
        parse_opening_hours(text)
