"""What is known about a list's answers before it is read, and what reading it shows about them."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from ops.lists.answers.answer_lookup import (
    answers_of,
)
from ops.lists.answers.list_header import KeptAnswers, ListHeader
from ops.lists.answers.meanings import (
    Answers,
    ValueMeaning,
)
from ops.lists.list_options import ANY_FACULTY, ListOptions
from ops.lists.request_import import RequestImport
from projections.rooms.directory.events import ImportAnswersSaved


class KnownAnswers(NamedTuple):
    """The user's `answers`, and those `found` for the list among the log's `records`.

    `earlier` merges the latter, and `kept` is the same unless the user forgets them. `waiting` has the meanings of
    columns that have left the list. `week_choices` are the numberings of weeks that its faculties have kept.
    """

    header: ListHeader
    answers: Answers
    given_roles: dict[str, str]
    records: Sequence[ImportAnswersSaved]
    found: Sequence[KeptAnswers]
    faculty_ids: set[int]
    earlier: KeptAnswers
    kept: KeptAnswers
    disputed_keys: Sequence[str]
    waiting: Collection[ValueMeaning]
    week_choices: set[str]

    @property
    def lacks_table(self) -> bool:
        return not self.found or any(not answers_of(self.found, faculty_id).table for faculty_id in self.faculty_ids)

    @property
    def list_names(self) -> set[str | None]:
        return {each.record.list_name for each in self.found}

    @property
    def similar_records(self) -> list[ImportAnswersSaved]:
        """The records of the list's faculties that match its titles, whether or not they were chosen."""
        records = [record for record in self.records if self.header.similarity(record)]
        if ANY_FACULTY in self.faculty_ids:
            return records
        return [record for record in records if not self.faculty_ids.isdisjoint(record.faculty_ids)]

    def has_chosen_role(self, key: str) -> bool:
        """Return whether a user chose a column's role in an earlier import, alone or with `--columns`."""
        return any(each.columns or each.roles.get(key) for each in self.found)


class Reading(NamedTuple):
    """A list as it was read with `options`, and what that showed about its kept answers."""

    result: RequestImport
    options: ListOptions
    kept: KeptAnswers
    missing_roles: dict[str, str]
    disputed_keys: Sequence[str]
    passed_on: dict[str, str]
    is_new_list: bool
    is_other_list: bool
