"""Decide which bookings a list covers, so that they are missing if it has no row for them."""

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property

from projections.rooms.domain.name_matching import name_key
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.changed_meanings import source_key
from projections.rooms.planning.matching.regrouping import Section, sections_of
from projections.rooms.planning.term_bookings import TermBooking


class ListCoverage:
    """The faculties of a list, and the sections whose rows could not be read.

    A row that needs no room covers only its own section, because its faculty's classes may come from another file.
    """

    def __init__(self, requests: Sequence[ImportedRequest], context: ListContext) -> None:
        self._context = context
        self.faculty_ids = {request.faculty_id for request in requests}
        self.faculty_ids.update(faculty_id for request in requests for faculty_id, _ in request.members)
        self._crns_by_roomless_section = defaultdict[tuple[int | None, str], set[str]](set)
        for faculty_id, name, crn in context.roomless_sections:
            key = faculty_id, name_key(name)
            # A release that the sender may not make would stop the whole import. An unclear row releases nothing.
            if context.faculty_ids is None or faculty_id in context.faculty_ids or key in context.unclear:
                self._crns_by_roomless_section[key].add(crn)
        self._faculty_ids_by_unclear_section = defaultdict[str, list[int | None]](list)
        for faculty_id, name in context.unclear:
            self._faculty_ids_by_unclear_section[name].append(faculty_id)
            if faculty_id is not None and (faculty_id, name) not in self._crns_by_roomless_section:
                self.faculty_ids.add(faculty_id)

    def includes_booking(self, booking: TermBooking) -> bool:
        """Return whether the list has a booking's faculty, or a row of its first section that needs no room."""
        return booking.request.faculty_id in self.faculty_ids or self.has_roomless_row(booking, sections_of(booking)[0])

    def has_roomless_row(self, booking: TermBooking, section: Section) -> bool:
        """Return whether the list says that a section of a booking needs no room."""
        faculty_id, name = section
        crns = self._crns_by_roomless_section.get((faculty_id, name_key(name)), ())
        # In a list without section numbers, a course's online class differs from its others only in the CRN.
        row_id = booking.origin.row_id if name == booking.names[0] else ""
        return any(not crn or not row_id or crn == row_id for crn in crns)

    def includes_all_members(self, booking: TermBooking) -> bool:
        return all(map(self._includes_section, sections_of(booking)))

    def covers_section(self, section: Section) -> bool:
        faculty_id, name = section
        unclear = self._faculty_ids_by_unclear_section.get(name_key(name), ())
        return self._includes_section(section) and {faculty_id, None}.isdisjoint(unclear)

    def unclear_keys(self, booking: TermBooking) -> list[tuple[int | None, str]]:
        """Return the entries of `ListContext.unclear` whose rows may stand for a booking."""
        if not self._context.unclear or not booking.is_active:
            return []
        # A meaning may have given the booking another name than its row has now.
        keys = [
            self._unclear_by_source[source] for source in booking.origin.sources if source in self._unclear_by_source
        ]
        for name in booking.names:
            for faculty_id in self._faculty_ids_by_unclear_section.get(name_key(name), ()):
                if faculty_id is None or booking.belongs_to(name, faculty_id):
                    keys.append((faculty_id, name_key(name)))
        return list(dict.fromkeys(keys))

    def _includes_section(self, section: Section) -> bool:
        faculty_id, name = section
        return faculty_id in self.faculty_ids or (faculty_id, name_key(name)) in self._crns_by_roomless_section

    @cached_property
    def _unclear_by_source(self) -> dict[str, tuple[int | None, str]]:
        return {source_key(*key, is_short=is_short): key for key in self._context.unclear for is_short in (False, True)}
