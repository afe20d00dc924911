"""The utilization report of an imported list, in the command, the page, the downloads and the API."""

import csv
from datetime import date, timedelta
from io import BytesIO
from pathlib import Path

import pytest
from python_calamine import CalamineWorkbook

from tests.laws.campus import FIRST_DAY, TERM, opened_campus, run_command
from tests.unit.ops.web.dated_site import InlineWorkers, Site
from tests.unit.ops.web.dated_site import set_clock as set_clock

ROOMS = {"N1": ("North", 40), "N2": ("North", 100), "S1": ("=South", 50), "S2": ("=South", 30)}
ROOM_LIST = "Room,Building,Seats\n" + "".join(f"{room},{at},{seats}\n" for room, (at, seats) in ROOMS.items())
WEEKDAYS = "Mo", "Tu", "We", "Th", "Fr", "Sa"
LAST_DAY, HOLIDAY, EXAMS, PAINTING = date(2035, 10, 12), date(2035, 9, 10), date(2035, 10, 8), date(2035, 9, 18)
ROWS = (
    # course, room, days, start, end, last day, limit, enrolled
    ("Art", "N1", "Mo We", 8, 10, LAST_DAY, 40, 30),
    ("Botany", "N2", "Tu", 9, 11, LAST_DAY, 30, 20),  # cross-listed with Ecology
    ("Ecology", "N2", "Tu", 9, 11, LAST_DAY, 20, 25),
    ("Choir", "N2", "Th", 19, 22, LAST_DAY, 90, 0),
    ("Drama", "S1", "Mo", 12, 13, date(2035, 9, 21), 25, ""),
    ("Film", "S1", "Fr Sa", 8, 9, LAST_DAY, 20, 16),  # in two rooms at once
    ("Film", "S2", "Fr Sa", 8, 9, LAST_DAY, 20, 16),
)
STUDENTS = {("Botany", "N2"): (55, 45), ("Film", "S1"): (20, 10), ("Film", "S2"): (20, 6)}
"""The seats requested and the students enrolled in a room, where they are not those of one row."""


def expected_report(rooms):
    """Walk through every date and hour. Return the figures of these rooms, and the percentage of each hour."""
    days = [FIRST_DAY + timedelta(days) for days in range((EXAMS - FIRST_DAY).days)]
    days = [day for day in days if day.weekday() < 5 and day != HOLIDAY]
    cells = []
    for day in days:
        weight = 1 / sum(other.weekday() == day.weekday() for other in days)
        open_rooms = [room for room in rooms if (room, day) != ("S2", PAINTING)]
        cells += [(day, hour, room, weight) for hour in range(8, 20) for room in open_rooms]
    used = {}
    for course, room, weekdays, start, end, last_day, limit, enrolled in ROWS:
        for cell in cells:
            day, hour, cell_room, _ = cell
            if cell_room == room and WEEKDAYS[day.weekday()] in weekdays and start <= hour < end and day <= last_day:
                used.setdefault(cell, STUDENTS.get((course, room), (limit, enrolled)))
    known = [cell for cell in used if used[cell][1] != ""]

    def hours(selected):
        return sum(weight for *_, weight in selected)

    def seats_percent(selected, column):
        offered = sum(cell[3] * ROOMS[cell[2]][1] for cell in selected)
        return 100 * sum(cell[3] * used[cell][column] for cell in selected) / offered

    figures = [hours(cells), hours(used), 100 * hours(used) / hours(cells), seats_percent(used, 0), 0]
    figures += [seats_percent(known, 1), 100 * hours(known) / hours(used)]
    grid = []
    for hour in range(8, 20):
        for weekday in range(5):
            available = [cell for cell in cells if (cell[0].weekday(), cell[1]) == (weekday, hour)]
            grid.append(100 * sum(cell in used for cell in available) / len(available))
    return pytest.approx(figures, abs=0.051), pytest.approx(grid, abs=0.051)


def succeed(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


@pytest.fixture(scope="module")
def campus():
    with opened_campus(room_list=ROOM_LIST) as campus:
        breaks = "--pause", f"{HOLIDAY} Holiday", "--pause", f"{EXAMS}..{LAST_DAY} Exams"
        succeed("term", "dates", TERM, FIRST_DAY, LAST_DAY, *breaks)
        lines = ["Course,Section,Room,Hours,Start Date,End Date,Max Enrollment,Current Enrollment"]
        for course, room, days, start, end, last_day, limit, enrolled in ROWS:
            lines.append(f"{course},1,{room},{days} {start}:00-{end}:00,{FIRST_DAY},{last_day},{limit},{enrolled}")
        Path("list.csv").write_text("\n".join(lines))
        succeed("import", "list.csv", "--faculty", 1, "--cross-listed", "--yes")
        Path("exams.csv").write_text(f"Course,Section,Students,Date,Start,End\nArt,1,30,{EXAMS},8:00,20:00\n")
        succeed("import", "exams.csv", "--faculty", 1, "--list", "exams", "--yes")
        succeed("room", "close", "S2", "--on", PAINTING, "--reason", "Paint")
        yield campus


@pytest.fixture
def site(campus, tmp_path, monkeypatch):
    monkeypatch.setattr("ops.web.api.handler_context.ForkedWorkerPool", InlineWorkers)
    return Site(campus.driver, tmp_path)


def grid_cells(rows):
    return [float(cell) for _, *cells in rows for cell in cells]


@pytest.mark.usefixtures("campus")
def test_command_equals_a_calculation_from_the_list():
    for row in succeed("room", "use", "--by", "room", "-o", "json").rows:
        assert list(row.values())[4:] == expected_report([row["room"]])[0], row
    figures, grid = expected_report(["N1", "N2"])
    [north] = succeed("room", "use", "--building", "north", "-o", "json").rows
    assert list(north.values())[2:] == figures
    lines = succeed("room", "use", "--building", "North", "--by", "hour", "-o", "csv").stdout.splitlines()
    assert lines[0] == "hour,MO,TU,WE,TH,FR"
    assert grid_cells(csv.reader(lines[1:])) == grid
    assert "has no building West" in run_command("room", "use", "--building", "West").stderr


@pytest.mark.parametrize(("query", "rooms"), [("", ROOMS), ("&building=%3DSouth", ["S1", "S2"])])
def test_api_equals_a_calculation_from_the_list(site, query, rooms):
    figures, grid = expected_report(rooms)
    report = site.api(f"/utilization?term={TERM}{query}")
    assert list(report["total"].values())[:-1] == figures
    assert [row["room"] for row in report["by_room"]] == list(rooms)
    assert [cell["hours_percent"] for cell in sorted(report["by_hour"], key=lambda cell: cell["hour"])] == grid


def test_page_and_downloads_show_one_building(site):
    figures, grid = expected_report(["S1", "S2"])
    query = f"periodo={TERM}&edificio=%3DSouth"
    site.get(f"/reparto.xlsx?{query}&por=edificio")
    workbook = CalamineWorkbook.from_filelike(BytesIO(site.content))
    sheets = [workbook.get_sheet_by_name(name, load_merged_cells=False) for name in workbook.sheet_names]
    [(_, row), (_, *grid_rows)] = [sheet.to_python() for sheet in sheets]
    assert (row[:2], row[2:]) == (["=South", 2], figures)
    assert [cell for _, *cells in grid_rows for cell in cells] == grid
    assert grid_cells(csv.reader(site.get(f"/reparto.csv?{query}&por=hora").splitlines()[1:])) == grid
    assert f"fill {row[-2]:g} %; their number is known for {row[-1]:g} %" in site.text(f"/reparto?{query}").replace(
        " ;", ";"
    )
    assert site.get(f"/reparto?{query}").count("edificio=%3DSouth&") == 10  # the groupings and the downloads


def test_unknown_building_and_invalid_hours_are_refused(site):
    assert "no building West" in site.get(f"/reparto?periodo={TERM}&edificio=West", 404)
    site.api(f"/utilization?term={TERM}&building=West", 404)
    site.api(f"/utilization?term={TERM}&when=often", 422)
