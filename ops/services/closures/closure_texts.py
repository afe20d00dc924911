"""Describe closures with their dates and reasons, for pages and commands alike."""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from ops.services.closures.existing_closures import ExistingClosure
from ops.text.dates import date_range_in_words, dates_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.queries.placements import RoomClosure


def lifted_closure_in_words(closure: ExistingClosure, translate: Translations) -> str:
    """Return a text such as `“painting” (Oak, February 1 to 26); it remains in force February 13 to 26`."""
    name = closure_name(closure, translate)
    if not closure.remainder.times:
        return name
    return translate("closures.shortened", closure=name, dates=_closed_dates(closure.remainder, translate))


def closure_name(closure: ExistingClosure, translate: Translations) -> str:
    return translate(
        "closures.name",
        reason=translated_reason(closure.reason, translate),
        rooms=abbreviate_room_ids(closure.rooms),
        dates=_closed_dates(closure.when, translate),
    )


def numbered_closure_names(closures: Iterable[ExistingClosure], translate: Translations) -> dict[int, str]:
    """Return a text such as `“painting” (Oak, February 1 to 26), event 12` for each closure, by its event."""
    names = defaultdict[int, list[str]](list)
    for closure in closures:
        names[closure.seq].append(closure_name(closure, translate))
    return {seq: translate("closures.numbered", seq=str(seq), closure=", ".join(names[seq])) for seq in sorted(names)}


def closure_events_in_words(closures: Iterable[tuple[str, RoomClosure]], translate: Translations) -> Iterator[str]:
    """Describe closures, given with their terms: `Oak is closed: February 1 to 26 (painting; Fall, seq 12)`."""
    rooms_by_closure = defaultdict[tuple[str, RoomClosure], list[str]](list)
    for term, closure in closures:
        rooms_by_closure[term, closure._replace(room="")].append(closure.room)
    for (term, closure), rooms in rooms_by_closure.items():
        when = f"{_closed_dates(closure.when, translate)} ({closure.reason}; {term}, seq {closure.seq})"
        yield translate("placements.rooms_closed", count=len(rooms), rooms=abbreviate_room_ids(rooms), when=when)


def _closed_dates(when: DatedTimes, translate: Translations) -> str:
    if dates := dates_in_words(when, translate):
        return dates
    if when.calendar is None:
        return translate("placements.whole_term")
    return date_range_in_words(when.calendar.first, when.calendar.last, translate)
