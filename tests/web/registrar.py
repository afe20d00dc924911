"""Set up terms by command, for the tests of overlapping terms."""

from datetime import date, timedelta
from itertools import count

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from ops.log.local_log import LocalLog
from projections.rooms.domain.years import last_day_of_year, year_name
from tests.process.running_cluster import aulario
from tests.web.client import Upload

FALL = "2026-08-31", "2026-12-18"
OCTOBER = "2026-10-12", "2026-10-30"
SPRING = "2027-01-18", "2027-05-14"
_NUMBERS = count(1)
_YEARS = count()


def room_file(rooms):
    """Return a room list. A room is `NAME` or `BUILDING/NAME`."""
    rows = [room.rpartition("/") for room in rooms]
    return "Room,Building,Seats\n" + "".join(f"{name},{building or 'Campus'},40\n" for building, _, name in rows)


class Registrar:
    """Open separate terms for each test. A closed term's renames still count, so tests also need their own rooms."""

    def __init__(self, site, directory):
        self.site = site
        self._file = directory / "rooms.csv"
        self._opened = []

    def attempt(self, *arguments):
        return aulario(*arguments, "--dir", self.site.cluster.directory)

    def send_rooms(self, term, rooms, *options):
        self._file.write_text(room_file(rooms))
        return self.attempt("term", "open", term, "--rooms", self._file, "--yes", *options)

    def open(self, rooms, dates=(), name=None):
        name = name or f"T{next(_NUMBERS):03}"
        result = self.send_rooms(name, rooms)
        assert result.returncode == 0, result.stderr
        self._opened.append(name)
        if dates:
            self.site.run("term", "dates", name, *dates)
        return name

    def open_year(self, rooms):
        """Open a year that contains FALL and SPRING. Each begins a day earlier, because a name is used only once."""
        first = date(2026, 8, 24) - timedelta(days=next(_YEARS))
        name = self.open(rooms, name=year_name(first))
        self.site.run("term", "rules", name, "--open-to", "operators", "--publish")
        self.site.run("term", "dates", name, first, last_day_of_year(first))
        return name

    def book(self, term, name, when="Mo 8-10", code=0):
        self.site.run("request", name, 1, 0, "--faculty", 1, "--term", term, "--when", when, code=code)

    def history(self):
        return LocalLog(lambda: self.site.cluster.config).current()

    def rooms(self, term):
        return [room.id for room in self.history().terms[term].catalog.current_rooms]

    def send_unchecked(self, request):
        """Send a request as a ZeroMQ client does, and return the reply."""
        return Sender(self.site.cluster.config).send(request, OPERATOR)

    def upload(self, term, rooms, language="en"):
        """Return the page that previews a room list."""
        page = self.site.browse("/periodos", language=language)
        page.fill("#periodo", term)
        page.upload("#archivo", Upload("rooms.csv", room_file(rooms).encode()))
        page.submit()
        return page

    def close_all(self):
        for name in self._opened:
            self.site.run("term", "close", name, "--drop-meetings", "--yes")


def status(site, term):
    rules = site.rows("term", "rules", term)[0]["rules"]
    return rules and (rules["open_to"], rules["published"])
