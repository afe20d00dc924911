"""Recognize sections that were imported before under another spelling.

A spreadsheet turns section `01` into `1`, and people retype `A` as `a`. Transaction ids are derived from the exact text
of a row, so such a file would otherwise request every room a second time.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import TypeAlias

from projections.rooms.domain.name_matching import name_key, without_optional_zeros
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.term_bookings import TermBooking

_Name: TypeAlias = tuple[int, str, str]
"""A faculty id, a program and a section."""


def _spelling_key(faculty_id: int, program: str, group: str) -> _Name:
    """Return a key that ignores zeros in a program's name, and also case and accents in a section's."""
    return faculty_id, without_optional_zeros(program), name_key(group)


def with_known_spellings(
    requests: Sequence[ImportedRequest], bookings: Sequence[TermBooking], term: str
) -> Sequence[ImportedRequest]:
    """Return the requests, with each section spelled as in its existing allocations, and transaction ids to match.

    Spellings that both occur in the file, or both have rooms, denote different sections and are left alone.
    """
    booked_requests = [booking.request for booking in bookings if booking.is_active]
    listed_names = set(map(_section_identity, requests))
    booked_names = set(map(_section_identity, booked_requests))
    if not (listed_names - booked_names and booked_names - listed_names):
        return requests
    listed = defaultdict[_Name, list[_Name]](list)
    booked = defaultdict[_Name, list[_Name]](list)
    for names, spellings in ((listed_names, listed), (booked_names, booked)):
        for name in names:
            spellings[_spelling_key(*name)].append(name)
    known = {names[0]: booked[key][0] for key, names in listed.items() if len(names) == len(booked[key]) == 1}
    ids = TransactionIds(term)
    respelled = []
    booked_keys = {request.key for request in booked_requests}
    for request in requests:
        name = _section_identity(request)
        if known.get(name, name) != name and request.key not in booked_keys:
            _, program, group = known[name]
            requirements = request.fit and request.fit._replace(group=group)
            transaction_id = ids.id_of((request.faculty_id, program, *request.room_counts, requirements))
            request = request._replace(transaction_id=transaction_id, program=program, fit=requirements)
        respelled.append(request)
    return respelled


def _section_identity(request: ImportedRequest) -> _Name:
    return request.faculty_id, request.program, request.requirements.group
