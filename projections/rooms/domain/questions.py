"""The question that an import leaves in a booking's origin if it cannot apply the booking's row."""

import json
from collections.abc import Callable, Collection
from typing import Final, NamedTuple

from projections.rooms.domain.origin import ANSWER, PERSONAL_DIGESTS, QUESTION, Origin, short_digest
from projections.rooms.domain.requirements import NamedTexts

KEEP_MINE, USE_LIST = "mine", "list"

NO_FREE_ROOM: Final = "no_room"
"""The cause of a question whose change was refused."""

DIFFERENT_INSTRUCTORS: Final = "different_instructors"
"""The cause of the question whether a combined class is to be divided. Every other cause is a `Conflict`."""

ROOM_FIELD: Final = "room"

WHOLE_ROWS: Final = "whole_rows"
"""The only field of a question about rows that cannot be merged field by field. It has a digest of each row."""


class Question(NamedTuple):
    """Why a row was not applied. It names no person.

    - `digests`: each field that was not applied, with a digest of the list's value
    - `personal_digests`: the same for instructors and details. They are stored apart, because every erasure blanks them
    - `listed`: what the first few rows state, as far as the question concerns it: name, enrollment, room and times
    - `violation`: for a stopped section, the rule that its rows would break, and the meeting
    - `answer`: KEEP_MINE or USE_LIST, until the next import has acted on it
    - `overruled_cause`: the cause of an earlier question that got USE_LIST, if the values then met this obstacle
    - `unbooked`: the first few sections that have no booking as long as the rows are not applied
    - `follows_division`: it replaces a question about DIFFERENT_INSTRUCTORS that got USE_LIST
    """

    cause: str
    digests: NamedTexts
    personal_digests: NamedTexts = ()
    listed: tuple[Origin, ...] = ()
    violation: tuple[str, ...] = ()
    answer: str = ""
    overruled_cause: str = ""
    unbooked: tuple[str, ...] = ()
    follows_division: bool = False

    @property
    def is_division_chosen(self) -> bool:
        """Whether someone has chosen to divide the class, and has not given up because of an obstacle."""
        if self.cause == DIFFERENT_INSTRUCTORS:
            return self.answer == USE_LIST
        return self.follows_division and self.answer != KEEP_MINE

    @property
    def lets_list_win(self) -> bool:
        return self.answer == USE_LIST or (bool(self.overruled_cause) and not self.answer)

    @property
    def all_digests(self) -> dict[str, str]:
        return dict((*self.digests, *self.personal_digests))

    @property
    def row_digests(self) -> list[str]:
        return dict(self.digests).get(WHOLE_ROWS, "").split()

    def with_answer(self, answer: str, fields: Collection[str]) -> Question:
        """Answer for these fields only. The next import compares the others like any changed field."""
        return self._replace(
            digests=tuple(pair for pair in self.digests if pair[0] in fields),
            personal_digests=tuple(pair for pair in self.personal_digests if pair[0] in fields),
            answer=answer,
        )

    def to_stored(self) -> NamedTexts:
        """Return the value of `Origin.question`."""
        content = {
            "cause": self.cause,
            "digests": dict(self.digests),
            "personal": [field for field, _ in self.personal_digests],
            "listed": [dict(row.to_stored()) for row in self.listed],
            "violation": self.violation,
            "overruled": self.overruled_cause,
            "unbooked": self.unbooked,
        }
        if self.follows_division:  # omitted otherwise, so that the questions of earlier releases stay unchanged
            content["division"] = "yes"
        texts = {
            ANSWER: self.answer,
            QUESTION: json.dumps(content, ensure_ascii=False, separators=(",", ":")),
            PERSONAL_DIGESTS: " ".join(digest for _, digest in self.personal_digests),
        }
        return tuple(sorted(pair for pair in texts.items() if pair[1]))

    @staticmethod
    def of(origin: Origin | None) -> Question | None:
        """Return None if the origin has no question, or if an erasure or another program has made it unreadable."""
        if origin is None or not origin.question:
            return None
        texts = dict(origin.question)
        try:
            content = json.loads(texts[QUESTION])
            fields = content["personal"]
            personal_digests = texts.get(PERSONAL_DIGESTS, "").split() or [""] * len(fields)
            listed = [Origin.from_stored(_named_texts(row)) for row in content["listed"]]
            question = Question(
                str(content["cause"]),
                _named_texts(content["digests"]),
                _named_texts(dict(zip(fields, personal_digests, strict=True))),
                tuple(row for row in listed if row is not None),
                tuple(map(str, content["violation"])),
                texts.get(ANSWER, ""),
                str(content["overruled"]),
                tuple(map(str, content["unbooked"])),
                "division" in content,
            )
        except AttributeError, KeyError, RecursionError, TypeError, ValueError:
            return None
        return question if question.listed else None


def with_question(origin: Origin, question: Question | None) -> Origin:
    return origin._replace(question=question.to_stored() if question else ())


def value_digest(value: object) -> str:
    """Return the digest under which a question stores the list's value of a field."""
    return short_digest(repr(value))


def with_present_rooms(origin: Origin, present_name: Callable[[str], str | None]) -> Origin:
    """Give the rooms of a row and of its question their present names, so that a rename is no change of the row."""
    if origin.room and (name := present_name(origin.room)):
        origin = origin._replace(room=name)
    question = Question.of(origin)
    if question is None:
        return origin
    listed = tuple(with_present_rooms(row, present_name) for row in question.listed)
    if listed == question.listed:
        return origin
    digests = dict(question.digests)
    if digests.get(ROOM_FIELD) == value_digest(question.listed[0].room):
        digests[ROOM_FIELD] = value_digest(listed[0].room)
    return with_question(origin, question._replace(listed=listed, digests=tuple(digests.items())))


def _named_texts(values: dict[str, object]) -> NamedTexts:
    return tuple((str(name), str(text)) for name, text in values.items())
