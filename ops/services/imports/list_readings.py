"""Read a list as it was imported, although the options of that import are unknown.

The log does not record them, and each section may have been imported with other ones. So the list is read and matched
in each plausible way, and each section gets the reading that agrees best with its bookings. Likelier readings come
first and win ties, and a reading is left out if it cannot explain more, because each costs a pass over the file.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple, TypeAlias

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, SourceRow
from ops.lists.list_options import ANY_FACULTY
from ops.lists.request_import import RequestImport
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.row_matching import Agreement, BookedRow, TermRequests
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import section_name
from projections.rooms.planning.connected_groups import connected_groups

_Matches: TypeAlias = dict[SourceRow, BookedRow]


class MatchedLines(NamedTuple):
    """The match of each line, and the lines without a faculty that match the requests of several faculties."""

    matches: _Matches
    ambiguous: set[SourceRow]


class _Source(NamedTuple):
    """The faculty of the rows that name none, and the name of the list. The faculty is None if the file names all."""

    faculty_id: int | None
    list_name: str


class _MatchedReading(NamedTuple):
    source: _Source
    matches: _Matches


class ListReadings:
    """The readings of a file. `first` is the likeliest, which has the notes to report. Raises InvalidImportFile."""

    def __init__(
        self, file: DecodedFile, requests: TermRequests, faculties: Mapping[int, str], options: ReadOptions
    ) -> None:
        self._file = file
        self._requests = requests
        self._faculties = faculties
        self._options = options._replace(first_day=options.first_day if requests.calendar is None else None)
        self._parsed_files: dict[Hashable, RequestImport] = {}
        self._lists_with_kept_rooms = {booked.name for booked in requests.booked_lists if booked.has_kept_rooms}
        self._faculty_id = self._default_faculty()
        self.first = self._read(self._faculty_id, by_room=bool(self._lists_with_kept_rooms))

    def match_lines(self) -> MatchedLines:
        readings: list[_MatchedReading] = []
        unchanged = defaultdict[int | None, set[SourceRow]](set)
        for source, lines in self._likely_sources():
            # A line that is unchanged for one faculty is still tried for the others, because it may be ambiguous.
            if readings and not lines - unchanged[source.faculty_id] - unchanged[None]:
                continue
            for matches in self._match_variants(source):
                readings.append(_MatchedReading(source, matches))
                unchanged[source.faculty_id].update(line for line in matches if matches[line].is_unchanged)
        result = MatchedLines({}, set())
        for section_lines in _lines_by_section(readings):
            _add_best_matches(result, section_lines, readings)
        return result

    def _default_faculty(self) -> int:
        if self._options.faculty_id is not None:
            return self._options.faculty_id
        faculty_ids = {booked.faculty_id for booked in self._requests.booked_lists}
        return faculty_ids.pop() if len(faculty_ids) == 1 else ANY_FACULTY

    def _likely_sources(self) -> list[tuple[_Source, set[SourceRow]]]:
        """Return the lists that have sections of the file, each with the lines of those sections, longest first."""
        lines_by_name = defaultdict[str, list[tuple[SourceRow, int | None]]](list)
        for line, faculty_id, name in _sections_of_lines(self.first):
            lines_by_name[name_key(name)].append((line, faculty_id))
        has_own_faculties = self._has_own_faculties()
        lines_by_source = defaultdict[_Source, set[SourceRow]](set)
        for booked in self._requests.booked_lists:
            for name in booked.sections.intersection(lines_by_name):
                for line, faculty_id in lines_by_name[name]:
                    default_id = booked.faculty_id if faculty_id == ANY_FACULTY else self._faculty_id
                    lines_by_source[_Source(default_id, booked.name)].add(line)
                    if has_own_faculties:
                        lines_by_source[_Source(None, booked.name)].add(line)
        if not lines_by_source:  # the import may still know the sections under other names
            lines_by_source[_Source(self._faculty_id, "")] = set()

        def rank(source: _Source) -> tuple[bool, int]:
            return source.faculty_id is not None, -len(lines_by_source[source])

        return [(source, lines_by_source[source]) for source in sorted(lines_by_source, key=rank)]

    def _has_own_faculties(self) -> bool:
        """Return whether sheet names or a column of colleges name the faculties. They count only without a default."""
        if any(row.faculty_id == ANY_FACULTY for row in self.first.requests):
            with suppress(InvalidImportFile):
                parsed_file = self._read(None, by_room=bool(self._lists_with_kept_rooms))
                return bool(parsed_file.requests) and not parsed_file.unknown_faculties
        return False

    def _match_variants(self, source: _Source) -> Iterator[_Matches]:
        """Yield the matches with `--keep-rooms` if the list has had it, and without it if that may explain a row."""
        if source.list_name in self._lists_with_kept_rooms:
            variants = list(self._match_combinations(source, by_room=True))
            yield from variants
            if not any(map(_lacks_kept_rooms, variants[0].values())):
                return
        yield from self._match_combinations(source, by_room=False)

    def _match_combinations(self, source: _Source, *, by_room: bool) -> Iterator[_Matches]:
        """Yield the matches of a section's lines together and apart, and of classes as a whole and by section."""
        read = partial(self._read, source.faculty_id, by_room=by_room)
        may_be_apart = not self._options.apart and _has_dependent_lines(read())
        for apart in (False, True) if may_be_apart else (False,):
            matches = self._match(read(apart=apart), source.list_name)
            yield matches
            if any(map(_is_unbooked_class, matches.values())):
                yield self._match(read(apart=apart, cross_listing=False), source.list_name)

    def _read(
        self, faculty_id: int | None, *, by_room: bool, cross_listing: bool = True, apart: bool = False
    ) -> RequestImport:
        key = faculty_id, by_room, cross_listing, apart
        if key not in self._parsed_files:
            options = self._options._replace(faculty_id=faculty_id, apart=apart or self._options.apart)
            reader = self._requests.reader
            parsed = reader.read(self._file, self._faculties, options, cross_listing=cross_listing, by_room=by_room)
            self._parsed_files[key] = parsed.with_named_rooms() if by_room else parsed
        return self._parsed_files[key]

    def _match(self, parsed_file: RequestImport, list_name: str) -> _Matches:
        matches = {}
        for match in self._requests.match_rows(parsed_file, list_name):
            for line in parsed_file.source_rows[match.row.transaction_id]:
                hours = parsed_file.line_times.get(line)
                matches[line] = match._replace(line_times=Times.of(hours)) if hours else match
        return matches


def _lacks_kept_rooms(match: BookedRow) -> bool:
    """Return whether a row differs from a booking that may have been made before its list kept rooms."""
    if match.is_unchanged or match.booking is None:
        return False
    origin = match.booking.origin
    return origin is None or not origin.has_kept_rooms


def _is_unbooked_class(match: BookedRow) -> bool:
    """Return whether a row combines cross-listed sections that may still have their own bookings."""
    other_names = match.row.requirements.also
    return bool(other_names) and (match.booking is None or match.booking.requirements.also != other_names)


def _has_dependent_lines(parsed_file: RequestImport) -> bool:
    """Return whether a section's lines were combined, or excluded together. Only then does `apart` matter."""
    return bool(parsed_file.skipped_rows) or any(
        len(parsed_file.source_rows[row.transaction_id]) > len(row.names) for row in parsed_file.requests
    )


def _sections_of_lines(parsed_file: RequestImport) -> Iterator[tuple[SourceRow, int | None, str]]:
    """Yield each line with its faculty id and each name under which it may be booked."""
    for row in parsed_file.requests:
        names = *row.names, *(name for _, name in row.former_keys)
        for line in parsed_file.source_rows[row.transaction_id]:
            yield from ((line, row.faculty_id, name) for name in names)
    for skipped in parsed_file.skipped_rows:
        line = SourceRow(skipped.row.sheet, skipped.row.line)
        yield line, skipped.faculty_id, section_name(skipped.program, skipped.group)


def _lines_by_section(readings: Sequence[_MatchedReading]) -> Iterator[list[SourceRow]]:
    """Group the lines that need the same reading, because they could otherwise claim the same booking."""
    sections = defaultdict[SourceRow, set[Hashable]](set)
    for reading in readings:
        for line, match in reading.matches.items():
            sections[line].update((match.row.faculty_id, name_key(name)) for name in match.row.names)
    return connected_groups(sections)


def _add_best_matches(result: MatchedLines, lines: Sequence[SourceRow], readings: Sequence[_MatchedReading]) -> None:
    def matches_in(reading: _MatchedReading) -> _Matches:
        return {line: reading.matches[line] for line in lines if line in reading.matches}

    scores = [_score(list(matches_in(reading).values())) for reading in readings]
    best_score = max(scores)
    best_readings = [reading for reading, score in zip(readings, scores, strict=True) if score == best_score]
    best = best_readings[0]
    matches = matches_in(best)
    result.matches.update(matches)
    for other in best_readings[1:]:
        if best.source.faculty_id in (None, other.source.faculty_id):
            continue
        for line, match in matches_in(other).items():
            booking = matches[line].booking if line in matches else None
            if booking and match.booking and booking.faculty_id != match.booking.faculty_id:
                result.ambiguous.add(line)


def _score(matches: Sequence[BookedRow]) -> tuple[int, ...]:
    """Rate a reading of a section: by its times, by the number of requests that it accounts for, and by the rest.

    Lines with equal times agree with one booking if they are combined, so only that number shows that each has its own.
    """
    own_requests = set()
    for match in matches:
        if match.booking is not None and match.agreement and match.borrowed_times is None:
            own_requests.add(match.booking.number)
    return (
        sum(min(match.agreement, Agreement.SAME_TIMES) for match in matches),
        len(own_requests),
        sum(match.agreement for match in matches),
        sum(match.booking is not None for match in matches),
    )
