"""Internal: the answers that imports keep for later lists, and their limits."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Sequence
from typing import Final

from projections.rooms.directory.events import ImportAnswersSaved

MEANINGS_MAX: Final = 800
TITLES_MAX: Final = 2_000
ANSWERS_BYTES_MAX: Final = 48_000
"""The size of one header's answers as JSON, so that they fit in one message and one event."""

HEADERS_PER_FACULTY_MAX: Final = 20


def are_within_limits(record: ImportAnswersSaved) -> bool:
    has_few_items = len(record.meanings) <= MEANINGS_MAX and len(record.titles) <= TITLES_MAX
    return has_few_items and len(json.dumps(record)) <= ANSWERS_BYTES_MAX


def with_saved_answers(records: Sequence[ImportAnswersSaved], new: ImportAnswersSaved) -> list[ImportAnswersSaved]:
    """Return the kept answers after an event, newest first. A faculty with too many headers loses its oldest."""
    result = [new] if new.columns or new.meanings else []
    header_counts = Counter(new.faculty_ids if result else ())
    for record in records:
        remaining = set(record.faculty_ids).difference(new.faculty_ids if record.header == new.header else ())
        header_counts.update(remaining)
        faculty_ids = tuple(sorted(number for number in remaining if header_counts[number] <= HEADERS_PER_FACULTY_MAX))
        if faculty_ids:
            result.append(record._replace(faculty_ids=faculty_ids))
    return result
