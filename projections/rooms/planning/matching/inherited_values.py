"""Give a row's new request the values of the bookings that it replaces."""

from collections.abc import Sequence
from dataclasses import replace

from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.enrolled_counts import EnrolledCounts, counts_by_name, enrolled_counts
from projections.rooms.domain.origin import KEPT, Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.section_titles import OTHER_TITLES
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.regrouping import sections_of
from projections.rooms.planning.matching.row_changes import DETAILS
from projections.rooms.planning.matching.unstated_fields import kept_values, with_kept_meanings
from projections.rooms.planning.term_bookings import TermBooking


def with_kept_values(row: ListRow, bookings: Sequence[TermBooking]) -> ListRow:
    """Return a row with the values that its list does not state, and on which the bookings that it replaces agree."""
    values = kept_values(row, bookings[0])
    for booking in bookings[1:]:
        other = kept_values(row, booking)
        values = {name: value for name, value in values.items() if other.get(name) == value}
    listed = row.request.requirements
    is_stated = row.request.has_stated_field
    if not is_stated("seats"):
        row = _with_kept_enrollments(row, bookings)
        values["seats"] = row.origin.seats
    if old := next((booking.outcome.fit for booking in bookings if booking.names[0] == row.names[0]), None):
        values["wishes"] = listed.wishes if is_stated("wishes") else listed.wishes or old.wishes
        details = {name: text for name, text in old.details if not is_stated(DETAILS + name)}
        if row.request.has_detail_column(OTHER_TITLES) or not row.names[1:]:
            details.pop(OTHER_TITLES, None)
        values["details"] = tuple(sorted((details | dict(listed.details)).items()))
    counts = [values.pop(name, None) for name in ("classrooms", "labs")]
    request = row.request._replace(fit=row.request.requirements._replace(**values))
    if None not in counts:
        request = request._replace(classrooms=counts[0], labs=counts[1])
    new = Origin.of(request.requirements)
    origin = row.origin._replace(times=new.times, seats=new.seats, needs=new.needs, details=new.details)
    origin = origin._replace(enrolled=_kept_counts(row, bookings))
    if not origin.has_kept_rooms and any(booking.origin.has_kept_rooms for booking in bookings):
        # Otherwise the next import would join the parts of a section that meets in several rooms.
        origin = origin._replace(room=request.room, rooms_kept=origin.rooms_kept and KEPT)
    return ListRow(row.index, request, row.names, with_kept_meanings(origin, row, bookings[0]))


def with_origin(request: ImportedRequest, requirements: Requirements, origin: Origin) -> ImportedRequest:
    """Return a new request. A question stays with the booking that it was asked about."""
    origin = origin._replace(question=())
    return request._replace(fit=requirements._replace(origin=origin.to_stored()))


def _kept_counts(row: ListRow, bookings: Sequence[TermBooking]) -> EnrolledCounts:
    counts: dict[str, int] = {}
    for booking in bookings:
        counts |= counts_by_name(booking.names, booking.origin.enrolled)
    counts |= counts_by_name(row.names, row.origin.enrolled)
    return enrolled_counts(*map(counts.get, row.names))


def _with_kept_enrollments(row: ListRow, bookings: Sequence[TermBooking]) -> ListRow:
    sizes: dict[str, int] = {}
    for booking in sorted(bookings, key=lambda each: each.outcome.fit.seats):
        own_sizes = [seats for _, seats in booking.origin.members] or [booking.outcome.fit.seats]
        sizes.update(zip(booking.names, own_sizes, strict=False))
    members = tuple((faculty_id, sizes.get(name, 0)) for faculty_id, name in sections_of(row))
    # A class with the same members keeps its size, which may differ from their sum after an edit by hand.
    totals = [
        booking.outcome.fit.seats
        for booking in bookings
        if booking.names[1:] == row.names[1:] and not sizes.keys() - booking.names
    ]
    seats = max(totals, default=min(sum(seats for _, seats in members), SEATS_MAX))
    return replace(row, origin=row.origin._replace(seats=seats, members=members if members[1:] else ()))
