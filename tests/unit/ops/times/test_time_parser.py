"""Meeting times are parsed as people write them, and ambiguous ones are refused."""

import pytest

from ops.times.time_parser import MeetingTimeParser
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.meeting_times import format_hours_compactly, hour_texts, parse_meeting_times


def read(cell: str, *other_cells: str) -> str:
    """Parse a cell in a column that also contains `other_cells`."""
    return ", ".join(hour_texts(MeetingTimeParser([cell, *other_cells]).read(cell)))


@pytest.mark.parametrize(
    ("cell", "expected"),
    [
        ("LMi 8-10", "MO 08:00-10:00, WE 08:00-10:00"),
        ("Lunes y miércoles 8-10", "MO 08:00-10:00, WE 08:00-10:00"),
        ("Ma/Ju 7:00 a 8:30", "TU 07:00-08:30, TH 07:00-08:30"),
        ("Lunes de 8 a 10 hs.", "MO 08:00-10:00"),
        ("Lunes 8:00 a. m. a 1:00 p. m.", "MO 08:00-13:00"),
        ("MWF 9:00 AM - 9:50 AM", "MO 09:00-09:50, WE 09:00-09:50, FR 09:00-09:50"),
        ("MoWeFr 9:00AM - 9:50AM", "MO 09:00-09:50, WE 09:00-09:50, FR 09:00-09:50"),
        ("TTh 0930-1045", "TU 09:30-10:45, TH 09:30-10:45"),
        ("T 1145-0110PM", "TU 11:45-13:10"),
        ("F 10 PM - 12 AM", "FR 22:00-24:00"),
        ("M-F 8-9", "MO 08:00-09:00, TU 08:00-09:00, WE 08:00-09:00, TH 08:00-09:00, FR 08:00-09:00"),
        ("MTWTF 8-9", "MO 08:00-09:00, TU 08:00-09:00, WE 08:00-09:00, TH 08:00-09:00, FR 08:00-09:00"),
        ("Mon,Wed 1:00 PM - 2:15 PM", "MO 13:00-14:15, WE 13:00-14:15"),
        ("Segunda e quarta 19h às 21h", "MO 19:00-21:00, WE 19:00-21:00"),
        ("Seg 07:30-09:10", "MO 07:30-09:10"),
        ("Di 10-12, Do 14-16", "TU 10:00-12:00, TH 14:00-16:00"),
        ("Di 10\u201312 und 14\u201316 Uhr", "TU 10:00-12:00, TU 14:00-16:00"),
        ("Montag bis Mittwoch 8.15-9.45", "MO 08:15-09:45, TU 08:15-09:45, WE 08:15-09:45"),
        ("lun 8h-10h", "MO 08:00-10:00"),
        ("giovedì 14-16", "TH 14:00-16:00"),
        ("Ma 8-10", "TU 08:00-10:00"),
        ("Do 8-10", "TH 08:00-10:00"),
        ("tr 9-10", "TU 09:00-10:00, TH 09:00-10:00"),
        ("środa 8-10", "WE 08:00-10:00"),
        ("Mo 7am-10pm", "MO 07:00-22:00"),
        ("Mo 3:30am-5am", "MO 03:30-05:00"),
        ("lunes 08:01-09:29", "MO 08:00-09:30"),
        ("MO 05:00-06:00, SU 22:00-24:00", "MO 05:00-06:00, SU 22:00-24:00"),
    ],
)
def test_common_ways_of_writing_meeting_times_are_parsed(cell: str, expected: str) -> None:
    assert read(cell) == expected


@pytest.mark.parametrize(
    ("cell", "message"),
    [
        ("LMV 8-10", "M may be Monday, martes or miércoles: write Mo, Ma or Mi"),
        ("Seg-Qua 8-10", "seg-qua may mean two days or a range of days: list the days without a dash"),
        ("Viernes a lunes 8-10", "viernes a lunes may mean two days or a range of days: list the days without a dash"),
        ("Tu 1-3", "the meeting starts before 06:00: write 13-15 or 1-3 pm"),
        ("Mo 8-10, Mo 9-11", "two of these meetings overlap"),
        ("2M12", "expected a day and times, such as Mo 10:00-12:00"),
        ("MWF", "expected a day and times, such as Mo 10:00-12:00"),
        ("8-10", "expected a day and times, such as Mo 10:00-12:00"),
        ("Lunes 8-10 (quincenal)", "expected a day and times, such as Mo 10:00-12:00"),
        ("Lunes 8-10 semanas 1-8", "semanas is not a day of the week"),
        ("Xx 8-10", "xx is not a day of the week"),
        ("H 8-10", "h is not a day of the week"),
        ("wt 8-10", "wt may mean different days (TU / WE+TU): write the full name of the day"),
        (
            "We 12:00 AM - 1:00 PM",
            "am or pm may be wrong (noon is 12 pm): this means 00:00-13:00; "
            "write 12:00-13:00, or use the 24-hour clock",
        ),
        ("TT 9-10", "tt names a day twice"),
        ("Mo 12-10", "the meeting must end after it starts, and by midnight"),
        ("M-F 8-9, M-F 10-11, M-F 12-13, M-F 14-15, M-F 16-17", "more than 21 meetings a week"),
    ],
)
def test_ambiguous_or_invalid_meeting_times_are_refused(cell: str, message: str) -> None:
    with pytest.raises(TimeParseError) as raised:
        read(cell)
    assert str(raised.value) == message


def test_other_cells_in_the_column_resolve_an_ambiguous_cell() -> None:
    assert read("M 8-10", "TTh 8-10") == "MO 08:00-10:00"
    assert (read("Do 8-10", "Lu 8-10"), read("Do 8-10", "Di 8-10")) == ("SU 08:00-10:00", "TH 08:00-10:00")
    assert read("Seg-Qua 8-10", "Seg-Ter-Qua 8-10") == "MO 08:00-10:00, WE 08:00-10:00"
    assert read("W 6:00-8:50") == read("W 6:00-8:50", "T 2:00-3:15", "F 13:00-14:00") == "WE 06:00-08:50"
    with pytest.raises(
        TimeParseError, match="may be in the morning or in the evening: write 18:00-20:50 or 6:00-8:50 am"
    ):
        read("W 6:00-8:50", "TTh 2:00-3:15")


def test_exported_meeting_times_can_be_parsed_again() -> None:
    texts = [f"{day} {hour:02d}:00-{hour + 1:02d}:55" for day in ("MO", "TH", "SU") for hour in range(0, 21, 3)]
    assert read(", ".join(texts)) == ", ".join(hour_texts(parse_meeting_times(texts)))
    short_form = format_hours_compactly(parse_meeting_times(texts))
    assert short_form.startswith("MO TH SU 00:00-01:55, MO TH SU 03:00-04:55")
    assert read(short_form, "TTh 2:00-3:15") == read(", ".join(texts))
