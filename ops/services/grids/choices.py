"""Find the classes that a user wants to leave out of a grid, and remember them for its next upload."""

import re
from collections.abc import Collection, Mapping, Sequence
from fnmatch import fnmatchcase
from itertools import batched
from typing import Final

from es.name_validation import fold_for_search
from ops.lists.answers.meanings import NOTHING, SKIP
from ops.services.bookings.classes import class_numbers
from ops.services.grids.term_classes import TermClass
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.requirements import parse_booking_number
from projections.rooms.history.store import RequestHistory

type Choices = Mapping[int, bool]
"""By booking number, whether the user has left a class out or included it."""

_WORD: Final = re.compile(r"[\w*?]+")
_LAB_WORDS: Final = "lab", "labs", "laboratory", "laboratories", "laboratorio", "laboratorios"
_COLUMN: Final = "booking"
_NUMBERS_PER_VALUE: Final = 20


def find_matching_classes(classes: Sequence[TermClass], text: str) -> set[int]:
    """Return the numbers of the classes that have these whole words in a name or detail. `*` and `?` are wildcards."""
    pattern = _split_words(text)
    if not pattern:
        return set()
    return {each.number for each in classes if _matches(each, pattern)}


def _split_words(text: str) -> list[str]:
    return _WORD.findall(fold_for_search(text))


def _matches(term_class: TermClass, pattern: Sequence[str]) -> bool:
    texts = [term_class.faculty, *(text for _, text in term_class.requirements.details)]
    for section in term_class.sections:
        texts += section.name, section.crn
    if term_class.is_lab:
        texts += _LAB_WORDS
    return any(_contains(text, pattern) for text in texts)


def _contains(text: str, pattern: Sequence[str]) -> bool:
    words = _split_words(text)
    starts = range(len(words) - len(pattern) + 1)
    return any(all(map(fnmatchcase, words[start:], pattern)) for start in starts)


def _header_of(term: str) -> str:
    """Kept answers are filed under a digest of a list's titles, which a grid replaces with its term."""
    return short_digest(f"grid\n{term}")


def choices_to_answers(term: str, list_name: str, faculty_ids: Collection[int], choices: Choices) -> ImportAnswersSaved:
    meanings = []
    for is_left_out, meaning in ((True, SKIP), (False, NOTHING)):
        numbers = sorted(number for number, choice in choices.items() if choice == is_left_out)
        meanings += [(_COLUMN, " ".join(map(str, part)), meaning) for part in batched(numbers, _NUMBERS_PER_VALUE)]
    return ImportAnswersSaved(_header_of(term), tuple(sorted(faculty_ids)), "", tuple(meanings), list_name=list_name)


def read_kept_choices(history: RequestHistory, term: str, list_name: str, classes: Sequence[TermClass]) -> Choices:
    """Reverse `choices_to_answers`. A choice follows its class to the booking that has replaced the chosen one."""
    key = _header_of(term), list_name
    record = next((each for each in history.directory.import_answers if (each.header, each.list_name) == key), None)
    choices: dict[int, bool] = {}
    for _, value, meaning in record.meanings if record else ():
        choices |= dict.fromkeys(map(parse_booking_number, value.split()), meaning == SKIP)
    current = {each.number: each for each in classes}
    inherited = {}
    for number in sorted(choices.keys() - current.keys()):
        if (former := history.find_booking(number)) is None:
            continue
        for successor in class_numbers(history, former).intersection(current):
            # A section that has joined another one must not take that one's exam away.
            if successor > number and len(current[successor].sections) <= len(former.names):
                inherited[successor] = choices[number]
    return inherited | choices
