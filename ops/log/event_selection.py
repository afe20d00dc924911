"""Apply `EventCriteria` to a history, for the log page, `log tail`, `log export` and `replay`."""

import re
from collections.abc import Collection, Iterator

from ops.log.event_criteria import KINDS, EventCriteria
from ops.text.translations import Translations
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_filter import EventFilter
from projections.rooms.queries.import_changes import import_of_event
from projections.rooms.queries.people import spellings_of_person


class EventSelection:
    """The events that meet the criteria, apart from `since` and `until`. Valid until the history changes."""

    def __init__(self, history: RequestHistory, criteria: EventCriteria) -> None:
        self.history = history
        self._criteria = criteria
        terms = history.terms.values()
        self.room_names = list(dict.fromkeys(name for term in terms for name in (*term.catalog.ids, *term.former)))
        self.subject = EventFilter(
            history,
            room=criteria.room,
            day=criteria.day,
            faculty_id=criteria.faculty_id,
            program=criteria.program,
            term=criteria.term,
            alters_past=criteria.alters_past,
        )
        self.import_id = None if criteria.import_id is None else self._find_import_id(criteria.import_id)
        self._spellings = None if criteria.person is None else spellings_of_person(history, criteria.person)

    def find_errors(self, translate: Translations) -> dict[str, str]:
        """Return a message for each criterion that the log does not know, because it is probably mistyped."""
        history, criteria, errors = self.history, self._criteria, {}
        if criteria.person is not None and not self._spellings:
            errors["person"] = translate("log.no_person", name=criteria.person[:60])
        if criteria.room is not None and self.subject.found_room is None:
            errors["room"] = translate("log.no_room", room=criteria.room[:60])
        if criteria.program is not None and not any(history.search(self.subject.matches_program)):
            errors["program"] = translate("log.no_program", name=criteria.program[:60])
        if criteria.faculty_id is not None and criteria.faculty_id not in history.faculties:
            errors["faculty_id"] = translate("log.no_faculty", id=str(criteria.faculty_id))
        if criteria.term is not None and criteria.term not in history.terms:
            errors["term"] = translate("log.no_term_named", name=criteria.term[:60])
        if criteria.import_id is not None and self.import_id is None:
            errors["import_id"] = translate("log.no_import", id=criteria.import_id[:60])
        if criteria.day is not None:
            calendars = (term.calendar_at(history.seq) for term in history.terms.values())
            if not any(calendar is not None and criteria.day in calendar for calendar in calendars):
                errors["day"] = translate("log.no_term_on", date=str(criteria.day))
        return errors

    def newest_first(self, after: int, last: int, types: Collection[str] | None = None) -> Iterator[int]:
        """Yield the matching events from `last` back to the one that follows `after`. `types` overrides the kind."""
        for seq in self.history.event_seqs(last, types or KINDS.get(self._criteria.kind or "")):
            if seq <= after:
                return
            if self.matches_ignoring_kind(seq):
                yield seq

    def matches_ignoring_kind(self, seq: int) -> bool:
        if self._spellings is not None and self.history.person(seq) not in self._spellings:
            return False
        if self.import_id is not None and self._import_of(seq) != self.import_id:
            return False
        return not self.subject.has_conditions or self.subject.matches(seq)

    def _find_import_id(self, text: str) -> str | None:
        """Return the id of the import that has this id, or an event with this number."""
        history = self.history
        known_ids = set(map(self._import_of, history.event_seqs(types=["ImportStarted"])))
        known_ids.update(attribution.import_id or None for _, attribution in history.attributed_events())
        if text in known_ids:
            return text
        is_event = re.fullmatch(r"\d{1,18}", text) and 1 <= int(text) <= history.seq
        return self._import_of(int(text)) if is_event else None

    def _import_of(self, seq: int) -> str | None:
        # An import's first event has the id as a field; the others have it in their attribution.
        if (summary := self.history.event_summary(seq)) and summary.type == "ImportStarted":
            return str(dict(summary.body)["import_id"])
        return import_of_event(self.history, seq)
