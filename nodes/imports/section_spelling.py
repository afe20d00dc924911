"""Recognize sections that were imported before under another spelling.

A spreadsheet turns section `01` into `1`, and people retype `A` as `a`. Transaction ids are derived from the exact text
of a row, so such a file would otherwise request every room a second time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import TypeAlias

from nodes.imports.request_rows import ParsedRequestRow
from projections.rooms.domain.name_matching import name_key, without_optional_zeros
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.state.write_model import WriteModel

_Name: TypeAlias = tuple[str, str]
"""A program and a section, exactly as written."""

_Key: TypeAlias = tuple[int, str, str]


def _key(faculty_id: int, program: str, group: str) -> _Key:
    """Return a key that ignores zeros in a program's name, and also case and accents in a section's."""
    return faculty_id, without_optional_zeros(program), name_key(group)


def with_known_spellings(
    requests: Sequence[ImportedRequest], inventory: WriteModel, term: str
) -> Sequence[ImportedRequest]:
    """Return the requests, with each section spelled as in its existing allocations, and transaction ids to match.

    Spellings that both occur in the file, or both have rooms, denote different sections and are left alone.
    """
    if term not in inventory.terms:
        return requests
    confirmed_requests = dict(inventory.confirmed(inventory.terms[term]))
    allocated, listed = defaultdict[_Key, set[_Name]](set), defaultdict[_Key, set[_Name]](set)
    for (faculty_id, _), outcome in confirmed_requests.items():
        name = inventory.programs[faculty_id, outcome.program_id], outcome.fit.group
        allocated[_key(faculty_id, *name)].add(name)
    keys = []
    for request in requests:
        name = request.program, (request.fit or ANY).group
        keys.append(_key(request.faculty_id, *name))
        listed[keys[-1]].add(name)
    ids, respelled = TransactionIds(term), []
    for request, key in zip(requests, keys, strict=True):
        is_respelled = len(listed[key]) == len(allocated[key]) == 1 and listed[key] != allocated[key]
        if is_respelled and (request.faculty_id, request_id_of(request.transaction_id)) not in confirmed_requests:
            [(program, group)] = allocated[key]
            requirements = request.fit and request.fit._replace(group=group)
            parsed_row = ParsedRequestRow(request.faculty_id, program, request.classrooms, request.labs, requirements)
            request = request._replace(transaction_id=ids.id_of(parsed_row), program=program, fit=requirements)
        respelled.append(request)
    return respelled
