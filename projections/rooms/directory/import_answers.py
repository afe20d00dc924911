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
TABLES_MAX: Final = 12

ROOM_LISTS: Final = 0
"""The faculty id of the answers for room lists. No faculty has it, so only operators can change them."""


def has_answers(record: ImportAnswersSaved | None) -> bool:
    """Return whether a user chose any of a record's contents."""
    return record is not None and bool(record.columns or record.meanings)


def are_within_limits(record: ImportAnswersSaved) -> bool:
    has_few_items = len(record.meanings) <= MEANINGS_MAX and len(record.titles) <= TITLES_MAX
    return has_few_items and len(json.dumps(stored_fields(record))) <= ANSWERS_BYTES_MAX


def with_saved_answers(records: Sequence[ImportAnswersSaved], new: ImportAnswersSaved) -> list[ImportAnswersSaved]:
    """Return the kept answers after an event, newest first. A faculty with too many headers loses its oldest."""
    result = [new] if has_answers(new) or new.tables else []
    # Every list leaves a table. Those are counted separately, so that they displace no answers.
    counts = {False: Counter[int](), True: Counter[int]()}
    counts[has_answers(new)].update(new.faculty_ids if result else ())
    for record in records:
        remaining = set(record.faculty_ids).difference(new.faculty_ids if record.header == new.header else ())
        header_counts = counts[has_answers(record)]
        header_counts.update(remaining)
        faculty_ids = tuple(sorted(number for number in remaining if header_counts[number] <= HEADERS_PER_FACULTY_MAX))
        if faculty_ids:
            result.append(record._replace(faculty_ids=faculty_ids))
    return result
