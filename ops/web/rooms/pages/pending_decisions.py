"""The start page's list *To decide*: one group for each kind of decision, with the actions open to the user."""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlencode

from ops.services.bookings.swaps import find_swap_for_crowded
from ops.text.today import closure_in_words, section_problem_in_words, swap_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import REOPEN, operator_principal
from ops.web.actions.permissions import is_operator_or_auditor, principal_for_faculty
from ops.web.authentication import SignedInUser
from ops.web.views.links import MEETING_PATH, meeting_url
from ops.web.views.selected_meeting import LATER, SCOPE_FIELD, has_ended
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.overview import Overview
from projections.rooms.queries.pending_decisions import (
    CLOSED_ROOM,
    KINDS,
    PendingClosure,
    PendingSection,
    is_accepted_over_capacity,
)

ACCEPTED_OVER_CAPACITY: Final = "accepted_over_capacity"
PAGE_ROWS: Final = 50
NAMED: Final = 3
"""The number of rows that a folded group names, and of rooms that a closure names."""


class DecisionRow(NamedTuple):
    """A section, or a closure of `size` rooms. `action` is the translation key of its button, and `url` its target."""

    name: str
    detail: str
    action: str
    url: str
    size: int = 1
    dismiss_url: str | None = None
    title: str = ""


class DecisionGroup(NamedTuple):
    """The decisions of one kind. `size` counts sections or rooms, and `total` rows. `rows` are those shown.

    `placeable_count` counts the sections whose own times have become free.
    """

    kind: str
    size: int
    total: int
    rows: Sequence[DecisionRow]
    placeable_count: int = 0

    @property
    def is_decided(self) -> bool:
        """Whether the group only recalls earlier decisions, and so is shown below the list."""
        return self.kind in (CLOSED_ROOM, ACCEPTED_OVER_CAPACITY)


def user_faculty_ids(person: SignedInUser | None) -> set[int]:
    """Return the faculties to which the user's list is limited. It is empty for operators and auditors."""
    if person is None or is_operator_or_auditor(person):
        return set()
    return {
        int(identity.name.partition("/")[0])
        for identity in person.identities
        if identity.kind in ("faculty", "program")
    }


def pending_decision_groups(
    history: RequestHistory,
    overviews: Sequence[Overview],
    person: SignedInUser | None,
    faculty_ids: set[int],
    unfolded: str,
    page: int,
    translate: Translations,
) -> Iterator[DecisionGroup]:
    """Yield the groups that have rows. The group of kind `unfolded` has a page of rows, the others only a few.

    The first overview is that of the term on the page.
    """
    closures = [closure for overview in overviews for closure in overview.pending.closures]
    sections_by_kind: dict[str, list[tuple[Overview, PendingSection]]] = {
        kind: [] for kind in (*KINDS, ACCEPTED_OVER_CAPACITY)
    }
    for overview in overviews:
        for section in overview.pending.sections:
            if not faculty_ids or section.faculty_id in faculty_ids:
                is_accepted = is_accepted_over_capacity(history, section, overview.today)
                sections_by_kind[ACCEPTED_OVER_CAPACITY if is_accepted else section.kind].append((overview, section))
    for kind, sections in sections_by_kind.items():
        total = len(closures if kind == CLOSED_ROOM else sections)
        if not total:
            continue
        first = min(page - 1, (total - 1) // PAGE_ROWS) * PAGE_ROWS
        visible = slice(first, first + PAGE_ROWS) if kind == unfolded else slice(NAMED)
        if kind == CLOSED_ROOM:
            rows = [_closure_row(overviews[0].term, closure, person, translate) for closure in closures[visible]]
            rooms = {room for closure in closures for room in closure.rooms}
            yield DecisionGroup(kind, len(rooms), total, rows)
        else:
            rows = [_section_row(history, *entry, person, translate) for entry in sections[visible]]
            placeable_count = sum(bool(section.free_rooms) or section.has_free_dates for _, section in sections)
            yield DecisionGroup(kind, total, total, rows, placeable_count)


def _section_row(
    history: RequestHistory,
    overview: Overview,
    section: PendingSection,
    person: SignedInUser | None,
    translate: Translations,
) -> DecisionRow:
    action, url = "show", f"/solicitudes/{section.request}"
    dismiss_url = None
    swap = find_swap_for_crowded(history, overview, section)
    # For a removed person's booking, the choice between a successor and cancelling is on its page.
    if person and principal_for_faculty(person, section.faculty_id) is not None and not section.removed_account:
        dismiss_url = f"{url}/descartar?volver=hoy" if section.is_denied else None
        if section.larger is not None:
            action, url = "move", f"{url}/cambiar?inscritos={section.fit.seats}"
        elif swap and (
            own_swap := swap if person.operator else find_swap_for_crowded(history, overview, section, person.actor)
        ):
            swap = own_swap
            action = "swap"
            url = _move_url(section) or url
        elif section.lost_features:
            action, url = "move", _move_url(section) or url
        elif section.room is not None and not section.free_rooms:
            action, url = "change", f"{url}/cambiar"
        else:  # the page of a denied request explains what would have got it a room
            action, url = "find", url if section.is_denied else f"{url}/aula"
    name = f"{section.name} ({section.fit.seats})" if section.fit.seats and section.room is None else section.name
    title = "" if section.fit.title == section.name else section.fit.title
    detail = section_problem_in_words(section, translate)
    if swap is not None:
        detail += f" {swap_in_words(swap.other.name, swap.room, translate)}"
    return DecisionRow(name, detail, action, url, dismiss_url=dismiss_url, title=title)


def _move_url(section: PendingSection) -> str:
    """Return the URL of the page that lists rooms and swaps for a section's remaining meetings, if they have dates."""
    meetings = [meeting for meeting in section.when.occurrences() if not has_ended(meeting)]
    if not meetings or section.room is None:
        return ""
    url = meeting_url(section.request, meetings[0].day, meetings[0].start, section.room.id)
    return url.replace(MEETING_PATH, f"{MEETING_PATH}/mover", 1) + (f"&{SCOPE_FIELD}={LATER}" if meetings[1:] else "")


def _closure_row(
    term: str, closure: PendingClosure, person: SignedInUser | None, translate: Translations
) -> DecisionRow:
    rooms = closure.rooms
    name = ", ".join(rooms[:NAMED]) + (f" {translate('today.more', count=len(rooms) - NAMED)}" if rooms[NAMED:] else "")
    if operator_principal(person) is None:
        action = "show"
        url = f"/aulas/semana?{urlencode({'periodo': term, 'aula': rooms[0]})}"
    else:
        query: dict[str, object] = {"periodo": term, "accion": REOPEN, "aula": rooms}
        if not closure.when.covers_all_times and (days := closure.when.occurrences()):
            query |= {"desde": days[0].day, "hasta": days[-1].day}
        action = "reopen"
        url = f"/aulas/corregir?{urlencode(query, doseq=True)}"
    return DecisionRow(name, closure_in_words(closure, translate), action, url, len(rooms))
