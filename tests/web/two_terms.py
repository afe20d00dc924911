"""A cluster with Fall and Spring, and a gap between them. Years concern every term, so tests cannot share one."""

import asyncio
from contextlib import contextmanager
from urllib.parse import urlencode

import aulario
from ops.web.actions.commands import CommandSender
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

SETTINGS = {"AULARIO_NOW": "2026-11-04 07:00", "AULARIO_TERM": "Fall"}
DATES = {"Fall": ("2026-08-31", "2026-12-18"), "Spring": ("2027-01-18", "2027-05-07")}
YEAR = "Year 2026-08-31"
ROOMS = "Room,Building,Seats\nAsh,North,40\nElm,North,40\nOak,South,40\nFir,South,10\n"


@contextmanager
def site_with_two_terms(directory):
    with in_process_cluster(directory / "c", faculties=1, settings=SETTINGS) as cluster:
        site = Site(cluster)
        open_two_terms(site)
        yield site


def open_two_terms(site):
    """Algebra meets in Ash on Mondays of Fall, which is published. Chemistry does on Tuesdays of Spring, a draft."""
    for term, status in (("Fall", "everyone"), ("Spring", "operators")):
        open_term(site, term, *DATES[term])
        site.run("term", "rules", term, "--open-to", status)
    import_courses(site, "Fall", "Algebra,A,30,Mo 8-10,Ash")
    import_courses(site, "Spring", "Chemistry,A,30,Tu 8-10,Ash")


def open_term(site, term, first, last):
    rooms = site.cluster.directory.parent / "rooms.csv"
    rooms.write_text(ROOMS)
    site.run("term", "open", term, "--rooms", rooms, "--yes")
    site.run("term", "dates", term, first, last)


def import_courses(site, term, *rows):
    courses = site.cluster.directory.parent / "courses.csv"
    courses.write_text("\n".join(("Course,Section,Students,Hours,Room", *rows)))
    site.run("import", courses, "--term", term, "--faculty", 1, "--keep-rooms", "--whole-term", "--yes")


def close_the_year_while_it_is_opened(site, monkeypatch):
    """Let a colleague close the year before a page sends the next command of its opening."""
    send = CommandSender.send_admin_command

    async def send_before_the_colleague(self, *arguments):
        monkeypatch.setattr(CommandSender, "send_admin_command", send)
        answer = await send(self, *arguments)
        await asyncio.to_thread(site.run, "term", "close", YEAR, "--drop-meetings", "--yes")
        return answer

    monkeypatch.setattr(CommandSender, "send_admin_command", send_before_the_colleague)


def closure_form(action, rooms, term="Fall", **fields):
    query = {"periodo": term, "accion": action, "aula": rooms, "motivo": "new roof", **fields}
    return f"/aulas/corregir?{urlencode(query, doseq=True)}"


def book(site, name, term, when, *rooms, **options):
    """Ask for a room, which must be the named one if there is one, and return the status."""
    with aulario.connect(site.cluster.directory) as client:
        return client.book(name, faculty=1, term=term, when=when, needs=rooms, **options).status


def days_in(site, room, name):
    """Return the dates on which a program meets in a room."""
    with aulario.connect(site.cluster.directory) as client:
        meetings = [meeting for booking in client.bookings(program=name) for meeting in booking.meetings]
    return [str(meeting.start.date()) for meeting in meetings if meeting.room == room]
