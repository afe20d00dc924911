"""The closures of other terms that keep a term's rooms closed."""

from collections.abc import Iterator
from datetime import date

from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.shared_rooms import translate_room_mask
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery, RoomClosure
from projections.rooms.queries.room_uses import overlapping_terms
from projections.rooms.queries.years import is_year, open_years


def closures_of_other_terms(history: RequestHistory, name: str, today: date) -> Iterator[tuple[str, RoomClosure]]:
    """Yield the closures of years and overlapping terms that are not over, each with the term that stores it.

    A year's closure keeps all its dates, because a year has no pages on which users would look for it. The others are
    limited to this term's dates.
    """
    term = history.terms.get(name)
    calendar = None if term is None else term.calendar_at(history.seq)
    if term is None or term.closed_seq is not None or calendar is None:
        return
    overlapping = (other.name for other in overlapping_terms(history, term, history.seq))
    for other_name in dict.fromkeys((*overlapping, *open_years(history))):
        other = history.terms[other_name]
        other_calendar = other.calendar_at(history.seq)
        if other is term or other_calendar is None or other_calendar.last < today:
            continue
        for closure in PlacementQuery(history, other_name).closures(today):
            when = closure.when
            if not is_year(history, other_name):
                when = DatedTimes(other_calendar.convert_to_calendar(when.stored, calendar), (), calendar)
            rooms = translate_room_mask(1 << other.catalog.ids.index(closure.room), other.catalog, term.catalog)
            for position in positions_in(rooms) if when.times else ():
                yield other_name, closure._replace(room=term.catalog.ids[position], when=when)
