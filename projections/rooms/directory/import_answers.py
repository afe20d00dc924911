"""The answers that imports keep for later lists, and their limits."""

import json
from collections import Counter
from collections.abc import Sequence
from typing import Final

from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.event_declarations import stored_fields

MEANINGS_MAX: Final = 800
TITLES_MAX: Final = 2_000
ANSWERS_BYTES_MAX: Final = 48_000
"""The size of one header's answers as JSON, so that they fit in one message and one event."""

HEADERS_PER_FACULTY_MAX: Final = 20
NAMED_HEADERS_PER_FACULTY_MAX: Final = 200
"""The limit for answers under lists' names. It is higher, because lists with the same titles do not share a record."""

TABLES_MAX: Final = 12

ROOM_LISTS: Final = 0
"""The faculty id of the answers for room lists. No faculty has it, so only operators can change them."""


def has_answers(record: ImportAnswersSaved | None) -> bool:
    """Return whether a user chose any of a record's contents."""
    return record is not None and bool(record.columns or record.meanings or record.week_numbers)


def are_within_limits(record: ImportAnswersSaved) -> bool:
    has_few_items = len(record.meanings) <= MEANINGS_MAX and len(record.titles) <= TITLES_MAX
    return has_few_items and len(json.dumps(stored_fields(record))) <= ANSWERS_BYTES_MAX


def with_saved_answers(records: Sequence[ImportAnswersSaved], new: ImportAnswersSaved) -> list[ImportAnswersSaved]:
    """Return the kept answers after an event, newest first. A faculty with too many headers loses its oldest."""
    result = [new] if has_answers(new) or new.tables else []
    counts = Counter((_limit_group(new), faculty_id) for faculty_id in (new.faculty_ids if result else ()))
    for record in records:
        is_replaced = (record.header, record.list_name) == (new.header, new.list_name)
        remaining = sorted(set(record.faculty_ids).difference(new.faculty_ids if is_replaced else ()))
        group = _limit_group(record)
        counts.update((group, faculty_id) for faculty_id in remaining)
        limit = HEADERS_PER_FACULTY_MAX if record.list_name is None else NAMED_HEADERS_PER_FACULTY_MAX
        faculty_ids = tuple(faculty_id for faculty_id in remaining if counts[group, faculty_id] <= limit)
        if faculty_ids:
            result.append(record._replace(faculty_ids=faculty_ids))
    return result


def _limit_group(record: ImportAnswersSaved) -> tuple[bool, bool]:
    """Every list leaves a table. Those are counted separately, so that they displace no answers."""
    return has_answers(record), record.list_name is None
