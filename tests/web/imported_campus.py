"""A term that the real commands fill from lists, and what its students can add and subscribe to."""

from contextlib import contextmanager
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

from icalendar import Calendar

from tests.laws.campus import FIRST_DAY, NEW_VERSION, TERM, opened_campus, run_command
from tests.unit.rooms.planning.office import Office
from tests.web.public_site import PublicSite
from tests.web.student_campus import parse

HEADER = "CRN,Course,Section,Students,Hours\n"
EXAM_HEADER = "CRN,Course,Section,Students,Date,Time\n"
ROOM_LIST = "Room,Seats,Type\n" + "".join(f"R{number},60,room\n" for number in range(1, 7)) + "Lab,40,lab\n"


class ImportedCampus(Office):
    """The term T has six weeks from Monday, September 3, 2035. No room has more than 60 seats."""

    def __init__(self, campus, directory):
        super().__init__(campus)
        self.site = PublicSite(campus.driver, directory, term=TERM)

    def import_rows(self, *rows, header=HEADER, faculty=1, options=()):
        """Import a complete list, and return the transaction id of each row."""
        Path("list.csv").write_text(header + "".join(f"{row}\n" for row in rows))
        faculty_option = () if "Faculty" in header else ("--faculty", faculty)
        words = "import", "list.csv", *faculty_option, "--yes", "-o", "json", "--release-missing", *NEW_VERSION
        outcome = run_command(*words, *options)
        self.results = outcome.rows
        assert self.results and all(each["change"] != "conflicting" for each in self.results), outcome
        return [each["transaction_id"] for each in self.results]

    def import_exams(self, *rows, **settings):
        return self.import_rows(*rows, header=EXAM_HEADER, options=("--list", "exams"), **settings)

    def get(self, path, **query):
        return self.site.send(f"/horario{path}?{urlencode(query, doseq=True)}")

    def offered_keys(self, text):
        """Return the key of each *Add* button in a search, sorted."""
        links = parse(self.get("/buscar", q=text)).find_all(".add-class")
        return sorted({parse_qs(urlsplit(link["href"]).query)["grupo"][-1] for link in links})

    def heading(self, address):
        return parse(self.get("/semana", grupo=address)).text("h1")

    def starts(self, address):
        """Return the start of each meeting in a calendar, in order."""
        reply = self.get("/semana.ics", grupo=address)
        assert reply.status == 200, reply.text
        events = Calendar.from_ical(reply.text).walk("VEVENT")
        return sorted(event.start for event in events if event.get("status") != "CANCELLED")

    def week_of(self, address, week=6):
        """Return the weekday and hour of each meeting that a calendar has in one week of the term."""
        starts = (start for start in self.starts(address) if (start.date() - FIRST_DAY).days // 7 == week - 1)
        return [f"{start:%a}"[:2] + f" {start.hour}" for start in starts]


@contextmanager
def opened_imported_campus(directory):
    with opened_campus(room_list=ROOM_LIST) as campus:
        yield ImportedCampus(campus, directory)
