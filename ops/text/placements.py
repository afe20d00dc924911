"""Describe a request's rooms and their dates, its corrections, and closures, in the user's language."""

from collections import defaultdict
from collections.abc import Iterable, Iterator

from ops.text.amendments import changed_meetings_in_words, detail_changes_in_words, enrollment_changes_in_words
from ops.text.dates import (
    booked_times_in_words,
    date_limits_in_words,
    dates_in_words,
    requested_times_in_words,
)
from ops.text.instructors import handover_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.meeting_times import Hours, spans_of
from projections.rooms.domain.requested_dates import spans_overlapping
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.request_schedules import ClosureUpdate, Schedule
from projections.rooms.queries.room_uses import RoomUse


def append_date_limits(text: str, dated_times: DatedTimes, translate: Translations) -> str:
    """Append the dates to which something is limited, if any: `PLB 102, October 12 to 23`."""
    return ", ".join(filter(None, (text, dates_in_words(dated_times, translate))))


def placements_in_words(
    placements: Iterable[RoomPlacement], unplaced_dates: DatedTimes | None, translate: Translations
) -> list[str]:
    """Return a phrase for each room with its dates, in chronological order, and one for the dates without a room."""
    used_placements = sorted(
        (placement for placement in placements if placement.when.times),
        key=lambda placement: placement.when.occurrences()[:1],
    )
    phrases = [append_date_limits(room, dated_times, translate) for room, dated_times in used_placements]
    return (
        phrases
        if unplaced_dates is None
        else [*phrases, append_date_limits(translate("placements.no_room"), unplaced_dates, translate)]
    )


def schedule_in_words(schedule: Schedule, translate: Translations) -> str:
    """List the rooms of a split request with their dates, or else the dates to which it is limited, if any."""
    if schedule.is_split:
        return "; ".join(placements_in_words(schedule.placements, schedule.unplaced, translate))
    return date_limits_in_words(schedule.when, translate)


def allocation_dates_in_words(schedule: Schedule, hours: Hours, translate: Translations) -> str:
    """Like `schedule_in_words`, but name every period with its hours if some differ from the weekly `hours`."""
    when = schedule.when
    weekly_spans = [span for span in spans_of(when.hours) if span[2].bit_count() > 1]  # single dates have their hours
    current_hours = {span[:2] for span in spans_of(hours)}
    if all(span[:2] in current_hours for span in spans_overlapping(weekly_spans, when.times)):
        return schedule_in_words(schedule, translate)
    rooms = placements_in_words(schedule.placements, schedule.unplaced, translate) if schedule.is_split else []
    return "; ".join([booked_times_in_words(when, translate), *rooms])


def amendments_in_words(
    old_requirements: Requirements,
    new_requirements: Requirements,
    calendar: TermCalendar | None,
    translate: Translations,
) -> Iterator[str]:
    """Yield the phrases for a changed enrollment, changed details and changed meeting times."""
    yield from enrollment_changes_in_words(old_requirements, new_requirements, translate)
    yield from detail_changes_in_words(old_requirements, new_requirements, translate)
    yield from handover_in_words(old_requirements, new_requirements, calendar, translate)
    if old_requirements.times == new_requirements.times:
        return
    if (
        calendar is not None
        and old_requirements.hours
        and new_requirements.hours
        and (old_requirements.schedule or new_requirements.schedule)
    ):
        yield from changed_meetings_in_words(old_requirements.times, new_requirements.times, calendar, translate)
    else:
        old = requested_times_in_words(old_requirements.times, calendar, translate) or translate("reason.all_week")
        new = requested_times_in_words(new_requirements.times, calendar, translate) or translate("reason.all_week")
        yield translate("placements.rescheduled", old=old, new=new)


def room_use_in_words(
    history: RequestHistory, use: RoomUse, calendar: TermCalendar | None, translate: Translations
) -> str:
    """Describe what another term does with a room: `Algebra (spring), Mon 8:00–10:00, April 5 to 12`."""
    dated_times = use.dated_times(calendar)
    if use.holder is None:
        return append_date_limits(translate("shortfall.closed_in", term=use.term), dated_times, translate)
    return f"{history.booking(use.holder.row).name} ({use.term}), {booked_times_in_words(dated_times, translate)}"


def closure_in_words(closure: RoomClosure, translate: Translations) -> str:
    """Describe when and why a room is closed: `October 12 to 23 (painting)`."""
    return f"{dates_in_words(closure.when, translate) or translate('placements.whole_term')} ({closure.reason})"


def closures_in_words(closures: Iterable[RoomClosure], translate: Translations) -> list[str]:
    """Return a sentence for each group of rooms that are closed at the same times for the same reason."""
    groups = defaultdict[RoomClosure, list[str]](list)
    for closure in closures:
        groups[closure._replace(room="", seq=0)].append(closure.room)
    return [
        translate(
            "placements.rooms_closed",
            count=len(rooms),
            rooms=abbreviate_room_ids(rooms),
            when=closure_in_words(closure, translate),
        )
        for closure, rooms in groups.items()
    ]


def closure_updates_in_words(
    updates: Iterable[ClosureUpdate], translate: Translations, *, with_whole_term: bool = False
) -> Iterator[str]:
    """Yield a phrase for each group of rooms that a correction closed or reopened for the same times.

    Changes for the whole term are left out unless `with_whole_term` is set.
    """
    groups = defaultdict[tuple[bool, DatedTimes], list[str]](list)
    for room, is_closing, dated_times in updates:
        if with_whole_term or not dated_times.covers_all_times:
            groups[is_closing, dated_times].append(room)
    for (is_closing, dated_times), rooms in groups.items():
        key = "placements.rooms_closed" if is_closing else "placements.rooms_reopened"
        when = dates_in_words(dated_times, translate) or translate("placements.whole_term")
        yield translate(key, count=len(rooms), rooms=abbreviate_room_ids(rooms), when=when)
