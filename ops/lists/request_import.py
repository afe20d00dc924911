"""The requests that were read from a file, and the choices that change them."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.answers.meanings import ValueMeaning
from ops.lists.answers.summary import ColumnTable
from ops.lists.courses.doubtful_rows import DoubtfulRows
from ops.lists.courses.rows_outside_term import RowsOutsideTerm
from ops.lists.courses.sections import SkippedRow
from ops.lists.files.diagnostics import UNREAD_TIMES, UNUSABLE_ANSWERS
from ops.lists.files.tables import SourceRow
from ops.lists.tables.columns import ROOM, Column
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.planning.import_options import RoomlessSection
from projections.rooms.planning.imported_request import ImportedRequest


class CrossListing(NamedTuple):
    """The separate requests of sections that are taught together, and the one request that can replace them."""

    members: Sequence[ImportedRequest]
    request: ImportedRequest


@dataclass(frozen=True, slots=True)
class RequestImport:
    """The requests of an import file, in file order. Send none of them if there are any errors (`problems`).

    A file of sections never has `problems`; its invalid rows are in `skipped_rows` instead. `times_texts` maps each
    transaction id to the original text of the meeting times, and `source_rows` to all rows that the request was built
    from. `sheets` are the sheets that were read. `similar_sheets` have the same columns, but were not read.
    `unknown_faculties` counts how often each unknown faculty is named. `combined_listings` are the cross-listed
    sections that are one request in `requests`; `combinable_listings` are still separate. `clashes` has the transaction
    ids of those combinable requests whose sections seem to be double-booked instead. `room_choices` maps transaction
    ids to the term's rooms that the rows name. If there are any, `read_by_room` reads the file again with a request for
    each room of a section; a file that was read in that way has `read_as_booked` instead. `unknown_rooms` has the
    named rooms that the term lacks, and `keeps_rooms` says whether the user keeps rooms, even if no row names one.
    `ignored_rooms` has the faculty id and name of the sections that do not keep theirs unless the user chooses that.
    `read_with_all_rooms` is set if a section keeps one booking although its rows name several rooms at once.
    `unrelated_classes` is as in `ListContext`.

    `column_table` is how the preview shows the columns, and `meanings` are in force.
    `answer_notes` say how kept answers are used, and `answers_to_save` changes them.
    `answers_to_copy` only files them under the list's name, so an import that changes nothing else does not log it.
    `line_times` has the own meetings of each line that was merged with lines at other times.
    `file_sha256` is the hash of the file's bytes, or empty for rows that came from no file.
    `exported` and `roomless_sections` are as in `ListContext`.
    `rows_outside_term` describes those of `skipped_rows` that have a single date outside the term.
    """

    columns: Sequence[Column]
    requests: Sequence[ImportedRequest]
    notes: Sequence[Diagnostic]
    problems: Sequence[Diagnostic]
    skipped_rows: Sequence[SkippedRow] = ()
    times_texts: Mapping[str, str] = field(default_factory=dict)
    source_rows: Mapping[str, Sequence[SourceRow]] = field(default_factory=dict)
    line_times: Mapping[SourceRow, Hours] = field(default_factory=dict)
    sheets: Sequence[str] = ()
    similar_sheets: Sequence[str] = ()
    unknown_faculties: Mapping[str, int] = field(default_factory=dict)
    combined_listings: Sequence[CrossListing] = ()
    combinable_listings: Sequence[CrossListing] = ()
    room_choices: Mapping[str, Sequence[str]] = field(default_factory=dict)
    read_by_room: Callable[[], RequestImport] | None = field(default=None, compare=False, repr=False)
    read_as_booked: Callable[[], RequestImport] | None = field(default=None, compare=False, repr=False)
    unknown_rooms: Mapping[str, Sequence[str]] = field(default_factory=dict)
    keeps_rooms: bool = False
    ignored_rooms: frozenset[tuple[int, str]] = frozenset()
    clashes: frozenset[str] = frozenset()
    unrelated_classes: frozenset[tuple[str, ...]] = frozenset()
    column_table: ColumnTable = field(default_factory=ColumnTable)
    meanings: Sequence[ValueMeaning] = ()
    answer_notes: Sequence[Diagnostic] = ()
    answers_to_save: ImportAnswersSaved | None = None
    answers_to_copy: ImportAnswersSaved | None = None
    roles_to_keep: Mapping[str, str] = field(default_factory=dict)
    file_sha256: str = field(default="", compare=False)
    exported: frozenset[tuple[int, str]] | None = None
    roomless_sections: frozenset[RoomlessSection] = frozenset()
    doubtful_rows: DoubtfulRows | None = None
    read_with_all_rooms: Callable[[], RequestImport] | None = field(default=None, compare=False, repr=False)
    rows_outside_term: RowsOutsideTerm | None = None
    lacks_times: bool = False

    @property
    def row_errors(self) -> Sequence[Diagnostic]:
        return [reason for row in self.skipped_rows for reason in row.reasons]

    @property
    def has_only_unknown_faculties(self) -> bool:
        """Whether the file names faculties, none of which exists, and therefore requests nothing."""
        has_known_faculty = all(note.code != "no_known_faculty" for note in self.notes)
        return bool(self.unknown_faculties) and not has_known_faculty and not self.requests

    @property
    def unusable_answers(self) -> Sequence[Diagnostic]:
        """Why the list cannot be read as earlier ones were. Only a person may send such a list."""
        return [note for note in (*self.answer_notes, *self.notes) if note.code in UNUSABLE_ANSWERS]

    @property
    def unread_times(self) -> Sequence[Diagnostic]:
        """Why a list without meeting times may be a timetable. Only a person may then book the whole week."""
        return [note for note in self.notes if note.code in UNREAD_TIMES]

    @property
    def has_hours(self) -> bool:
        """Whether the file lists sections with meeting times."""
        return bool(self.times_texts or self.skipped_rows) and not self.lacks_times

    @property
    def has_doubtful_weeks(self) -> bool:
        """Whether the user must choose what the numbers of weeks count."""
        return self.doubtful_rows is not None and self.doubtful_rows.has_doubtful_weeks

    @property
    def named_room_count(self) -> int:
        """The number of requests whose rows name a room that the term has."""
        return sum(request.transaction_id in self.room_choices for request in self.requests)

    @property
    def has_room_column(self) -> bool:
        return any(column.field == ROOM for column in self.columns)

    def keeps_rooms_of(self, request: ImportedRequest) -> bool:
        return self.keeps_rooms and request.section not in self.ignored_rooms

    def combinable_groups(self, *, clashing: bool) -> list[CrossListing]:
        """Return the combinable groups that seem to be double-booked, or the others."""
        return [
            group for group in self.combinable_listings if (group.request.transaction_id in self.clashes) == clashing
        ]

    def without_doubtful_sections(self, changed: Iterable[ImportedRequest]) -> RequestImport:
        """Leave out the sections of those new or changed requests whose rows have two readings."""
        if self.doubtful_rows is None:
            return self
        doubtful_rows, as_skipped, _ = self.doubtful_rows
        sections = set[tuple[int, str]]()
        for request in changed:
            if not doubtful_rows.isdisjoint(self.source_rows.get(request.transaction_id, ())):
                sections.update((request.faculty_id, name) for name in request.names)
        requests = []
        skipped_rows = list(self.skipped_rows)
        for request in self.requests:
            if any((request.faculty_id, name) in sections for name in request.names):
                positions = [each for each in self.source_rows[request.transaction_id] if each in as_skipped]
                skipped_rows += [as_skipped[each]._replace(former_keys=request.former_keys) for each in positions]
            else:
                requests.append(request)
        ids = {request.transaction_id for request in requests}
        return replace(
            self,
            requests=requests,
            skipped_rows=sorted(skipped_rows, key=lambda each: each.row.line),
            combined_listings=[group for group in self.combined_listings if group.request.transaction_id in ids],
        )

    def without_named_rooms(self) -> RequestImport:
        """Return the import in which only the sections that were booked by room are divided by room."""
        if self.read_as_booked is None:
            return self
        return self._read_again(self.read_as_booked)

    def with_all_rooms(self) -> RequestImport:
        """Return the import in which the sections that were booked in one of their named rooms get the others too."""
        if self.read_with_all_rooms is None:
            return self
        return self._read_again(self.read_with_all_rooms)._with_room_preferences()

    def _read_again(self, read: Callable[[], RequestImport]) -> RequestImport:
        return replace(
            read(),
            answer_notes=self.answer_notes,
            answers_to_save=self.answers_to_save,
            answers_to_copy=self.answers_to_copy,
        )

    def with_default_rooms(self) -> RequestImport:
        """Like `with_named_rooms`, except for `ignored_rooms`, and for a file without a column of rooms."""
        if not self.has_room_column:
            return self
        file = self._with_room_preferences() if self.ignored_rooms else self.with_named_rooms()
        # If the term has none of the rooms, they are another system's names, and a note on every row would not help.
        return file if file.named_room_count else replace(file, unknown_rooms={})

    def with_named_rooms(self) -> RequestImport:
        """Return the import in which the sections keep the rooms that their rows name, or prefer them if several.

        Transaction ids stay the same, except that a section that meets in several rooms becomes one request for each.
        """
        if self.read_by_room is not None:
            by_room = self._read_again(self.read_by_room)
            names = {name for _, request in self.combined_listings for name in request.names}
            groups = [group for group in by_room.combinable_listings if names.intersection(group.request.names)]
            return by_room.with_combined_sections(groups).with_named_rooms()
        return replace(self, ignored_rooms=frozenset())._with_room_preferences()

    def _with_room_preferences(self) -> RequestImport:
        def with_room_preference(request: ImportedRequest) -> ImportedRequest:
            rooms = self.room_choices.get(request.transaction_id)
            if rooms and request.section not in self.ignored_rooms:
                return with_first_preference(request, rooms)._replace(
                    stated=(request.stated or frozenset()) | {"wishes"}, keeps_room=bool(request.room)
                )
            return request

        def with_group_preferences(group: CrossListing) -> CrossListing:
            members = list(map(with_room_preference, group.members))
            return CrossListing(members, with_room_preference(group.request))

        combined = list(map(with_group_preferences, self.combined_listings))
        combinable = list(map(with_group_preferences, self.combinable_listings))
        requests = list(map(with_room_preference, self.requests))
        return replace(
            self, requests=requests, combined_listings=combined, combinable_listings=combinable, keeps_rooms=True
        )

    def with_combined_sections(self, groups: Sequence[CrossListing]) -> RequestImport:
        """Return the import with one request for each of `groups`, in the place of its first section."""
        if not groups:
            return self
        group_of = {member.transaction_id: group.request for group in groups for member in group.members}
        requests = dict.fromkeys(group_of.get(request.transaction_id, request) for request in self.requests)
        typed_times = dict(self.times_texts)
        rows = dict(self.source_rows)
        for members, request in groups:
            typed_times[request.transaction_id] = typed_times[members[0].transaction_id]
            rows[request.transaction_id] = sorted(row for member in members for row in rows.pop(member.transaction_id))
        return replace(
            self,
            requests=list(requests),
            times_texts=typed_times,
            source_rows=rows,
            combined_listings=[*self.combined_listings, *groups],
            combinable_listings=[
                group for group in self.combinable_listings if group.members[0].transaction_id not in group_of
            ],
        )


def with_named_room(request: ImportedRequest, rooms: Sequence[str]) -> ImportedRequest:
    """Record the room that a section's rows name, if they name one and it needs one."""
    return request._replace(room=rooms[0] if len(rooms) == sum(request.room_counts) == 1 else "")


def with_first_preference(request: ImportedRequest, rooms: Sequence[str]) -> ImportedRequest:
    requirements = request.requirements
    return request._replace(fit=requirements._replace(wishes=tuple(dict.fromkeys((*rooms, *requirements.wishes)))))
