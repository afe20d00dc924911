"""The steps that prepare a term: its rooms, its dates, its courses, and its rules and status."""

from collections.abc import Sequence
from itertools import islice
from typing import Final, NamedTuple

from ops.web.actions.commands import operator_principal
from ops.web.authentication import SignedInUser
from ops.web.views.links import RULES_PATH, url_with_query
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year

TRIAL_REQUESTS_MAX: Final = 20
"""A term with more requests than this has its courses, even if programs sent them one at a time."""


class SetupStep(NamedTuple):
    """A step, named by its translation key. `example` is the name of its example file in a URL, if it has one."""

    name: str
    url: str
    is_done: bool
    example: str = ""


def first_steps(
    person: SignedInUser | None, history: RequestHistory, map_builder: RoomMapBuilder, term: str
) -> Sequence[SetupStep]:
    """Return all steps of an open term while any of them remains. Only operators can take them."""
    is_closed = term in history.terms and history.terms[term].closed_seq is not None
    if is_closed or is_year(history, term) or operator_principal(person) is None:
        return ()
    query = {"periodo": term}
    steps = [
        SetupStep("rooms", url_with_query("/periodos", query), not map_builder.has_sample_rooms(term), example="aulas"),
        SetupStep("dates", url_with_query("/periodos/fechas", query), map_builder.calendar(term) is not None),
        SetupStep("requests", url_with_query("/pedir/lista", query), has_courses(history, term), example="cursos"),
    ]
    # A term works without rules, so the last step alone does not keep the list on the page, unless it is a draft.
    is_published = history.is_published(term)
    if is_published and all(step.is_done for step in steps):
        return ()
    if not is_published:
        return [*steps, SetupStep("publish", publishing_url(history, term), is_done=False)]
    return [*steps, SetupStep("rules", url_with_query(RULES_PATH, query), history.rules(term) is not None)]


def publishing_url(history: RequestHistory, term: str) -> str:
    """Return the URL of the form that publishes a draft, or "" if the term is published."""
    return "" if history.is_published(term) else url_with_query(RULES_PATH, {"periodo": term, "publicar": "1"})


def has_courses(history: RequestHistory, term: str) -> bool:
    """Return whether a term has an imported section, or more requests than someone would make as a trial."""
    bookings = list(islice(history.bookings(term), TRIAL_REQUESTS_MAX + 1))
    return any(booking.requirements.has_list_row for booking in bookings) or len(bookings) > TRIAL_REQUESTS_MAX
