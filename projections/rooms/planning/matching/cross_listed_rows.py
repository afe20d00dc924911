"""Build the row of a cross-listed class of which a list has only some sections."""

from collections.abc import Collection, Sequence

from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.enrolled_counts import counts_by_name, enrolled_counts
from projections.rooms.domain.instructors import combined_times, with_instructors
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.section_titles import (
    OTHER_TITLES,
    format_other_titles,
    other_titles,
    section_title,
    with_other_titles,
)
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.regrouping import Section, sections_of
from projections.rooms.planning.matching.row_changes import ACCOUNTS, DETAILS
from projections.rooms.planning.term_bookings import TermBooking


def merge_cross_listed_rows(rows: Sequence[ListRow], booking: TermBooking) -> ListRow:
    """Return one row for a cross-listed class. The sections that these rows do not mention keep their students."""
    lead, old = rows[0], booking.origin
    members = dict(zip(booking.names, old.members, strict=False))
    for row in rows if members else ():
        own_members = row.origin.members or ((row.request.faculty_id, row.origin.seats),)
        for name, (faculty_id, seats) in zip(row.names, own_members, strict=False):
            members[name] = faculty_id, seats if row.request.has_stated_field("seats") else members[name][1]
    enrollments = [seats for _, seats in members.values()]
    if members and old.seats >= sum(seats for _, seats in old.members):
        seats = min(sum(enrollments), SEATS_MAX)
    else:  # the sum was capped at the size of an earlier room, or an earlier release did not record its parts
        seats = max(old.seats, *(row.origin.seats for row in rows))
    requirements, first = lead.request.requirements, booking.request.requirements
    # A class has the title and other details of its first member, so no other member changes them.
    is_first = lead.names[0] == booking.names[0]
    accounts = {account for row in rows for account in row.request.requirements.accounts}
    instructors = [row.request.requirements for row in rows]
    changes_accounts = True
    if {name for row in rows if row.request.has_stated_field(ACCOUNTS) for name in row.names} != set(booking.names):
        # The class does not record which section gave each account, so a part of its sections can only add some.
        changes_accounts = not accounts.issubset(booking.outcome.fit.accounts)
        accounts.update(booking.outcome.fit.accounts)
        instructors.append(booking.outcome.fit)
    requirements = with_instructors(requirements, combined_times(instructors), accounts)._replace(
        seats=seats,
        needs=tuple(dict.fromkeys((*first.needs, *(need for row in rows for need in row.request.requirements.needs)))),
        group=first.group,
        also=first.also,
        details=requirements.details if is_first else (),
    )
    stated = lead.request.stated
    if stated is not None:
        stated = frozenset(field for field in stated if is_first or not field.startswith(DETAILS)) | {"seats"}
    if listed_titles := _listed_titles(rows):
        current = booking.outcome.fit
        titles = other_titles(current) | listed_titles
        # The class's title may come from another list, and decides which of the others differ.
        details = dict(current.details) | dict(requirements.details)
        text = format_other_titles(requirements._replace(details=tuple(details.items())), titles)
        requirements = with_other_titles(requirements, text)
        stated = stated and stated | {DETAILS + OTHER_TITLES}
    request = lead.request._replace(
        faculty_id=booking.request.faculty_id, program=booking.request.program, fit=requirements, stated=stated
    )
    request = request._replace(
        room=max(row.request.room for row in rows), keeps_room=any(row.request.keeps_room for row in rows)
    )
    values = Origin.of(requirements)
    counts = counts_by_name(booking.names, old.enrolled)
    for row in rows:
        counts |= counts_by_name(row.names, row.origin.enrolled)
    origin = old._replace(
        times=lead.origin.times,
        seats=seats,
        needs=values.needs,
        details=values.details,
        accounts=values.accounts if changes_accounts else old.accounts,
        members=tuple(members.values()),
        room=max(row.origin.room for row in rows),
        rooms_kept=lead.origin.rooms_kept,
        meanings=lead.origin.meanings,
        enrolled=enrolled_counts(*map(counts.get, booking.names)),
    )
    return ListRow(lead.index, request, booking.names, origin, booking)


def _listed_titles(rows: Sequence[ListRow]) -> dict[str, str]:
    titles = {}
    for row in rows:
        requirements = row.request.requirements
        if requirements.title or row.request.has_detail_column("title"):
            titles.update({name: section_title(requirements, name) for name in row.names})
    return titles


def row_of_booking(booking: TermBooking, index: int) -> ListRow:
    """Return the row that a booking had when it was last imported."""
    current = booking.outcome.fit
    kept = {
        name: getattr(current, name) for name in ("seats", "needs", "wishes", "group", "also", "details", "term_start")
    }
    request = booking.request._replace(fit=booking.origin.times._replace(**kept), stated=frozenset(("seats", "dates")))
    return ListRow(index, request._replace(room=booking.origin.room), booking.names, booking.origin)


def without_members(row: ListRow, members: Collection[Section], listed: Sequence[ListRow]) -> ListRow:
    """Return the row of a whole class without some of its members. `listed` are the rows of those that stay."""
    request = row.request
    origin = row.origin
    requirements = request.requirements
    sections = sections_of(row)
    positions = [position for position, section in enumerate(sections) if section not in members]
    names = tuple(row.names[position] for position in positions)
    sizes = tuple(origin.members[position] for position in positions if origin.members)
    seats = min(origin.seats, sum(seats for _, seats in sizes)) if sizes else origin.seats
    titles = other_titles(requirements)
    if positions[0] > 0:  # the next member names the class
        program, _, group = names[0].rpartition(" ") if requirements.group and " " in names[0] else (names[0], "", "")
        details = tuple(pair for pair in requirements.details if pair[0] == "instructor")
        if names[0] in titles:
            details += (("title", titles[names[0]]),)
        own = ImportedRequest(
            0, "", sections[positions[0]][0], program, 0, 0, Requirements(group=group, details=details)
        )
        own = next((each.request for each in listed if each.names[0] == names[0]), own)
        request = request._replace(
            transaction_id=derive_next_id(request.transaction_id), faculty_id=own.faculty_id, program=own.program
        )
        requirements = requirements._replace(group=own.requirements.group, details=own.requirements.details)
        origin = origin._replace(name="")
    row_id, *further_ids = map(origin.id_of_member, positions)
    origin = origin._replace(row_id=row_id, further_ids=tuple(further_ids) if any(further_ids) else ())
    origin = origin._replace(enrolled=enrolled_counts(*map(counts_by_name(row.names, origin.enrolled).get, names)))
    requirements = requirements._replace(seats=seats, also=names[1:], name=origin.name)
    request = request._replace(fit=with_other_titles(requirements, format_other_titles(requirements, titles)))
    return ListRow(row.index, request, names, origin._replace(members=sizes if names[1:] else ()))
