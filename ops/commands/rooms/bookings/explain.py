"""`aulario explain`: show the result of a request and the reason for it."""

from collections.abc import Iterator, Mapping, Sequence
from datetime import date
from itertools import islice
from typing import Any, NamedTuple

import click

from es.name_validation import fold_for_search
from ops.commands.log.options import log_options
from ops.commands.log.queries import listed_history, print_note_if_renamed
from ops.commands.terminal.abbreviations import expand_abbreviated_id
from ops.commands.terminal.options import NAME
from ops.commands.terminal.output import output_option, print_json, print_table
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import current_moment, today
from ops.errors import USAGE, OperationError
from ops.services.bookings.placement_fields import non_empty_fields, placement_fields
from ops.services.listings import viewed_day
from ops.text.class_links import details_in_words
from ops.text.dates import date_limits_in_words, meetings_in_words
from ops.text.formatting import format_count, format_timestamp, printable_text
from ops.text.instructors import instructors_in_words
from ops.text.meeting_times import hours_as_phrase
from ops.text.output_formats import JSON, TABLE
from ops.text.placements import closures_in_words, placements_in_words, schedule_in_words
from ops.text.requests import result_reason_in_words, room_counts_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.shortfalls import BlockedRow, blocked_room_rows, remedy_in_words
from ops.text.timeline import LifecycleStep, describe_lifecycle_steps
from ops.text.translations import get_translations
from ops.text.why_not import explain_why_not
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.displayed_times import displayed_times, real_assignments
from projections.rooms.domain.meeting_times import has_weeks_per_meeting, hour_texts, week_texts, weeks_in
from projections.rooms.domain.requirements import FLAT_FIELDS, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.explanations import BlockingRequest, ResultExplanation, build_explanation
from projections.rooms.queries.request_schedules import (
    BookedTimes,
    Schedule,
    bookings_of,
    limited_closures,
    past_placements_of,
    schedule_of,
    schedule_of_booking,
)
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery
from projections.rooms.queries.room_lookup import FoundRoom, find_room
from projections.rooms.queries.room_status import CLOSED, SHARED, RoomStatusQuery
from projections.rooms.queries.shortfalls import Shortfall, shortfall_of
from projections.rooms.queries.timetable import is_listed_under
from projections.rooms.queries.why_not import RoomReason

SHOWN_MAX = 10
LANGUAGE = "en"


class ExplainedRequest(NamedTuple):
    """A request, the reason for its result, and the requests that were pending or decided shortly before it."""

    lifecycle: RequestLifecycle
    reason: ResultExplanation
    reason_calendar: TermCalendar | None
    earlier_requests: Sequence[RequestLifecycle]
    shortfall: Shortfall
    schedule: Schedule
    steps: Sequence[LifecycleStep]
    blocked_rows: Sequence[BlockedRow]
    past_placements: Sequence[RoomPlacement]
    attributions: Sequence[Mapping[str, Any]]
    was_confirmed: bool
    why_not: Sequence[tuple[RoomReason, str]]
    unseated: int
    details: Mapping[str, str]


class Explanations(NamedTuple):
    """The newest matching requests, the number of older ones omitted, and the room's status if a room was named."""

    requests: Sequence[ExplainedRequest]
    omitted_count: int
    room_status: str | None


@click.command()
@click.argument("what", metavar="TRANSACTION|ROOM|PROGRAM", type=NAME)
@log_options
@click.option("--why-not", type=NAME, metavar="ROOM", help="Say why the request did not get this room.")
@output_option(TABLE, JSON)
def explain(what: str, cluster: ClusterOptions, why_not: str | None, output: str) -> None:
    """Explain the result of a request: which rooms were free, who had the others, and what would help after a denial.

    Identify the request by its transaction id (the first eight characters of a UUID suffice), by a room that it has or
    had, by its program or section, or by a text in its details. The newest requests come first.

    Like `aulario allocations`, this command reads a log.

    \b
    Examples:
      aulario explain B03-C12 --dir cluster
      aulario explain "Ingeniería de Sistemas"
      aulario explain Algebra --why-not B01-C02
      aulario explain 0b0e6f5c-6f0e-4a86-9d0c-0c8f6a3a1f52 -o json
    """
    history = listed_history(cluster)
    if why_not is not None and find_room(history, why_not) is None:
        raise OperationError(f"no room is called {why_not!r}; `aulario room list` shows the names", USAGE)
    print_note_if_renamed(history, why_not)
    explanations = _find_and_explain(history, what, viewed_day(history), why_not)
    if output == JSON:
        for explanation in explanations.requests:
            print_json(_explanation_json_fields(explanation))
        return
    if explanations.room_status is not None:
        echo(explanations.room_status)
    for index, explanation in enumerate(explanations.requests):
        if index or explanations.room_status is not None:
            click.echo()
        if why_not is None:
            echo("\n".join(_explanation_lines(explanation)))
            _print_shortfall(explanation)
        else:
            _print_why_not(explanation)
    if explanations.omitted_count:
        omitted_text = format_count(explanations.omitted_count, "older request")
        echo(f"\n{omitted_text} left out: `aulario allocations --all` has those that got rooms.")


def _find_and_explain(history: RequestHistory, search_text: str, today: date, other_room: str | None) -> Explanations:
    """Explain the requests of the named transaction, room or program. Raise OperationError if it is unknown."""
    requests = RequestQuery(history)
    lifecycles = sorted(requests.find_by_id(search_text, today), reverse=True)
    room_status = None
    if not lifecycles and (room := _find_existing_room(history, search_text)) is not None:
        print_note_if_renamed(history, search_text)
        tenures = RoomStatusQuery(history).history(search_text)
        occupants = (requests.lifecycle_of(tenure.request, today) for tenure in reversed(tenures))
        lifecycles = [lifecycle for lifecycle in occupants if lifecycle is not None]
        state = _describe_room_state(history, room, today, was_allocated=bool(lifecycles))
        notes = _describe_closures(history, room, today) + _describe_faculty_restriction(history, room)
        room_status = f"{printable_text(room.name)} {state}.{notes}"
    elif not lifecycles:
        name = fold_for_search(search_text)
        lifecycles = [
            lifecycle
            for lifecycle in requests.search(program=search_text, limit=history.seq, today=today)
            if name in (fold_for_search(lifecycle.program), fold_for_search(lifecycle.asked_as or ""))
            or is_listed_under(name, list(map(fold_for_search, lifecycle.requirements.further_names)))
        ]
        if not lifecycles:  # one section, such as "Algebra 02"
            sections = history.search(lambda booking: fold_for_search(booking.name) == name)
            matches = (requests.lifecycle_of(section.number, today) for section in sections)
            lifecycles = [lifecycle for lifecycle in matches if lifecycle]
        # Abbreviations and details are tried last, so that a room or program with exactly this name wins.
        lifecycles = lifecycles or sorted(
            requests.find_by_id(expand_abbreviated_id(search_text, history.transaction_ids()), today), reverse=True
        )
        lifecycles = lifecycles or [
            lifecycle
            for lifecycle in requests.search(text=search_text, limit=history.seq, today=today)
            if _has_detail_containing(lifecycle, search_text)
        ]
        if not lifecycles:
            raise OperationError(f"no transaction, room or program is called {search_text!r}", USAGE)
    explained = [
        _explain_request(history, requests, lifecycle, today, other_room) for lifecycle in lifecycles[:SHOWN_MAX]
    ]
    return Explanations(explained, len(lifecycles[SHOWN_MAX:]), room_status)


def _find_existing_room(history: RequestHistory, name: str) -> FoundRoom | None:
    """A term without bookings forgets a room that it removes, so nothing is left to explain."""
    room = find_room(history, name)
    return room if room and any(room.position_in(term) is not None for term in history.terms.values()) else None


def _has_detail_containing(lifecycle: RequestLifecycle, search_text: str) -> bool:
    return any(fold_for_search(search_text) in fold_for_search(text) for text in lifecycle.details.values())


def _describe_room_state(history: RequestHistory, room: FoundRoom, today: date, *, was_allocated: bool) -> str:
    """Describe a room's state in the open terms as the end of a sentence, such as "is free"."""
    status = RoomStatusQuery(history)
    states = set[str]()
    closed_in = list[str]()
    term_of_booking: dict[BookedTimes, str] = {}
    for term in history.terms.values():
        if term.closed_seq is None and (position := room.position_in(term)) is not None:
            part_ids = term.catalog.rooms[position].parts or (term.catalog.ids[position],)
            term_states = {state.state for state in status.rooms(term.name, today=today) if state.room.id in part_ids}
            states |= term_states
            closed_in += [term.name] if term_states == {CLOSED} else []
            by_room = bookings_of(history, term.name, part_ids, today=today)
            term_of_booking |= {booking: term.name for part_id in part_ids for booking in by_room.get(part_id, ())}
    if not term_of_booking:
        if states == {CLOSED}:
            return "is closed"
        if SHARED in states:
            return f"is closed in {printable_text(', '.join(closed_in))}" if closed_in else "has no bookings"
        return "is free" if was_allocated else "is free and has never been allocated"
    return _describe_bookings(history, term_of_booking)


def _describe_bookings(history: RequestHistory, term_of_booking: Mapping[BookedTimes, str]) -> str:
    """Say who has a room as the end of a sentence, such as "belongs to Física"."""
    is_shared = any(booking.when.hours or not booking.when.covers_all_times for booking in term_of_booking)
    names_terms = len(set(term_of_booking.values())) > 1
    translate = get_translations(LANGUAGE)
    descriptions = []
    for booking, term_name in islice(term_of_booking.items(), SHOWN_MAX):
        occupant = history.booking_by_number(booking.request)
        if is_shared:
            has_own_dates = booking.when.calendar is not None and has_weeks_per_meeting(booking.when.hours)
            is_limited = (
                not booking.when.covers_all_times or has_own_dates or date_limits_in_words(booking.when, translate)
            )
            times_text = (
                f"({meetings_in_words(booking.when, translate)})"
                if is_limited
                else hours_as_phrase(displayed_times(booking.when.hours, booking.when.calendar), translate)
            )
            description = f"{printable_text(occupant.name)} {times_text}"
        else:
            verb = "is held for" if occupant.state == HELD else "belongs to"
            description = f"{verb} {printable_text(occupant.requirements.name or occupant.program)}"
        if occupant.is_pending_request:
            description += f", pending request {occupant.number}"
        descriptions.append(f"{description} in {printable_text(term_name)}" if names_terms else description)
    if len(term_of_booking) > SHOWN_MAX:
        descriptions.append(f"{len(term_of_booking) - SHOWN_MAX} more")
    return f"is used by {'; '.join(descriptions)}" if is_shared else " and ".join(descriptions)


def _describe_closures(history: RequestHistory, room: FoundRoom, today: date) -> str:
    """Return a sentence for each limited closure of a room or its parts in an open term."""
    closures = []
    for term in history.terms.values():
        if term.closed_seq is None and (position := room.position_in(term)) is not None:
            part_ids = term.catalog.rooms[position].parts or (term.catalog.ids[position],)
            closures += [
                closure
                for single, closure in limited_closures(history, term.name, today=today).items()
                if single in part_ids
            ]
    return "".join(
        f" {printable_text(sentence)}." for sentence in closures_in_words(closures, get_translations(LANGUAGE))
    )


def _describe_faculty_restriction(history: RequestHistory, room: FoundRoom) -> str:
    """Return a sentence naming the faculties that a room is reserved for in open terms, or an empty string."""
    open_terms = [term for term in history.terms.values() if term.closed_seq is None]
    kept_for = {
        str(faculty): None
        for term in open_terms
        for offered_room in term.catalog.current_rooms
        if offered_room.id == room.name_in(term.name)
        for faculty in offered_room.kept_for
    }
    return f" It is kept for {printable_text(', '.join(kept_for))}." if kept_for else ""


def _explain_request(
    history: RequestHistory, requests: RequestQuery, lifecycle: RequestLifecycle, today: date, other_room: str | None
) -> ExplainedRequest:
    reason = build_explanation(history, lifecycle.number)
    other_lifecycles = map(requests.lifecycle_of, reason.others)
    other_requests = [other for other in other_lifecycles if other is not None]
    shortfall = shortfall_of(history, lifecycle.number, reason, today, current_moment().minute)
    translate = get_translations(LANGUAGE)
    lifecycle_steps = list(describe_lifecycle_steps(history, lifecycle.number, translate))
    people = []
    for seq in dict.fromkeys(step.seq for step in lifecycle_steps):
        if (attribution := history.attribution(seq)) is not None and attribution.name:
            people.append({"seq": seq, "name": attribution.name, "via": attribution.via})
    booking = history.booking_by_number(lifecycle.number)
    return ExplainedRequest(
        lifecycle=lifecycle,
        reason=reason,
        reason_calendar=booking.calendar_for_event(booking.number),
        earlier_requests=other_requests,
        shortfall=shortfall,
        schedule=schedule_of(history, lifecycle.number, today=today),
        steps=lifecycle_steps,
        blocked_rows=blocked_room_rows(history, booking, shortfall.blocked, translate),
        past_placements=past_placements_of(history, lifecycle.number),
        attributions=people,
        was_confirmed=bool(booking.confirmed_seq),
        why_not=explain_why_not(history, lifecycle.number, other_room, translate) if other_room else (),
        details=details_in_words(booking, tuple(lifecycle.details.items()), translate),
        unseated=_count_unseated(booking),
    )


def _count_unseated(booking: Booking) -> int:
    """Return the most people who lack a seat at a coming meeting, or at any if all are over."""
    times = schedule_of_booking(booking, today()).when.times
    return max(booking.to_state().unseated_during(times), default=0) if booking.state == CONFIRMED else 0


def _explanation_lines(explanation: ExplainedRequest) -> Iterator[str]:
    lifecycle = explanation.lifecycle
    translate = get_translations(LANGUAGE)
    yield printable_text(f"{lifecycle.display_label}, {lifecycle.faculty}, term {lifecycle.term}: {lifecycle.result}")
    yield f"transaction  {printable_text(lifecycle.transaction_id)}"
    for title, rooms in (
        ("classrooms", lifecycle.classrooms),
        ("labs", lifecycle.labs),
        ("mobile labs", lifecycle.mobile),
    ):
        if rooms:
            yield f"{title:<12} {len(rooms)}: {abbreviate_room_ids(rooms)}"
    if lifecycle.now is not None:
        yield f"now          {len(lifecycle.now)}: {abbreviate_room_ids(lifecycle.now) or '-'}"
    if explanation.unseated:
        yield f"seats        {translate('book.unseated', count=explanation.unseated)}"
    if (schedule := explanation.schedule).is_split:
        for phrase in placements_in_words(schedule.placements, schedule.unplaced, translate):
            yield f"dates        {printable_text(phrase)}"
    elif has_weeks_per_meeting(schedule.when.hours):
        yield f"dates        {meetings_in_words(schedule.when, translate)}"
    for phrase in placements_in_words(explanation.past_placements, None, translate):
        yield f"past         {printable_text(phrase)}"
    for name, text in explanation.details.items():
        yield printable_text(f"detail       {name}: {text}")
    if lifecycle.fit and (instructors := list(instructors_in_words(lifecycle.fit, schedule.when.calendar, translate))):
        yield f"accounts     {', '.join(instructors)}"
    if lifecycle.fit and lifecycle.fit.also:
        yield f"also         {printable_text('; '.join(lifecycle.fit.also))}"
    for seq, ts_us, sentence in explanation.steps:
        yield f"  {format_timestamp(ts_us)}  event {seq}: {printable_text(sentence)}"
    yield printable_text(
        result_reason_in_words(
            explanation.reason,
            LANGUAGE,
            lists_rooms=False,
            calendar=explanation.reason_calendar,
            was_confirmed=explanation.was_confirmed,
        )
    )


def _print_why_not(explanation: ExplainedRequest) -> None:
    lifecycle = explanation.lifecycle
    decided = f"decided {format_timestamp(lifecycle.decided.ts_us)} (event {lifecycle.number})"
    echo(printable_text(f"{lifecycle.display_label}, term {lifecycle.term}, {decided}:"))
    for _, sentence in explanation.why_not:
        echo(f"  {printable_text(sentence)}")


def _print_shortfall(explanation: ExplainedRequest) -> None:
    shortfall = explanation.shortfall
    translate = get_translations(LANGUAGE)
    rows = [
        {
            "room": "" if line else rooms,
            "seats": "" if line else seats,
            "when": blocker.when,
            "taken by": blocker.occupant,
        }
        for rooms, seats, blockers in explanation.blocked_rows
        for line, blocker in enumerate(blockers)
    ]
    if rows:
        echo(f"\n{translate('shortfall.title')}:")
        print_table(rows, ("room", "seats", "when", "taken by"))
    if shortfall.more_blocked:
        click.echo(translate("shortfall.more", count=shortfall.more_blocked))
    if shortfall.competitors:
        echo(f"{translate('request.others')}:")
    for other in explanation.earlier_requests:
        if other.number in shortfall.competitors:
            requested_text = room_counts_in_words(translate, other.asked_classrooms, other.asked_labs)
            hours = displayed_times(other.hours, explanation.schedule.when.calendar)
            times_text = f" {hours_as_phrase(hours, translate)}" if hours else ""
            echo(
                f"  {format_timestamp(other.decided.ts_us)}  {printable_text(other.display_label)}: "
                f"{requested_text}{times_text}, {other.result}"
            )
    if shortfall.remedies:
        echo(f"\n{translate('shortfall.remedies')}:")
    for remedy in shortfall.remedies:
        echo(f"  {printable_text(remedy_in_words(remedy, translate))}")


def _explanation_json_fields(explanation: ExplainedRequest) -> dict[str, Any]:
    schedule = explanation.schedule
    calendar = schedule.when.calendar
    sentence = result_reason_in_words(
        explanation.reason, LANGUAGE, calendar=explanation.reason_calendar, was_confirmed=explanation.was_confirmed
    )
    reason = {**_record_to_dict(explanation.reason, explanation.reason_calendar), "in_words": sentence}
    dates = schedule_in_words(schedule, get_translations(LANGUAGE))
    extra_fields = non_empty_fields(
        dates=dates, placements=dates and placement_fields(schedule.placements, schedule.unplaced)
    )
    extra_fields |= non_empty_fields(
        past=placement_fields(explanation.past_placements, None), details=explanation.lifecycle.details
    )
    why_not = [_record_to_dict(cause, calendar) | {"in_words": text} for cause, text in explanation.why_not]
    extra_fields |= non_empty_fields(people=explanation.attributions, why_not=why_not)
    extra_fields["display_name"] = explanation.lifecycle.display_label
    other_requests = [
        {name: _to_json_value(getattr(other, name), calendar) for name in _OF_OTHERS}
        for other in explanation.earlier_requests
    ]
    lifecycle = _record_to_dict(explanation.lifecycle, calendar)
    return {**lifecycle, "reason": reason, "others": other_requests, **extra_fields}


_OF_OTHERS = ("number", "transaction_id", "faculty_id", "program", "asked_classrooms", "asked_labs", "result", "fit")


def _record_to_dict(record: Any, calendar: TermCalendar | None) -> dict[str, Any]:
    """Convert a named tuple to a JSON-serializable dict."""
    return {name: _to_json_value(value, calendar) for name, value in record._asdict().items()}


def _to_json_value(value: Any, calendar: TermCalendar | None) -> Any:
    if isinstance(value, Requirements):
        value = value._replace(assignments=real_assignments(value, calendar))
        # Later fields appear only if they have a value. `placements` has the dates that `schedule` means.
        later_fields = {name: field for name, field in value.to_message_fields().items() if name != "schedule"}
        original = dict(islice(value._asdict().items(), FLAT_FIELDS))
        return original | {"hours": [], "weeks": []} | later_fields
    if isinstance(value, BlockingRequest):
        hours = displayed_times(value.hours, calendar)
        times = {"hours": hour_texts(hours), "weeks": week_texts(weeks_in(hours))}
        optional_fields = non_empty_fields(term=value.term, display_name=value.new_name)
        return {"request": value.request, "program": value.program, "group": value.group} | times | optional_fields
    if hasattr(value, "_asdict"):
        return _record_to_dict(value, calendar)
    return [_to_json_value(item, calendar) for item in value] if isinstance(value, (list, tuple)) else value
