"""A spring term with a few sections, and the public pages and calendars that students get for it."""

from urllib.parse import urlencode

from icalendar import Calendar
from selectolax.lexbor import LexborHTMLParser

from projections.rooms.commands import SetTermRules
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.spring_campus import OPERATOR, TERM, SpringCampus
from tests.web.client import Element
from tests.web.public_site import PublicSite


class StudentCampus(SpringCampus):
    """Today is Wednesday, March 10. No room has more than 60 seats."""

    def __init__(self, directory, **settings):
        super().__init__()
        self.site = PublicSite(self, directory, **settings)
        self._program_ids = {}

    def do(self, command):
        batch_count = len(self.batches)
        result = super().do(command)
        assert len(self.batches) > batch_count, result
        return result

    def add(self, name, *hours, transaction_id=None, term=TERM, is_imported=True, accept=True, **fields):
        """Request a room for a section such as `Algebra A`, as an import does."""
        program, _, group = name.rpartition(" ")
        fit = Requirements(hours=parse_meeting_times(hours), group=group, **fields)
        if is_imported:
            fit = fit._replace(origin=Origin.of(fit).to_stored())
        program_id = self._program_ids.setdefault(program, len(self._program_ids) + 1)
        fields = {"term": term, "program": program, "program_id": program_id, "fit": fit, "accept": accept}
        return self.reserve(transaction_id or name, 1, 0, **fields)

    def publish(self, is_published=True, term=TERM):
        self.do(SetTermRules(f"p{len(self.batches)}", term, OPERATOR, published=is_published))

    def get(self, path, headers=None, **query):
        return self.site.send(f"/horario{path}?{urlencode(query, doseq=True)}", **headers or {})

    def week(self, *sections, **query):
        return parse(self.get("/semana", grupo=sections, **query))

    def search(self, text, *sections):
        return parse(self.get("/buscar", q=text, grupo=sections))

    def follow(self, link):
        return parse(self.site.send(link["href"]))

    def events(self, *sections, **query):
        """Return the events of a calendar, in order of time."""
        reply = self.get("/semana.ics", grupo=sections, **query)
        assert reply.status == 200, reply.text
        return sorted(Calendar.from_ical(reply.text).walk("VEVENT"), key=lambda event: event.start)


def parse(reply):
    return Element(LexborHTMLParser(reply.text).root)
