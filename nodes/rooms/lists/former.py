"""Find allocations made for rows that have been edited since the file was imported."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.meeting_times import Hours, do_meet
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.state.inventory import Inventory
from projections.rooms.state.term import Term, TransactionKey

Group: TypeAlias = tuple[int, int | None, str]
"""A section, identified by faculty id, program id and section name."""


class ImportedRequest(NamedTuple):
    """A request read from an import file.

    Its `transaction_id` is derived from the term and the row's content, so importing a file again is idempotent.
    """

    line: int
    transaction_id: str
    faculty_id: int
    program: str
    classrooms: int
    labs: int
    fit: Requirements | None = None


class SupersededAllocation(NamedTuple):
    """A section's allocation with meeting times that no longer matches any row of the import file."""

    transaction_id: str
    faculty_id: int
    hours: Hours
    rooms: Sequence[str]


def rooms_not_in_list(
    asked: Container[TransactionKey], inventory: Inventory, term: Term
) -> Mapping[Group, Sequence[SupersededAllocation]]:
    """Return the confirmed allocations with meeting times, by section, except those of the requests in `asked`."""
    by_section = defaultdict[Group, list[SupersededAllocation]](list)
    for faculty_id, request_id, program_id, positions, is_held, hours in inventory.allocations(term):
        if hours and not is_held and (faculty_id, request_id) not in asked:
            outcome = inventory.finished(faculty_id, request_id)
            assert outcome is not None, "an allocation's outcome is retained until its term is closed"
            former = SupersededAllocation(
                transaction_id_of(request_id), faculty_id, hours, term.catalog.names(positions)
            )
            by_section[faculty_id, program_id, outcome.fit.group].append(former)
    return dict(by_section)


def former_by_wish(
    former: Sequence[SupersededAllocation], new: Sequence[ImportedRequest]
) -> Mapping[str, Sequence[SupersededAllocation]]:
    """Return the earlier allocations that each new request of a section replaces, by transaction id.

    If there are more earlier allocations than new requests, some may come from another file. In that case only those
    that overlap a new request in time are replaced, because a section cannot be in two rooms at once.
    """
    if len(former) > len(new):
        fits = [request.fit or ANY for request in new]
        former = [old for old in former if any(fit.group and do_meet(old.hours, fit.times) for fit in fits)]
    return {request.transaction_id: own for index, request in enumerate(new) if (own := former[index :: len(new)])}
