"""Find cross-listed sections, which are taught together and need only one room.

Sections with the same meeting times are cross-listed if a column says so, or if the file lists the same room for them.
A room does not link sections that name different instructors, unless they already share a booking.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import batched, combinations, product
from operator import attrgetter
from typing import Final, NamedTuple

from es.text_cache import text_cache
from ops.lists.ambiguous_columns import is_place_title
from ops.lists.courses.extra_columns import detect_extra_columns
from ops.lists.courses.named_instructors import NamedInstructors
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.courses.sections import ImportedSection, is_room_name
from ops.lists.files.tables import Row
from ops.lists.list_options import TermDetails
from ops.lists.request_builder import RequestBuilder
from ops.lists.request_rows import ACCOUNTS, CROSS_LISTING, INSTRUCTOR, STATUS, ParsedRequestRow
from ops.lists.tables.cells import means_no
from ops.lists.tables.columns import BUILDING, ROOM, cache_by_cells, cell_at, cells_at, stated_cells
from ops.lists.tables.table_detection import DetectedTable
from ops.words import words_in
from projections.rooms.domain.catalog import SEATS_MAX, Catalog
from projections.rooms.domain.enrolled_counts import EnrolledCounts, enrolled_counts, total_enrolled
from projections.rooms.domain.instructors import combined_times, with_instructors
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.requirements import FURTHER_NAMES_MAX, Requirements, section_name
from projections.rooms.domain.section_titles import format_other_titles, with_other_titles
from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import ImportedRequest

_MARKS: Final = frozenset(("y", "yes", "x", "si", "true"))
"""Cells that say that a section is cross-listed, but not with which others."""


class SectionGroup(NamedTuple):
    """Cross-listed sections, as indexes with the one that names the request first.

    `capacity` is that of the room that they share in the file, or 0 if it is unknown. `is_declared` says whether
    a column of cross-listings links them all. `has_unrelated_sections` is true if some of them name different
    instructors, and are in the group only because they already share a booking.
    """

    members: Sequence[int]
    capacity: int
    is_declared: bool
    has_unrelated_sections: bool


def find_cross_listed_groups(
    table: DetectedTable,
    sections: Sequence[ImportedSection],
    term: TermDetails,
    room_finder: RoomFinder,
    builder: RequestBuilder,
) -> list[SectionGroup]:
    """Return the groups of cross-listed sections."""
    clues = _CrossListingClues(table, sections, _listed_rooms(table, sections, term.cross_listed_sections, room_finder))
    capacities = _room_capacities(term.catalog)
    if not any(clues.rooms) and not any(clues.cells):
        return []
    by_times = defaultdict[object, list[int]](list)
    for index, section in enumerate(sections):
        parsed_row, requirements = section.parsed_row, section.requirements
        # Exact dates are left out, so that a file yields the same groups and ids as in earlier releases.
        by_times[parsed_row.classrooms, parsed_row.labs, requirements.hours, requirements.weeks].append(index)
    groups = []
    for indexes in by_times.values():
        if len(indexes) == 1:
            continue
        declared_pairs = list(clues.declared_pairs(indexes))
        declared_group = {index: group[0] for group in _linked_groups(declared_pairs) for index in group}
        for linked in _linked_groups([*_pairs_that_share(clues.rooms, indexes), *declared_pairs]):
            # Sorted by name, so that reordering the file does not change the request.
            linked.sort(key=lambda index: (_section_name(sections[index]), index))
            candidates = {}
            for index in linked:
                section = sections[index]
                candidates[index] = _Candidate(
                    declared_group.get(index, index),
                    term.cross_listed_sections.get(_section_name(section), frozenset()),
                    clues.rooms[index],
                    NamedInstructors.of(*builder.instructor_cells(section.rows)),
                )
            for members in _divide_into_classes(candidates):
                if len({_section_name(sections[index]) for index in members}) > 1:
                    common_rooms = set.intersection(*(clues.rooms[index] for index in members))
                    capacity = max((capacities.get(name, 0) for name, _ in common_rooms), default=0)
                    is_declared = len({declared_group.get(index, index) for index in members}) == 1
                    has_unrelated_sections = _has_unrelated_pair([candidates[index] for index in members])
                    groups.append(SectionGroup(members, capacity, is_declared, has_unrelated_sections))
    return sorted(groups, key=lambda group: min(group.members))


class _Candidate(NamedTuple):
    """A section that a room or a column links with others. `bookings` are those that it already shares."""

    declared_group: int
    bookings: frozenset[int]
    rooms: set[tuple[str, str]]
    instructors: NamedInstructors

    def is_unrelated_to(self, other: _Candidate) -> bool:
        return self.declared_group != other.declared_group and self.instructors.differ_from(other.instructors)


def _has_unrelated_pair(candidates: Sequence[_Candidate]) -> bool:
    return any(one.is_unrelated_to(other) for one, other in combinations(candidates, 2))


def _divide_into_classes(candidates: Mapping[int, _Candidate]) -> Iterator[Sequence[int]]:
    """Yield the indexes of the sections that one request can hold, in the order of `candidates`."""
    is_one_class = not _has_unrelated_pair(list(candidates.values()))
    for members in [list(candidates)] if is_one_class else _separate_unrelated_sections(candidates):
        yield from batched([index for index in candidates if index in members], FURTHER_NAMES_MAX + 1)


def _separate_unrelated_sections(candidates: Mapping[int, _Candidate]) -> list[list[int]]:
    """Keep together the sections that a column or a booking links. Each such part joins the first class that it may."""

    def may_join(part: Sequence[int], members: Sequence[int]) -> bool:
        pairs = [(candidates[one], candidates[other]) for one, other in product(part, members)]
        shares_room = any(one.rooms & other.rooms for one, other in pairs)
        return shares_room and not any(one.is_unrelated_to(other) for one, other in pairs)

    links = {}
    for index, candidate in candidates.items():
        links[index] = [("column", candidate.declared_group), *(("booking", each) for each in candidate.bookings)]
    classes: list[list[int]] = []
    for part in connected_groups(links):
        members = next((members for members in classes if may_join(part, members)), None)
        if members is None:
            classes.append(part)
        else:
            members.extend(part)
    return classes


def find_new_groups_by_titles(
    table: DetectedTable,
    sections: Sequence[ImportedSection],
    term: TermDetails,
    room_finder: RoomFinder,
    builder: RequestBuilder,
) -> list[SectionGroup]:
    """Return the groups with a new section that the columns marked `-` in `--columns` link.

    Scripts from before the role `cross_listing` existed had to mark its column in this way.
    """
    # A column of rooms that says `Online` counts as a status, but still names rooms.
    extras = {index: role for index, role in table.extra_fields.items() if role != STATUS}
    titled = detect_extra_columns(replace(table, extra_fields=extras), has_hours=True, lacks_ends=False)
    new_indexes = {index for index, section in enumerate(sections) if section.key not in term.listed_sections}
    groups = find_cross_listed_groups(titled, sections, term, room_finder, builder)
    return [group for group in groups if not new_indexes.isdisjoint(group.members)]


def separate_parallel_groups(
    groups: Iterable[SectionGroup],
    sections: Sequence[ImportedSection],
    rooms_of: Callable[[Sequence[Row]], frozenset[str]],
) -> Iterator[SectionGroup]:
    """Divide the groups in which a shared code links parallel classes. Each class stays with those in its room."""
    for group in groups:
        parallel_rooms = {rooms_of(sections[index].rows) for index in group.members if sections[index].is_parallel}
        members_by_rooms = defaultdict[object, list[int]](list)
        for index in group.members:
            rooms = rooms_of(sections[index].rows)
            members_by_rooms[rooms if rooms in parallel_rooms else None].append(index)
        for members in members_by_rooms.values():
            if len({_section_name(sections[index]) for index in members}) > 1:
                yield group._replace(members=members)


def _section_name(section: ImportedSection) -> str:
    return section_name(section.parsed_row.program, section.requirements.group)


@text_cache
def _match_key(text: str) -> str:
    return " ".join(words_in(normalize_name(text)))


def _room_capacities(catalog: Catalog | None) -> dict[str, int]:
    rooms = catalog.rooms if catalog else ()
    return {_match_key(name): room.seats for room in rooms for name in (f"{room.building} {room.id}", room.id)}


def _listed_rooms(
    table: DetectedTable,
    sections: Sequence[ImportedSection],
    already_combined: Collection[str],
    room_finder: RoomFinder,
) -> list[set[tuple[str, str]]]:
    """Return the rooms that the file lists for each section, each as its name and the place in which it lies."""
    rooms = table.extra_column_indexes(ROOM)
    buildings = table.extra_column_indexes(BUILDING)
    places = [index for index in buildings if is_place_title(table.columns[index].title)]
    buildings = [index for index in buildings if index not in places][-1:]
    has_only_places = all(is_place_title(table.columns[index].title) for index in rooms)

    def rooms_of(row: Row, trusts_places: bool) -> frozenset[tuple[str, str]]:
        found = set()
        for room in rooms:
            cell = cell_at(row, room)
            if not is_room_name(cell):
                continue
            # A place such as `Main Campus` holds many rooms.
            if trusts_places or any(map(str.isdigit, cell)) or room_finder.rooms_in(cell):
                name = " ".join(cells_at(row, (*buildings, room)))
                place = " ".join(cells_at(row, places))
                found.add((_match_key(name), _match_key(place)))
        return frozenset(found)

    cached_rooms = cache_by_cells([*buildings, *rooms, *places], partial(rooms_of, trusts_places=not has_only_places))
    listed_rooms = []
    for section in sections:
        # Sections that share a request stay together, whatever their place is called.
        is_combined = has_only_places and _section_name(section) in already_combined
        read = partial(rooms_of, trusts_places=True) if is_combined else cached_rooms
        listed_rooms.append(set[tuple[str, str]]().union(*map(read, section.rows)) if rooms else set())
    return listed_rooms


def _linking_cells(rows: Sequence[Row], columns: Sequence[int]) -> set[str]:
    """Return the codes and names of sections that some rows have in columns of cross-listings."""
    keys = set()
    for index in columns:
        for cell in stated_cells(rows, index):
            if not means_no(cell):
                keys.add(_match_key(cell))
    return keys - _MARKS


class _CrossListingClues:
    """The rooms that the file lists for each section, and its cells in columns of cross-listings."""

    def __init__(
        self, table: DetectedTable, sections: Sequence[ImportedSection], rooms: Sequence[set[tuple[str, str]]]
    ) -> None:
        self._sections = sections
        columns = table.extra_column_indexes(CROSS_LISTING)
        self.rooms = rooms
        self.cells = [_linking_cells(section.rows, columns) for section in sections]

    def declared_pairs(self, indexes: Sequence[int]) -> Iterator[tuple[int, int]]:
        """Yield the pairs that a column of cross-listings links, among sections that have the same meeting times."""
        yield from _pairs_that_share(self.cells, indexes)
        by_word = defaultdict[str, list[tuple[int, str]]](list)
        for index in indexes:
            for cell in self.cells[index]:
                for word in set(cell.split(" ")):
                    by_word[word].append((index, f" {cell} "))

        def cells_containing(name: str) -> Iterator[tuple[int, str]]:
            # Searching only the cells with the name's rarest word avoids comparing every pair of sections.
            cells = min((by_word.get(word, []) for word in name.split(" ")), key=len)
            return ((index, cell) for index, cell in cells if f" {name} " in cell)

        courses = defaultdict[str, list[int]](list)
        for index in indexes if by_word else ():
            courses[self._sections[index].parsed_row.program].append(index)
        for course, members in courses.items():
            # A cell with only a course, such as `BIO 101`, is clear if just one of its sections meets at these times.
            if len(members) == 1:
                key = _match_key(course)
                yield from ((index, members[0]) for index, cell in cells_containing(key) if cell == f" {key} ")
            for other in members:
                for name in filter(None, (_section_name(self._sections[other]), self._sections[other].crn)):
                    yield from ((index, other) for index, _ in cells_containing(_match_key(name)))


def _pairs_that_share(values: Sequence[Iterable[object]], indexes: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Pair each of `indexes` with the first one that has one of its values."""
    first_index: dict[object, int] = {}
    for index in indexes:
        for value in values[index]:
            yield index, first_index.setdefault(value, index)


def _linked_groups(pairs: Iterable[tuple[int, int]]) -> Iterator[list[int]]:
    """Yield the groups of two or more sections that the pairs connect."""
    pairs_by_index = defaultdict[int, set[tuple[int, int]]](set)
    for left, right in pairs:
        if left != right:
            pairs_by_index[left].add((left, right))
            pairs_by_index[right].add((left, right))
    return connected_groups(pairs_by_index)


def build_combined_request(
    members: Sequence[ImportedRequest], students: int, capacity: int, ids: TransactionIds
) -> ImportedRequest:
    """Return one request for several sections, with the name, row id and details of the first, and every title.

    Each section's limit often counts the whole class, so the sum is capped at the `capacity` of the room that they
    shared before (0 if unknown), but never below the largest section or the `students` who are really enrolled.
    """
    all_requirements = [member.requirements for member in members]
    sizes = [requirements.seats for requirements in all_requirements]
    seats = max(min(sum(sizes), capacity or SEATS_MAX), min(students, SEATS_MAX), *sizes)
    names: dict[str, tuple[int, int]] = {}
    for member, size in zip(members, sizes, strict=True):
        faculty_id, earlier_size = names.get(member.names[0], (member.faculty_id, 0))
        names[member.names[0]] = faculty_id, earlier_size + size
    fit = _with_all_dates(all_requirements)._replace(
        seats=seats,
        needs=tuple(dict.fromkeys(need for requirements in all_requirements for need in requirements.needs)),
        wishes=(),
        also=tuple(names)[1:],
    )
    instructors = combined_times(all_requirements)
    fit = with_instructors(fit, instructors, instructors)
    stated = frozenset(name for member in members for name in member.stated or ())
    if not all(member.has_stated_field(ACCOUNTS) for member in members):  # an unreadable cell removes no account
        stated -= {ACCOUNTS}
    first = members[0]
    hours, weeks = first.former_times[0] if first.former_times else (fit.hours, fit.weeks)  # ids must not change
    id_fit = fit._replace(hours=hours, weeks=weeks)
    transaction_id = ids.id_of(ParsedRequestRow(first.faculty_id, first.program, first.classrooms, first.labs, id_fit))
    preferences = dict.fromkeys(label for requirements in all_requirements for label in requirements.wishes)
    ids_by_name = {member.names[0]: member.stored_row_id for member in reversed(members)}
    titles = {member.names[0]: member.requirements.title for member in reversed(members)}
    fit = with_other_titles(fit, format_other_titles(fit, titles))
    return first._replace(
        line=min(member.line for member in members),
        transaction_id=transaction_id,
        fit=fit._replace(wishes=tuple(preferences)),
        stated=stated,
        former_keys=tuple(key for member in members for key in member.former_keys),
        members=tuple(names.values()),
        member_ids=tuple(ids_by_name[name] for name in names),
        enrolled=_counts_of_members(members),
    )


def _counts_of_members(members: Sequence[ImportedRequest]) -> EnrolledCounts:
    """Return one count for each name. Like their seats, the counts of rows with the same name add up."""
    counts = defaultdict[str, EnrolledCounts](tuple)
    for member in members:
        counts[member.names[0]] += member.enrolled or (None,)
    return enrolled_counts(*map(total_enrolled, counts.values()))


def is_clash(
    group: SectionGroup, members: Sequence[ImportedRequest], combined: ImportedRequest, catalog: Catalog | None
) -> bool:
    """Return whether sections seem to be double-booked: only their room links them, and it cannot hold them all."""
    instructors = {dict(member.requirements.details).get(INSTRUCTOR) for member in members}
    have_same_instructor = len(instructors) == 1 and all(instructors)
    if group.is_declared or have_same_instructor or catalog is None:
        return False
    capacity = group.capacity or max((room.seats for room in catalog.rooms), default=0)
    return 0 < capacity < combined.requirements.seats


def _with_all_dates(all_requirements: Sequence[Requirements]) -> Requirements:
    """Return the first section's requirements, extended to the dates of all sections."""
    first_days, last_days, date_lists = zip(*map(attrgetter("first", "last", "dates"), all_requirements), strict=True)
    return all_requirements[0]._replace(
        first=min(first_days),
        last=max(last_days) if all(last_days) else "",
        dates=date_lists[0] if len(set(date_lists)) == 1 else (),
        skips_breaks=all(requirements.skips_breaks for requirements in all_requirements),
    )
