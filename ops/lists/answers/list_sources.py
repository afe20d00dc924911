"""Decide whose kept answers a list is read with: its own, those of the list that it continues, or a similar list's."""

from collections import Counter
from collections.abc import Iterator, Sequence

from ops.lists.answers.list_header import ListHeader
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from projections.rooms.directory.events import ImportAnswersSaved

type PreferredLists = Sequence[str | None]
"""The names of the lists whose answers come first. None stands for the answers from before format level 7."""


def own_sources(options: ListOptions) -> PreferredLists:
    """A list that has bookings, but no answers under its name, was booked with answers from before format level 7."""
    return (options.list_name, None) if options.details.booked_faculty_ids else (options.list_name,)


def rank_records(
    records: Sequence[ImportAnswersSaved], header: ListHeader, preferred: PreferredLists
) -> list[ImportAnswersSaved]:
    """Return the records that match a list's titles: by `preferred`, then the most similar, then the newest."""

    def rank(record: ImportAnswersSaved) -> tuple[int, float]:
        position = preferred.index(record.list_name) if record.list_name in preferred else len(preferred)
        return position, -header.similarity(record)

    return sorted(filter(header.similarity, records), key=rank)


def without_copied_records(records: Sequence[ImportAnswersSaved], list_name: str | None) -> list[ImportAnswersSaved]:
    """Drop the answers from before format level 7 that a list has copied, because it may have changed them since."""
    own = [record for record in records if list_name is not None and record.list_name == list_name]
    copied = {(record.header, faculty_id) for record in own for faculty_id in record.faculty_ids}
    remaining = []
    for record in records:
        if record.list_name is None:
            faculty_ids = tuple(each for each in record.faculty_ids if (record.header, each) not in copied)
            record = record._replace(faculty_ids=faculty_ids)
        if record.faculty_ids:
            remaining.append(record)
    return remaining


def lists_with_similar_hours(result: RequestImport, options: ListOptions) -> Iterator[str]:
    """Yield the term's other lists that have the hours of most rows. Hours do not depend on how rows are named."""
    counts = Counter(request.requirements.hours for request in result.requests)
    for name, sections in options.details.other_lists.items():
        if 2 * sum(counts[hours] for hours in {hours for _, hours in sections}) > len(result.requests):
            yield name


def count_sections_of_list(result: RequestImport, options: ListOptions, list_name: str) -> int:
    """Count the rows that have the name and hours of one of another list's bookings."""
    sections = options.details.other_lists[list_name]
    return sum((request.names[0], request.requirements.hours) in sections for request in result.requests)
