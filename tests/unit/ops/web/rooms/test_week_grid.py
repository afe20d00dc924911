"""The layout of a room's week grid, and meeting times as text."""

import pytest

from ops.text.meeting_times import hours_in_words, prevent_line_breaks
from ops.text.translations import LANGUAGES, get_translations
from ops.times.time_parser import MeetingTimeParser
from ops.web.views.week_grid import GridBlock, build_grid_blocks, grid_extent_for
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times
from projections.rooms.queries.timetable import Meeting, TimetableExtent


def meeting(start: int, end: int, group: str, day: int | None = 0) -> Meeting:
    return Meeting(day, 60 * start, 60 * end, Room("A1", "classroom", "A", 45), "Física", group, 45, "Ciencias", 7)


def layout(block: GridBlock) -> tuple[object, ...]:
    """Summarize a grid block as its times and either its meeting's group or its nested side-by-side blocks."""
    lanes = [[layout(child) for child in lane] for lane in block.lanes]
    return block.times, block.meeting.group if block.meeting else lanes


def test_overlapping_meetings_are_placed_in_lanes() -> None:
    meetings = [meeting(8, 11, "01"), meeting(9, 10, "02"), meeting(10, 12, "03"), meeting(13, 14, "04")]
    assert [layout(block) for block in build_grid_blocks(meetings, 7 * 60, 15 * 60)] == [
        ("7:00–8:00", []),
        (
            "8:00–12:00",
            [
                [("8:00–11:00", "01"), ("11:00–12:00", [])],
                [("8:00–9:00", []), ("9:00–10:00", "02"), ("10:00–12:00", "03")],
            ],
        ),
        ("12:00–13:00", []),
        ("13:00–14:00", "04"),
        ("14:00–15:00", []),
    ]


def test_whole_week_allocation_fills_the_day() -> None:
    assert [layout(block) for block in build_grid_blocks([meeting(0, 24, "01", day=None)], 480, 1080)] == [
        ("8:00–18:00", "01")
    ]


def test_grid_covers_the_default_hours_and_every_meeting() -> None:
    assert grid_extent_for(TimetableExtent(7 * 60 + 30, 1340, 2)) == (7 * 60, 1340, 5)
    assert grid_extent_for(TimetableExtent(9 * 60, 11 * 60, 6)) == (8 * 60, 18 * 60, 6)


@pytest.mark.parametrize("language", LANGUAGES)
def test_formatted_hours_can_be_parsed_again(language: str) -> None:
    translate = get_translations(language)
    texts = [f"{day} 08:05-09:50" for day in DAYS]
    for hours in (
        *(parse_meeting_times([text]) for text in texts),
        parse_meeting_times([*texts, "MO 14:00-24:00"]),
        parse_meeting_times(texts[1:4:2]),
    ):
        words = hours_in_words(hours, translate)
        for variant in (words, prevent_line_breaks(words)):
            assert MeetingTimeParser([variant]).read(variant) == hours, words
    assert hours_in_words(
        parse_meeting_times(["MO 08:00-09:50", "WE 08:00-09:50", "FR 14:00-16:00"]), get_translations("es")
    ) == ("Lu Mi 8:00–9:50, Vi 14:00–16:00")
