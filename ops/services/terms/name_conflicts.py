"""Refuse a change that would give a room two names in overlapping terms, and warn of those that have two.

The primary does not check this, so that the requests of existing programs keep their results.
"""

from collections.abc import Callable, Collection, Iterator
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config.catalog_file import configured_catalog
from ops.errors import REFUSED
from ops.services.errors import InvalidInput
from ops.services.terms.room_names import NameConflict, NameMatch, RoomNames, RoomsOfTerm
from ops.text.term_labels import term_in_sentence
from ops.text.translations import Translations, get_translations
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory

_NAMED_MAX: Final = 10


class TwoRoomNames(InvalidInput):
    """A change would give a room two names. `key` selects the remedy."""

    def __init__(self, conflict: NameConflict, key: str = "room_names.give_one_name") -> None:
        super().__init__("", key, kind=REFUSED)
        self.conflict = conflict

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        for_command = translate is None
        return _conflict_with_remedy(self.conflict, self.key, translate or get_translations("en"), for_command)


def check_term_dates(
    history: RequestHistory, config: ClusterConfig, term: str, calendar: TermCalendar | None = None
) -> None:
    """Raise TwoRoomNames unless a term can get these dates or, without any, be opened with its configured ones."""
    names = RoomNames.of(history)
    if term in names.terms:
        rooms = names.terms[term]._replace(calendar=calendar or names.terms[term].calendar)
    elif term in history.terms:  # it is closed, which the primary reports
        return
    else:
        rooms = RoomsOfTerm(term, configured_catalog(config), calendar or configured_calendars(config).get(term))
    for conflict in added_conflicts(names, names.with_terms(rooms), [term]):
        raise TwoRoomNames(conflict)


def added_conflicts(before: RoomNames, after: RoomNames, changed_terms: Collection[str]) -> Iterator[NameConflict]:
    """Yield the pairs of names that a change of some terms adds. Existing pairs must not block other changes."""
    for term, other, matches in after.conflicts():
        if term.name not in changed_terms and other.name not in changed_terms:
            continue
        old_term = before.terms.get(term.name)
        old_other = before.terms.get(other.name)
        existing = set()
        if old_term and old_other and old_term.overlaps(old_other):
            existing = set(before.matches(old_term.catalog, old_other.catalog))
        if added_matches := [match for match in matches if match not in existing]:
            yield NameConflict(term, other, added_matches)


def room_name_warnings(
    history: RequestHistory, translate: Translations, term: str | None = None, *, for_command: bool = False
) -> list[str]:
    """Return a warning for each two overlapping terms that name a room differently, optionally only those of `term`."""
    warnings = []
    for conflict in RoomNames.of(history).conflicts():
        if term in (None, conflict.term.name, conflict.other_term.name):
            warnings.append(_conflict_with_remedy(conflict, "room_names.repair", translate, for_command))
    return warnings


def conflict_in_words(conflict: NameConflict, translate: Translations, *, for_command: bool = False) -> str:
    """Name both terms and the first room's names in a sentence, and then the other rooms."""
    first, *others = conflict.matches
    text = translate(
        _sentence_key(first),
        room=first.room,
        term=term_in_words(conflict.term, translate, for_command=for_command),
        other_room=first.other_room,
        other_term=term_in_words(conflict.other_term, translate, for_command=for_command),
    )
    if not others:
        return text
    pairs = [f"{match.room} / {match.other_room}" for match in others[:_NAMED_MAX]]
    if len(others) > _NAMED_MAX:
        pairs.append("…")
    return f"{text} {translate('room_names.more', count=len(others), pairs=', '.join(pairs))}"


def _sentence_key(match: NameMatch) -> str:
    if match.is_possible:
        return "room_names.possibly_same_room"
    return "room_names.same_space" if match.is_part else "room_names.same_room"


def term_in_words(term: RoomsOfTerm, translate: Translations, *, for_command: bool = False) -> str:
    """Name a term within a sentence. Commands identify a year by its dates, as in their prompts."""
    if for_command and term.is_year and term.calendar is not None:
        return translate("room_names.year", first=term.calendar.first, last=term.calendar.last)
    return term_in_sentence(term.name, translate)


def _conflict_with_remedy(conflict: NameConflict, remedy_key: str, translate: Translations, for_command: bool) -> str:
    if conflict.matches[0].is_part:
        remedy_key = "room_names.list_parts"
    elif conflict.matches[0].is_possible:
        remedy_key = "room_names.rename_or_list_both"
    remedy = translate(remedy_key)
    return f"{conflict_in_words(conflict, translate, for_command=for_command)} {remedy}"
