"""The filters of the log page."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final
from urllib.parse import urlencode

from es.name_validation import fold_for_search
from ops.terminal.time_zone import local_datetime
from ops.text.translations import Translations
from ops.web.rooms.views.localization import KINDS
from projections.rooms.domain.term_calendar import InvalidDates, parse_date
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_filter import EventFilter
from projections.rooms.queries.event_log import EventLogReader, LogEvent
from projections.rooms.queries.import_summaries import list_imports
from projections.rooms.queries.people import events_of_person, known_people

FIELDS: Final = ("aula", "fecha", "registrado", "tipo", "facultad", "persona")
_HIDDEN_TYPES: Final = frozenset((*KINDS["names"], *KINDS["imports"], *KINDS["cluster"]))


class LogFilters:
    """The filters in a query string. `errors` has a translated message for each invalid field."""

    def __init__(self, params: Mapping[str, str], history: RequestHistory, translate: Translations) -> None:
        self._history, self._translate = history, translate
        self.values = {name: params.get(name, "").strip() for name in FIELDS}
        self.errors: dict[str, str] = {}
        terms = history.terms.values()
        self.room_names = list(dict.fromkeys(name for term in terms for name in (*term.catalog.ids, *term.former)))
        self.room = self._read_room_filter()
        self.day = self._read_date("fecha")
        self._log_date_filter = self._read_date("registrado")
        if self.day is not None and not self._is_in_a_term(self.day):
            self.errors["fecha"] = translate("log.no_term_on", date=str(self.day))
        faculty_id = next((known for known in history.faculties if str(known) == self.values["facultad"]), None)
        self._has_subject_filter = (self.room, self.day, faculty_id) != (None, None, None)
        self.subject = EventFilter(history, room=self.room, day=self.day, faculty_id=faculty_id)
        self.people = known_people(history)
        self._person_event_seqs = self._read_person_filter()
        # A filter for a room, date, faculty or type asks for single bookings, so imports are not summarized then.
        is_summarized = not self._has_subject_filter and not self.values["tipo"]
        imports = list_imports(history) if is_summarized else []
        self.imports = {logged.seqs[0]: logged for logged in imports}
        self.undone_imports = {logged.undo_seqs[0]: logged for logged in imports if logged.undo_seqs}
        self._summarized_seqs = {seq for logged in imports for seq in (*logged.seqs, *logged.undo_seqs)}

    def matching_events(self, before: int | None, limit: int) -> Sequence[LogEvent]:
        """Return the matching events that precede event `before`, newest first."""
        if self.errors:
            return []
        seqs = self._seqs_on_logged_date()
        return EventLogReader(self._history).events(
            types=KINDS.get(self.values["tipo"]),
            after=seqs.start - 1,
            before=seqs.stop if before is None else min(before, seqs.stop),
            limit=limit,
            matches=self._is_event_shown,
        )

    def url_prefix(self, path: str) -> str:
        """Return a URL prefix that preserves the filters, ready for more parameters."""
        query = urlencode({name: value for name, value in self.values.items() if value})
        return f"{path}?{query}&" if query else f"{path}?"

    def _is_event_shown(self, seq: int) -> bool:
        """Return whether an event has a line.

        Unless a type is chosen, a booking has only that of its answer, and an import that of its first event.
        """
        if not self._matches(seq):
            return False
        if self.values["tipo"]:
            return True
        if seq in self._summarized_seqs:
            return seq in self.imports or seq in self.undone_imports
        history = self._history
        if (booking := history.booking_of_event(seq)) is None:
            return history.event_type(seq) not in _HIDDEN_TYPES
        if booking.number in self._summarized_seqs and seq == booking.answered_seq:
            return False
        answer_seq = booking.at(history.seq).answered_seq
        return not (answer_seq > seq and history.event_summary(answer_seq) is None and self._matches(answer_seq))

    def _matches(self, seq: int) -> bool:
        if self._person_event_seqs is not None and seq not in self._person_event_seqs:
            return False
        return not self._has_subject_filter or self.subject.matches(seq)

    def _read_person_filter(self) -> set[int] | None:
        name = self.values["persona"]
        if not name:
            return None
        seqs = events_of_person(self._history, name)
        if not seqs:
            self.errors["persona"] = self._translate("log.no_person", name=name[:60])
        return seqs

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

    def _read_room_filter(self) -> str | None:
        text = self.values["aula"]
        if not text or text in self.room_names:
            return text or None
        similar_names = [name for name in self.room_names if fold_for_search(name) == fold_for_search(text)]
        if len(similar_names) == 1:
            return similar_names[0]
        self.errors["aula"] = self._translate("log.no_room", room=text[:60])
        return None

    def _read_date(self, field: str) -> date | None:
        text = self.values[field]
        try:
            return parse_date(text) if text else None
        except InvalidDates:
            self.errors[field] = self._translate("today.bad_date", text=text[:20])
            return None

    def _is_in_a_term(self, day: date) -> bool:
        calendars = (term.calendar_at(self._history.seq) for term in self._history.terms.values())
        return any(calendar is not None and day in calendar for calendar in calendars)
