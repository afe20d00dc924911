"""Internal: decide which bookings a list covers, so that they are missing if it has no row for them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property

from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import Origin
from projections.rooms.planning.changed_meanings import source_key
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.regrouping import Section
from projections.rooms.planning.row_dates import is_short_event
from projections.rooms.planning.row_pairing import ListRow
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.planning.unstated_fields import is_in_exam_list


class ListCoverage:
    """The faculties and the kind of a list, and the sections whose rows could not be read."""

    def __init__(self, requests: Sequence[ImportedRequest], rows: Sequence[ListRow], context: ListContext) -> None:
        self._rows, self._context = rows, context
        self.faculty_ids = {request.faculty_id for request in requests}
        self.faculty_ids.update(faculty_id for request in requests for faculty_id, _ in request.members)
        self._faculty_ids_by_unclear_section = defaultdict[str, list[int | None]](list)
        for faculty_id, name in context.unclear:
            self._faculty_ids_by_unclear_section[name].append(faculty_id)
            if faculty_id is not None:
                self.faculty_ids.add(faculty_id)

    def covers_section(self, section: Section) -> bool:
        faculty_id, name = section
        unclear = self._faculty_ids_by_unclear_section.get(name_key(name), ())
        return faculty_id in self.faculty_ids and {faculty_id, None}.isdisjoint(unclear)

    def covers_activity(self, origin: Origin) -> bool:
        """Lists of classes and of exams say nothing about each other. Call this after pairing the rows."""
        return self._is_class_list == (origin.is_beside_classes or not is_short_event(origin.times))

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

    @cached_property
    def _unclear_by_source(self) -> dict[str, tuple[int | None, str]]:
        return {source_key(*key, is_short=is_short): key for key in self._context.unclear for is_short in (False, True)}

    @cached_property
    def _is_class_list(self) -> bool | None:
        """True for a list with weekly rows, False for a list of exams, and None if the rows do not show its kind."""
        if any(not is_short_event(row.origin.times) for row in self._rows):
            return True
        # Only a class list's short courses remain if its weekly rows are all unclear.
        for row in self._rows:
            if is_in_exam_list(row) or row.booking is None or not row.booking.origin.is_beside_classes:
                return False
        return None
