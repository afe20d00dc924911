"""Describe log events, for the log page and the readable rows of `log tail` and `log export`."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple, TypeAlias

from es.replication import events as kernel
from ops.text.actors import actor_in_words
from ops.text.breaks import break_dates_in_words
from ops.text.dates import date_in_words, meetings_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.placements import closure_updates_in_words
from ops.text.reasons import REVOKED, SIGNED_OUT, translated_reason
from ops.text.requests import named_rooms, room_counts_in_words
from ops.text.roles import roles_in_words
from ops.text.room_differences import difference_counts_in_words, difference_in_words
from ops.text.timeline import step_in_words
from ops.text.translations import Translations
from projections.rooms import events
from projections.rooms.directory import events as directory
from projections.rooms.domain.term_calendar import parse_break, parse_date
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_filter import EventFilter
from projections.rooms.queries.event_log import LogEvent
from projections.rooms.queries.request_schedules import closure_updates, schedule_of_booking
from projections.rooms.queries.visibility import UNRESTRICTED, Reader
lazy from ops.text.import_values import meaning_in_words

_NAMES_MAX: Final = 10
"""The number of names in an event's description. A restore revokes every link and token in one event."""

_Describer: TypeAlias = Callable[[LogEvent, RequestHistory, Translations], str]
_DESCRIBERS: Final[dict[str, _Describer]] = {}


class EventRow(NamedTuple):
    """An event in words. `lines` begins with its headline, and leaves out `omitted_count` bookings or rooms."""

    event: LogEvent
    actor: str
    lines: Sequence[str]
    reason: str = ""
    omitted_count: int = 0


def build_event_row(
    event: LogEvent,
    history: RequestHistory,
    subject: EventFilter,
    translate: Translations,
    changes_max: int | None = None,
    reader: Reader = UNRESTRICTED,
    *,
    as_logged: bool = False,
) -> EventRow:
    """Describe an event and, for a correction or a room list, those of its changes that match `subject`.

    Unless `as_logged` is set, the events of a booking around taken dates name all its meetings.
    """
    actor = actor_in_words(history, event.seq, event.actor, translate)
    headline = event_in_words(event, history, translate, reader, as_logged=as_logged)
    reason = event.body.get("reason") if event.request is None else history.steps_at(event.seq)[0].reason
    reason = reason if reader.may_read_event_reason(history, event.seq) else ""
    is_in_headline = event.type == "GrantsRevoked" and reason in (REVOKED, SIGNED_OUT)
    reason = translated_reason(reason, translate) if reason and not is_in_headline else ""
    if event.type == events.TermRelisted.__name__:
        differences = subject.room_differences(history.terms[event.body["term"]], event.seq)
        lines = [difference_in_words(difference, translate) for difference in differences[:changes_max]]
        omitted_count = len(differences) - len(lines)
        if omitted_count:  # a removal must not go unnoticed among hundreds of other changes
            headline = f"{headline}: {difference_counts_in_words(differences, translate)}"
        return EventRow(event, actor, [headline, *(lines or [translate("log.unchanged")])], reason, omitted_count)
    if event.type != "Corrected":
        return EventRow(event, actor, [headline, *_details_in_words(event, history, translate)], reason)

    updates = list(closure_updates(history, event.body["term"], event.seq))
    room = subject.found_room and subject.found_room.name_in(event.body["term"])
    updates = [update for update in updates if update.room == room] or updates
    changes = list(closure_updates_in_words(updates, translate, with_whole_term=True))
    if subject.term not in (None, event.body["term"]):  # "the whole term" would be read as the selected term
        changes = [f"{change} ({event.body['term']})" for change in changes]
    numbers = list(subject.revised_requests(event.seq))
    bookings = (history.booking_by_number(number).as_logged() for number in numbers[:changes_max])
    steps = [reader.view(booking).step_at(event.seq) for booking in bookings]
    changes += steps_in_words(steps, translate)
    # Readers look for a course or a room, so the changes replace the general headline.
    return EventRow(event, actor, changes or [headline], reason, len(numbers) - len(steps))


def _details_in_words(event: LogEvent, history: RequestHistory, translate: Translations) -> Iterator[str]:
    """Yield the roles of a new grant, the breaks of a term, an import's file or answers, or changed rules."""
    if principals := event.body.get("principals"):
        yield ", ".join(principals)
    yield from breaks_in_words(event, translate)
    yield from imported_file_in_words(event, translate)
    if event.type == directory.ImportAnswersSaved.__name__:
        yield from _import_answers_in_words(event, translate)
    elif event.type == events.TermRulesSet.__name__:
        yield from _changed_rules_in_words(event, history, translate)


def imported_file_in_words(event: LogEvent, translate: Translations) -> Iterator[str]:
    if file_sha256 := event.body.get("file_sha256"):
        yield translate("log.import_file", sha256=file_sha256)


def _import_answers_in_words(event: LogEvent, translate: Translations) -> Iterator[str]:
    if list_name := event.body.get("list_name"):
        yield translate("log.import_list", name=list_name)
    if week_numbers := event.body.get("week_numbers"):
        yield translate("log.import_week_numbers", choice=week_numbers)
    if columns := event.body["columns"]:
        yield translate("log.import_columns", columns=columns)
    values_by_column = defaultdict[str, list[str]](list)
    for column, value, meaning in event.body["meanings"]:
        text = value or translate("values.empty")
        values_by_column[column].append(f"{text} ({meaning_in_words(meaning, translate)})")
    for column, values in values_by_column.items():
        yield f"{column}: {_join_first_names(values)}"


def _changed_rules_in_words(event: LogEvent, history: RequestHistory, translate: Translations) -> Iterator[str]:
    old_rules = history.rules(event.body["term"], event.seq - 1)
    rules = history.rules(event.body["term"], event.seq)
    for rule, label in translate.table("term_rules.fields").items():
        attribute = "is_published" if rule == "published" else rule
        value = getattr(rules, attribute)
        if old_rules is not None and value == getattr(old_rules, attribute):
            continue
        if rule == "open_to":
            value = translate(f"term_rules.audiences.{value}")
        elif rule in ("longest_hours", "days_ahead"):
            value = value or translate("log.rules.no_limit")
        elif isinstance(value, bool):
            value = translate("log.rules.on" if value else "log.rules.off")
        elif isinstance(value, tuple):
            listed = hours_in_words(value, translate) if rule == "hours" else ", ".join(value)
            value = listed or translate(f"log.rules.empty_{rule}")
        yield f"{label}: {value}"


def breaks_in_words(event: LogEvent, translate: Translations) -> Iterator[str]:
    for term_break in map(parse_break, event.body.get("pauses", ())):
        yield translate("placements.break", name=term_break.name, when=break_dates_in_words(term_break, translate))


def steps_in_words(steps: Iterable[BookingStep], translate: Translations) -> Iterator[str]:
    for step in steps:
        # Events name a booking as it is called now, but a rename shows both names.
        booking = step.before if step.before.name != step.after.name else step.after.at(step.after.history.seq)
        yield from (f"{booking.full_name}: {phrase}" for phrase in step_in_words(step, translate))


def event_in_words(
    event: LogEvent,
    history: RequestHistory,
    translate: Translations,
    reader: Reader = UNRESTRICTED,
    *,
    as_logged: bool = False,
) -> str:
    """Describe an event in one sentence. Events of other applications are described only by their type."""
    if booking := history.booking_of_event(event.seq):
        return _request_event_in_words(booking.as_logged() if as_logged else booking, translate)
    describe = _DESCRIBERS.get(event.type, _describe_by_type)
    if reader.may_read_event_reason(history, event.seq):
        return describe(event, history, translate)
    return describe(event._replace(body={**event.body, "reason": ""}), history, translate).removesuffix(": ")


def _describes(*event_classes: type) -> Callable[[_Describer], _Describer]:
    """Register a function as the description of these events, instead of `_describe_by_type`."""

    def register(describer: _Describer) -> _Describer:
        _DESCRIBERS.update({event_class.__name__: describer for event_class in event_classes})
        return describer

    return register


def _describe_by_type(event: LogEvent, _history: RequestHistory, translate: Translations) -> str:
    if event.type not in translate.table("log.what"):
        return translate("log.other", type=event.type)
    fields = {name: value for name, value in event.body.items() if value is not None}
    return translate(f"log.what.{event.type}", **fields)


@_describes(events.Corrected)
def _describe_correction(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    fields = event.body
    if not (fields["moved"] or fields["closed"] or fields["reopened"]):
        for key in ("amended", "dismissed"):
            if key in fields:
                return translate(f"log.what.{key}", count=fields[key], term=fields["term"], reason=fields["reason"])
    return _describe_by_type(event, history, translate)


@_describes(events.AlertRaised)
def _describe_alert(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    if event.body["code"] in translate.table("log.alerts"):
        return translate(f"log.alerts.{event.body['code']}", term=event.body["term"] or "")
    return _describe_by_type(event, history, translate)


@_describes(directory.GrantCreated)
def _describe_new_grant(event: LogEvent, _history: RequestHistory, translate: Translations) -> str:
    return translate(f"log.what.{event.body['kind']}_created", name=event.body["name"])


@_describes(directory.LinkRedeemed, directory.GrantsRevoked, directory.FacultiesAdded)
def _describe_with_names(event: LogEvent, _history: RequestHistory, translate: Translations) -> str:
    names = list(dict.fromkeys(event.body.get("names") or [name for _, name in event.body["faculties"]]))
    key = "signed_out" if event.body.get("reason") == SIGNED_OUT else event.type
    return translate(f"log.what.{key}", count=len(names), names=_join_first_names(names))


@_describes(directory.ImportStarted)
def _describe_import(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    if (sender := history.attribution(event.seq)) and sender.undone_import_id:
        return translate("log.what.undo_started", term=event.body["term"])
    return _describe_by_type(event, history, translate)


@_describes(directory.ImportAnswersSaved)
def _describe_import_answers(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    body = event.body
    if not (body["columns"] or body["meanings"] or body.get("week_numbers") or any(body.get("tables", ()))):
        return translate("log.what.answers_removed")
    return _describe_by_type(event, history, translate)


@_describes(directory.RolesAssigned)
def _describe_roles(event: LogEvent, history: RequestHistory, translate: Translations) -> str:
    roles = roles_in_words(event.body["roles"], {**history.faculties, **history.directory.faculties}, translate)
    return translate("log.what.RolesAssigned", account=event.body["account"], roles=roles)


@_describes(kernel.EpochStarted)
def _describe_epoch(event: LogEvent, _history: RequestHistory, translate: Translations) -> str:
    milliseconds = translate.format_number(event.body["silence_ms"] + event.body["promote_ms"])
    return translate(f"log.epochs.{event.body['cause']}", server=event.body["primary"], milliseconds=milliseconds)


@_describes(kernel.InSyncChanged)
def _describe_in_sync_set(event: LogEvent, _history: RequestHistory, translate: Translations) -> str:
    servers = event.body["in_sync"]
    return translate("log.what.InSyncChanged", count=len(servers), servers=", ".join(servers))


def _join_first_names(names: Sequence[str]) -> str:
    return ", ".join(names if len(names) <= _NAMES_MAX else [*names[:_NAMES_MAX], "…"])


def _request_event_in_words(booking: Booking, translate: Translations) -> str:
    schedule = schedule_of_booking(booking)
    parameters = booking.parameters
    classrooms, labs, mobile = booking.rooms
    rooms = named_rooms([placement.room for placement in schedule.placements], translate)
    name = booking.at(booking.history.seq).name
    times = meetings_in_words(schedule.when, translate)
    key, day = request_event_key(booking, translate)
    if booking.rejection is not None:
        key = f"request_{booking.rejection.cause}"
    elif booking.owner and key in ("Reserved", "Expired"):
        key = f"request_{key.lower()}"
    return translate(
        f"log.what.{key}",
        owner=booking.owner,
        program=f"{name} ({times})" if times else name,
        faculty=booking.faculty,
        given=rooms or room_counts_in_words(translate, len(classrooms) + len(mobile), len(labs)),
        asked=room_counts_in_words(translate, parameters.classrooms, parameters.labs),
        day=day,
    )


def request_event_key(booking: Booking, translate: Translations) -> tuple[str, str]:
    """Return the key of the text for event `booking.seq` and, for a release from a day on, that day."""
    if booking.ended_seq == booking.seq and booking.release and booking.release.since:
        return "released_from", date_in_words(parse_date(booking.release.since), translate)
    return "unsatisfiable" if booking.is_unsatisfiable else booking.history.event_type(booking.seq), ""
