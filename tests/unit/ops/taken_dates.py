"""A class that is imported although its room is taken on two of its twelve dates."""

from pathlib import Path

from tests.laws.campus import TERM, opened_campus, run_command
from tests.laws.timetable import read_timetable

ANA = "ana@example.edu"
ROOMS = "Room,Seats\nHall,200\nAnnex,210\nElm,40\n"
DATES = "Hall, September 4 to 6, September 13 to 25 and October 2 to 11; Annex, September 27; no room, September 11"


def run(*words, status=0):
    outcome = run_command(*words)
    assert outcome.status == status, outcome
    return outcome


def row(hours="Tu Th 10-12", students=150, room="Hall"):
    return f"Chemistry,A,{students},{hours},{room},{ANA}"


def send(*rows, options=()):
    Path("list.csv").write_text("\n".join(["Course,Section,Students,Hours,Room,accounts", *rows]))
    return run_command("import", "list.csv", "--faculty", 1, "--keep-rooms", "--yes", *options)


def take_dates():
    """Close Hall on September 11 and 27. Annex is free only on the second date."""
    run("room", "close", "Annex", "--on", "2035-09-11", "--reason", "repairs")
    for day in ("2035-09-11", "2035-09-27"):
        run("room", "close", "Hall", "--on", day, "--move", "--allow-unplaced", "--reason", "painting")


def empty_campus():
    return opened_campus(room_list=ROOMS)


def import_around_taken_dates(campus):
    take_dates()
    assert send(row()).status == 1
    return chemistry(campus)


def chemistry(campus):
    return [booking for booking in campus.history.bookings(TERM) if booking.program == "Chemistry"][-1]


def meetings(campus):
    """Return each meeting's section, day, hours and rooms."""
    return sorted((each.section, str(each.day), each.hours, each.rooms) for each in read_timetable(campus.history))
