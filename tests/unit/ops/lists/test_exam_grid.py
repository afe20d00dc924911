"""Grids are read as universities publish them, or refused with the cause."""

from datetime import date

import pytest

from ops.lists.exam_grid import read_grid
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables
from projections.rooms.domain.term_calendar import TermCalendar

CALENDAR = TermCalendar(date(2025, 8, 25), date(2025, 12, 12))
HEADER = "Days,From,Date,Start,End\n"


def read(text):
    return read_grid(read_candidate_tables(text.encode()), CALENDAR)


@pytest.mark.parametrize(
    "text",
    [
        HEADER + "Mo We Fr,8:30,2025-12-08,7:30,10:15\nTu Th,13:15,2025-12-09,13:30,16:15\n",
        HEADER + "MWF,8:30 am,12/08/2025,7:30 AM,10:15 AM\nTR,1:15 p.m.,12/09/2025,1:30,4:15 pm\n",
        HEADER + "M W F,0830,Dec 8,0730,1015\nTTh,1315,Dec 9,1330,1615\n",
        HEADER + '"MWF, MW or WF",8:30,2025-12-08,7:30,10:15\nT or Th,13:15,2025-12-09,13:30,16:15\n',
        HEADER + '"M,W,F",8:30,2025-12-08,7:30,10:15\n"T, R",13:15,2025-12-09,13:30,16:15\n',
        "Días;Desde;Fecha;Inicio;Fin\nL,Mi,V;8:30;08/12/2025;7:30;10:15\nMa,J;13:15;09/12/2025;13:30;16:15\n",
        "Días;Desde;Fecha;Inicio;Fin\nLu Mi Vi;8:30;08/12/2025;7:30;10:15\nMa Ju;13:15;09/12/2025;13:30;16:15\n",
        "Final exams,,,,\nClass days,Class time,Exam day,Exam date,Exam time\n"
        "MWF,8:30-9:20 am,Monday,December 8,7:30-10:15 am\nTR,1:15-2:30 pm,Tuesday,December 9,1:30-4:15 pm\n"
        "Labs have no exam.,,,,\n",
    ],
)
def test_spellings(text):
    assert [row[1:5] for row in read(text).rows] == [
        ({0, 2, 4}, 510, date(2025, 12, 8), (450, 615)),
        ({1, 3}, 795, date(2025, 12, 9), (810, 975)),
    ]


@pytest.mark.parametrize(
    ("rows", "code", "lines"),
    [
        ("MWF,8:30,2025-12-08,8:00,10:00\nMo We Fr,8:30 am,2025-12-09,8:00,10:00", "grid_same_classes", (2, 3)),
        ("MWF,8:30,2025-12-15,8:00,10:00", "grid_outside_term", (2,)),
        ("MWF,1:10,2025-12-08,8:00,10:00", "grid_from_at_night", (2,)),
        ("MWF,evening,2025-12-08,8:00,10:00", "grid_from", (2,)),
        ("MWF,8:30,2025-12-08,1:30,4:15", "at_night", (2,)),
        ("MWF,8:30,2025-12-08,8:00,", "grid_exam_time", (2,)),
        ("MWF,8:30,,8:00,10:00", "grid_no_date", (2,)),
        (",8:30,2025-12-08,8:00,10:00", "grid_days", (2,)),
        ("MWF,8:30,2025-12-08,,", "grid_make_up_days", (2,)),
        ("MWF,8:30,2025-12-08,8:00,10:00\nMo,,2025-12-06,,", "grid_make_up_alone", (3,)),
        ("2025-07-07,,2025-12-06,,", "grid_outside_term", (2,)),
        ("2025-12-01,,2025-12-06,8:00,10:00", "grid_days", (2,)),
        ("", "grid_empty", ()),
    ],
)
def test_fault_is_named(rows, code, lines):
    with pytest.raises(InvalidImportFile) as error:
        read(HEADER + rows)
    assert (error.value.diagnostic.code, error.value.diagnostic.lines) == (code, lines)
    assert str(error.value)


@pytest.mark.parametrize(
    ("weekdays", "hour", "lines"),
    [({0, 2, 4}, 7, []), ({2, 4}, 9, [2]), ({0}, 16, [2]), ({0}, 18, [3]), ({0, 2}, 17, [4]), ({0, 4}, 17, [3, 4])],
)
def test_class_takes_the_row_of_its_first_weekday_and_start(weekdays, hour, lines):
    grid = read(HEADER + "MWF,8,2025-12-08,8,10\nM,17,2025-12-09,8,10\nMW,17,2025-12-10,8,10\n")
    assert [row.line for row in grid.rows_for(frozenset(weekdays), 60 * hour)] == lines
