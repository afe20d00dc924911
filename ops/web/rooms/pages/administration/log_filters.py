"""The filters of the log page."""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from itertools import islice
from typing import Final
from urllib.parse import urlencode

from ops.config.time_zone import local_datetime
from ops.log.event_criteria import KINDS, EventCriteria
from ops.log.event_selection import EventSelection
from ops.text.former_names import rename_in_words
from ops.text.translations import Translations
from projections.rooms.domain.term_calendar import InvalidDates, parse_date
from projections.rooms.history.booking import BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import EventLogReader, LogEvent
from projections.rooms.queries.import_summaries import list_imports
from projections.rooms.queries.overview import terms_on
from projections.rooms.queries.people import known_people

FIELDS: Final = ("aula", "fecha", "registrado", "tipo", "facultad", "persona", "programa", "importacion", "pasadas")
_FIELD_OF_CRITERION: Final = {
    "person": "persona", "room": "aula", "program": "programa", "day": "fecha", "import_id": "importacion",
}  # fmt: skip
_MINOR_TYPES: Final = ("CatalogAdopted", *KINDS["names"], *KINDS["imports"], *KINDS["cluster"])
_HIDDEN_TYPES: Final = frozenset(_MINOR_TYPES) - {"FacultiesAdded"}


class LogFilters:
    """The filters in a query string. `errors` has a translated message for each invalid field."""

    def __init__(self, params: Mapping[str, str], history: RequestHistory, translate: Translations) -> None:
        self._history = history
        self._translate = translate
        self.values = {name: params.get(name, "").strip() for name in FIELDS}
        self.errors: dict[str, str] = {}
        self.day = self._read_date("fecha")
        self._log_date_filter = self._read_date("registrado")
        criteria = EventCriteria(
            person=self.values["persona"] or None,
            room=self.values["aula"] or None,
            program=self.values["programa"] or None,
            faculty_id=next((known for known in history.faculties if str(known) == self.values["facultad"]), None),
            kind=self.values["tipo"],
            day=self.day,
            import_id=self.values["importacion"] or None,
            alters_past=bool(self.values["pasadas"]),
        )
        self.selection = EventSelection(history, criteria)
        for criterion, message in self.selection.find_errors(translate).items():
            self.errors[_FIELD_OF_CRITERION[criterion]] = message
        self.rename_note = rename_in_words(history, criteria.room, None, translate)
        self.people = known_people(history)
        # A filter for a subject, type or import asks for single bookings, so imports are not summarized then.
        is_summarized = not (self.selection.subject.has_conditions or criteria.kind or criteria.import_id)
        self._all_imports = list_imports(history)
        imports = self._all_imports if is_summarized else []
        self.imports = {logged.seqs[0]: logged for logged in imports}
        self.undone_imports = {logged.undo_seqs[0]: logged for logged in imports if logged.undo_seqs}
        self._summarized_seqs = {seq for logged in imports for seq in (*logged.seqs, *logged.undo_seqs)}

    def matching_events(self, before: int | None, limit: int) -> Sequence[LogEvent]:
        """Return the matching events that precede event `before`, newest first."""
        if self.errors:
            return []
        seqs = self._seqs_on_logged_date()
        end = seqs.stop if before is None else min(before, seqs.stop)
        matching_seqs = self.selection.newest_first(seqs.start - 1, max(end - 1, 0))
        shown_seqs: Iterator[int] = filter(self._is_event_shown, matching_seqs)
        if not self.values["tipo"]:
            shown_seqs = (seq - 1 if self._history.is_completion(seq) else seq for seq in shown_seqs)
        reader = EventLogReader(self._history)
        events = map(reader.event, islice(shown_seqs, limit))
        return [event for event in events if event]

    def room_name_on_day(self) -> str | None:
        """Return the selected room's name in the schedule of the selected date, or None if that lacks the room."""
        room = self.selection.subject.found_room
        if room is None or self.day is None:
            return None
        for term in terms_on(self._history, self.day, None, with_closed=True, with_years=True):
            name = room.name_in(term)
            if any(listed.id == name for listed in self._history.terms[term].catalog.current_rooms):
                return name
        return None

    def import_choices(self) -> Iterator[tuple[str, BookingStep]]:
        """Yield each import's id and first step, newest first."""
        for logged in self._all_imports:
            yield logged.id, self._history.steps_at(logged.seqs[0])[0]

    def url_prefix(self, path: str) -> str:
        """Return a URL prefix that preserves the filters, ready for more parameters."""
        query = urlencode({name: value for name, value in self.values.items() if value})
        return f"{path}?{query}&" if query else f"{path}?"

    def _is_event_shown(self, seq: int) -> bool:
        """Return whether a matching event has a line.

        Unless a type is chosen, a booking has only that of its answer, and an import that of its first event.
        A booking's completion stands for its answer, because it may be the only event that matches a room or date.
        """
        if self.values["tipo"]:
            return True
        if seq in self._summarized_seqs:
            return seq in self.imports or seq in self.undone_imports
        history = self._history
        if (booking := history.booking_of_event(seq)) is None:
            return history.event_type(seq) not in _HIDDEN_TYPES
        if booking.number in self._summarized_seqs and seq == booking.answered_seq:
            return False
        if seq < booking.completion_seq and self.selection.matches_ignoring_kind(booking.completion_seq):
            return False
        answer_seq = booking.at(history.seq).answered_seq
        has_later_answer = answer_seq > seq and history.event_summary(answer_seq) is None
        return not (has_later_answer and self.selection.matches_ignoring_kind(answer_seq))

    def _seqs_on_logged_date(self) -> range:
        """Return the events that were logged on the selected date, or all events. Log time never decreases."""
        seqs = range(1, self._history.seq + 1)
        if self._log_date_filter is None:
            return seqs

        def date_ordinal_of_event(seq: int) -> int:
            return local_datetime(self._history.ts_us(seq)).toordinal()

        wanted = self._log_date_filter.toordinal()
        return seqs[
            bisect_left(seqs, wanted, key=date_ordinal_of_event) : bisect_left(
                seqs, wanted + 1, key=date_ordinal_of_event
            )
        ]

    def _read_date(self, field: str) -> date | None:
        text = self.values[field]
        try:
            return parse_date(text) if text else None
        except InvalidDates:
            self.errors[field] = self._translate("today.bad_date", text=text[:20])
            return None
