"""Choose the current term, and close a term."""

from datetime import date
from typing import NamedTuple
from uuid import uuid4

from es.errors import LogError
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import CloseRequest
from ops.errors import REFUSED, OperationError
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan, Note, ReadHistory
from ops.text.dates import booked_times_in_words
from ops.text.formatting import printable_text
from ops.text.placements import closures_in_words
from ops.text.translations import Translations
from projections.rooms.decisions.term_admission import similar_term_reason
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.name_matching import find_similar_term
from projections.rooms.domain.term_losses import TermLosses, count_term_losses
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.years import is_year, open_years


class ClosingEffects(NamedTuple):
    """The numbers of allocations that closing a term ends, of their rooms, and of the proposals that it cancels."""

    allocations: int
    rooms: int
    proposals: int


class YearLosses(NamedTuple):
    """A line for each closure and booking that is not over, and that closing a year drops."""

    closures: list[str]
    bookings: list[str]


def plan_current_term(
    read_history: ReadHistory, config: ClusterConfig, actor: Actor, term: str
) -> CommandPlan[CurrentTermChosen]:
    """Make a term the current one. Raises OperationError if it is a year, or requests could not open it."""
    role = actor.operator_role()
    try:
        history = read_history()
        has_real_rooms = {name: not each.catalog.is_sample for name, each in history.terms.items()}
        names_year = is_year(history, term)
    except OperationError, LogError, OSError:  # this machine has no readable log
        has_real_rooms = None
        names_year = first_day_in_name(term) is not None and term != config.current_term
    if names_year:
        raise InvalidInput("term", "terms.year.not_current", {"term": term}, REFUSED)
    is_known = term in (has_real_rooms or ()) or term in (config.terms or ())
    if config.terms is not None and not is_known:
        message = f"{printable_text(term)} is not listed in terms; add it to aulario.toml and restart"
        raise OperationError(message, REFUSED)
    if has_real_rooms is None:
        return CommandPlan(CurrentTermChosen(term), role)
    if not is_known and (similar_term := find_similar_term(term, has_real_rooms)):
        raise OperationError(printable_text(similar_term_reason(term, similar_term)), REFUSED)
    notes = []
    values = {"term": printable_text(term)}
    if any(has_real_rooms.values()) and not has_real_rooms.get(term, config.catalog is not None):
        notes.append(Note("terms.needs_rooms", values))
    elif term not in has_real_rooms:  # a mistyped name would otherwise go unnoticed until a request had opened it
        notes.append(Note("terms.opens_on_request", values))
    return CommandPlan(CurrentTermChosen(term), role, tuple(notes))


def should_become_current(history: RequestHistory, config: ClusterConfig, term: str) -> bool:
    """Return whether a term that gets real rooms would otherwise stay hidden behind a current term with sample rooms.

    Trial bookings do not matter, because a term with sample rooms refuses requests once real rooms exist.
    """
    if term == config.current_term or first_day_in_name(term) is not None:
        return False
    has_other_real_rooms = any(not each.catalog.is_sample for name, each in history.terms.items() if name != term)
    return config.catalog is None and not has_other_real_rooms


def plan_closing(
    actor: Actor, term: str, transaction_id: str = "", *, drops_meetings: bool
) -> CommandPlan[CloseRequest]:
    request = CloseRequest(transaction_id or str(uuid4()), term, drops_meetings=drops_meetings)
    return CommandPlan(request, actor.operator_role())


def preview_losses(history: RequestHistory, name: str, moment: Moment) -> TermLosses:
    """Return what closing a term at `moment` would drop."""
    confirmed = (booking.hours for booking in history.bookings(name, [CONFIRMED]))
    pending = (booking.hours for booking in history.bookings(name, [HELD]))
    return count_term_losses(history.terms[name].calendar_at(history.seq), moment, confirmed, pending)


def preview_closing(history: RequestHistory, name: str) -> ClosingEffects:
    """Return what closing an open term would end."""
    term = history.terms[name]
    holders = list(history.room_occupants(term, history.seq))
    confirmed_holders = [holder for holder in holders if not holder.waits]
    return ClosingEffects(
        allocations=len({holder.row for holder in confirmed_holders}),
        rooms=term.catalog.mask(holder.position for holder in confirmed_holders).bit_count(),
        proposals=len({holder.row for holder in holders if holder.waits}),
    )


def describe_year_losses(history: RequestHistory, name: str, today: date, translate: Translations) -> YearLosses | None:
    """Return what closing a year would drop from `today` on, or None unless it is a year with any such entries."""
    calendar = open_years(history).get(name)
    if calendar is None or calendar.last < today:
        return None
    bookings = []
    for booking in history.bookings(name, [CONFIRMED]):
        state = booking.to_state()
        if coming_times := state.meetings & calendar.days(today):
            rooms = ", ".join(room.id for room in state.rooms_during(coming_times))
            when = booked_times_in_words(state.dated_times(coming_times), translate)
            bookings.append(f"{booking.full_name}: {when} ({rooms})" if rooms else f"{booking.full_name}: {when}")
    closures = closures_in_words(PlacementQuery(history, name).closures(today), translate)
    return YearLosses(closures, bookings) if closures or bookings else None
