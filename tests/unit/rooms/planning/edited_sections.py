"""A section, the edits that a registrar makes to it, and the lists that regroup it."""

from tests.unit.rooms.planning.office import HEADER, KEEP, day, ranged

ACCOUNTS = HEADER.replace("\n", ",accounts\n")
NIGHTLY = *KEEP, "--cross-listed"
SUBSTITUTE = "substitute@example.edu"


def row(course, hours, room, students=20, spell=ranged):
    return spell(course, hours, students=students, room=room).replace("\n", ",lecturer@example.edu\n")


LAW = row("Law", "Tu 8-10", "Small")


def send(office, rows, *options):
    return office.send(rows, *(options or NIGHTLY), header=ACCOUNTS)


def timetable(office, course="Art"):
    return [(*each.time, each.rooms, each.people, each.size) for each in office.meetings(course)]


def rooms(office, course="Art", weekday=None):
    meetings = [each for each in office.meetings(course) if weekday in (None, each.day.weekday())]
    return {room for meeting in meetings for room in meeting.rooms}


def sizes(office, course="Art"):
    return {meeting.size for meeting in office.meetings(course)}


EDITS = {
    "cancel": lambda office: office.cancel("Art", day(4)),
    "reschedule": lambda office: office.reschedule("Art", day(5), f"{day(5, 'Fr')} 14-16"),
    "substitute": lambda office: office.change("Art", "--on", day(6), "--account", SUBSTITUTE),
    "enrollment": lambda office: office.change("Art", "--seats", 28),
    "enrollment_of_one_date": lambda office: office.change("Art", "--seats", 80, "--on", day(7)),
    "room": lambda office: office.run("room", "move", "Small", "Large", "--when", "Mo We 8-10", "--reason", "ramp"),
}
OTHER_EDITS = {
    "hours": lambda office: office.change("Art", "--when", "Mo We 10-12"),
    "title": lambda office: office.change("Art", "--detail", "title=Drawing"),
    "room_of_one_date": lambda office: office.run(
        "room", "move", "Small", "Large", "--on", day(8), "--reason", "visit"
    ),
    "closure": lambda office: office.run("room", "close", "Small", "--on", day(8), "--move", "--reason", "repairs"),
}


def edit_everything(office):
    for edit in EDITS.values():
        edit(office)


REGROUPINGS = {
    "divided": (row("Art", "Mo We 8-10", "Small"), row("Art", "Mo 8-10", "Small") + row("Art", "We 8-10", "Medium")),
    "joined": (row("Art", "Mo 8-10", "Small") + row("Art", "We 8-10", "Medium"), row("Art", "Mo We 8-10", "Small")),
    "cross_listed": (
        row("Art", "Mo We 8-10", "Small"),
        row("Art", "Mo We 8-10", "Small") + row("Bio", "Mo We 8-10", "Small", 5),
    ),
}
