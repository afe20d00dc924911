"""Parse rows that are sent to the API."""

from datetime import date

import msgspec

from ops.lists.list_options import TermDetails
from ops.services.imports.section_list_parser import SectionList, parse_section_list
from projections.rooms.domain.term_calendar import TermCalendar

FALL = TermDetails(TermCalendar(date(2030, 9, 2), date(2030, 12, 20)))
ROW = {"faculty": 1, "program": "Art", "group": "A", "hours": "Mo 8-10"}


def parse(*rows):
    return parse_section_list(msgspec.convert({"sections": rows}, SectionList).sections, "2030-2", {1: "Science"}, FALL)
