"""A term's rules, the roles that they apply to, and the check that the primary and the forms share."""

import unicodedata
from collections.abc import Iterable, Mapping
from datetime import date, timedelta
from functools import lru_cache
from typing import Any, Final, NamedTuple

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours, format_hours_compactly, hour_texts, parse_meeting_times
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.name_matching import find_renamed_buildings, normalize_name
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.term_calendar import Break, Occurrence, TermCalendar

OPERATOR_ROLE: Final = "operator"
FACULTY_ROLE: Final = "faculty"
REQUESTER_ROLE: Final = "requester"
ROLES: Final = (OPERATOR_ROLE, FACULTY_ROLE, REQUESTER_ROLE)

OPERATORS: Final = "operators"
FACULTIES: Final = "faculties"
EVERYONE: Final = "everyone"
OPEN_TO: Final = (OPERATORS, FACULTIES, EVERYONE)
"""Each value admits the role at its position in ROLES, and the roles before that one."""

NOTICE_HOURS: Final = range(366 * 24 + 1)
ANSWER_DAYS: Final = range(1, 367)
PENDING_MAX: Final = range(1, 1_001)
LONGEST_HOURS: Final = range(1, 25)
DAYS_AHEAD: Final = range(1, 367)
ROOM_NAMES_MAX: Final = 150
"""Maximum number of names in `request_rooms`, and in `without_approval`, so that both fit in one event."""

REQUESTS_A_DAY_MAX: Final = 100
"""Maximum number of requests that one requester may make for a term on one day."""

REQUESTS_PROGRAM: Final = "(requests)"
"""The program of all requesters' bookings in a faculty. One program for each title would exhaust its quota."""

TERM_NOT_OPEN: Final = "TERM_NOT_OPEN"
OUTSIDE_HOURS: Final = "OUTSIDE_HOURS"
PAST_LOCKED: Final = "PAST_LOCKED"
ROOM_NOT_REQUESTABLE: Final = "ROOM_NOT_REQUESTABLE"
NOTICE_TOO_SHORT: Final = "NOTICE_TOO_SHORT"
TOO_MANY_PENDING: Final = "TOO_MANY_PENDING"
TOO_MANY_TODAY: Final = "TOO_MANY_TODAY"
NO_MEETINGS_LEFT: Final = "NO_MEETINGS_LEFT"
MEETING_BEGUN: Final = "MEETING_BEGUN"
MEETING_TOO_LONG: Final = "MEETING_TOO_LONG"
TOO_FAR_AHEAD: Final = "TOO_FAR_AHEAD"

VIOLATION_TEXTS: Final = {
    TERM_NOT_OPEN: "the term is open only to {open_to} (rule open-to); ask an operator",
    OUTSIDE_HOURS: "a meeting is outside the opening hours (rule hours); choose a time within {hours}",
    PAST_LOCKED: "the meeting on {date} is in the past (rule lock-past); choose later dates, or ask an operator",
    ROOM_NOT_REQUESTABLE: "room {room} cannot be requested (rule request-rooms); choose another room",
    NOTICE_TOO_SHORT: "a request needs {notice_hours} hours of notice (rule notice-hours); choose a later time",
    TOO_MANY_PENDING: (
        "limit of {limit} pending requests and future bookings without approval reached (rule pending-max); "
        "withdraw or cancel one, or wait for an answer"
    ),
    TOO_MANY_TODAY: "limit of {limit} requests a day reached; try again tomorrow",
    NO_MEETINGS_LEFT: "all meetings of the request now fall in a break or outside the term; reject it with that reason",
    MEETING_BEGUN: "the meeting on {date} has begun (rule lock-past); choose later meetings, or ask an operator",
    MEETING_TOO_LONG: "a meeting is longer than {limit} h (rule longest-hours); choose a shorter time",
    TOO_FAR_AHEAD: "a meeting is too far ahead (rule days-ahead); choose dates up to {date}",
}

DECLINED: Final = "declined"
WITHDRAWN: Final = "withdrawn"
ROOM_CLOSED: Final = "room_closed"
BEGUN: Final = "begun"
OWNER_REMOVED: Final = "owner_removed"

OTHER_ROOM: Final = "approved with another room"
"""The reason of the move that follows an approval with a room other than the requested one."""


class Rejection(NamedTuple):
    """Why a pending request was rejected. `reason` is that of the coordinator (DECLINED) or closure (ROOM_CLOSED)."""

    cause: str
    reason: str = ""


class RuleViolation(NamedTuple):
    """A key of VIOLATION_TEXTS, and the values for its message."""

    rule: str
    values: Mapping[str, str | int | list[str]]

    def __str__(self) -> str:
        values = dict(self.values)
        if isinstance(open_dates := values.get("open_dates"), list):
            remedy = f"choose dates within {', '.join(open_dates)}" if open_dates else "ask an operator"
            return f"faculties and lecturers can book in a year only between two terms; {remedy}"
        if isinstance(hours := values.get("hours"), list):
            values["hours"] = format_hours_compactly(parse_meeting_times(hours))
        return VIOLATION_TEXTS[self.rule].format(**values)


class TermRules(NamedTuple):
    """The rules of a term. Operators are exempt, faculties obey the first three, and requesters obey all.

    - `open_to`: who may book, one of OPEN_TO
    - `hours`: the opening hours; empty for any
    - `lock_past`: meetings of earlier days cannot be added, moved or cancelled, nor those that have begun removed
    - `request_rooms`: the rooms, buildings or labels that requesters may ask for; empty for all
    - `without_approval`: those that are granted at once for a single meeting
    - `notice_hours`: the notice for a request that needs approval
    - `answer_days`: the time after which a pending request expires
    - `pending_max`: the limit on each requester's pending requests and future bookings without approval
    - `published`: overrides the default, by which only a term for operators is hidden. Read `is_published` instead
    - `longest_hours`: the longest meeting that requesters may ask for; 0 for no limit
    - `days_ahead`: how many days from today their last meeting may be; 0 for no limit
    """

    open_to: str = FACULTIES
    hours: Hours = ()
    lock_past: bool = False
    request_rooms: tuple[str, ...] = ()
    without_approval: tuple[str, ...] = ()
    notice_hours: int = 24
    answer_days: int = 7
    pending_max: int = 5
    published: bool | None = None
    longest_hours: int = 0
    days_ahead: int = 0

    @property
    def is_published(self) -> bool:
        """Whether lecturers, visitors and feeds see the term."""
        return self.open_to != OPERATORS if self.published is None else self.published

    @property
    def is_being_prepared(self) -> bool:
        return not self.is_published

    def to_stored(self) -> tuple[Any, ...]:
        """Return the fields that `TermRulesSet` stores: those from `published` on only if one of them is set."""
        end = self._fields.index("published")
        return self[:end] if self[end:] == TermRules()[end:] else tuple(self)

    def to_json_fields(self) -> dict[str, Any]:
        lists = {"request_rooms": list(self.request_rooms), "without_approval": list(self.without_approval)}
        return self._asdict() | lists | {"hours": hour_texts(self.hours), "published": self.is_published}

    def is_open_to(self, role: str) -> bool:
        return ROLES.index(role) <= OPEN_TO.index(self.open_to)

    def locks_past_for(self, role: str) -> bool:
        return role == REQUESTER_ROLE or (role == FACULTY_ROLE and self.lock_past)

    def may_request(self, room: Room) -> bool:
        return not self.request_rooms or matches_any_name(room, self.request_rooms)

    def needs_approval(self, room: Room, meeting_count: int, is_in_break: bool = False) -> bool:
        return is_in_break or meeting_count > 1 or not matches_any_name(room, self.without_approval)

    def unmatched_names(self, catalog: Catalog) -> list[str]:
        """Return the names in the rules that are no room, building or label of a catalog."""
        known_names = names_of_rooms(catalog.current_rooms)
        names = dict.fromkeys((*self.request_rooms, *self.without_approval))
        return [name for name in names if normalize_name(name) not in known_names]

    def with_room_list(self, old: Catalog, new: Catalog, new_ids: Mapping[str, str]) -> TermRules:
        """Follow the rooms and buildings that a new room list renames."""
        return self.with_renamed_rooms({**find_renamed_buildings(old, new, new_ids), **new_ids}, new)

    def with_renamed_rooms(self, new_ids: Mapping[str, str], catalog: Catalog) -> TermRules:
        """Replace the old ids of renamed rooms, except those that also name a building or label in `catalog`."""
        known_names = names_of_rooms(catalog.current_rooms) if new_ids else set()
        replacements = {
            normalize_name(old_id): new_id
            for old_id, new_id in new_ids.items()
            if normalize_name(old_id) not in known_names
        }
        request_rooms = tuple(replacements.get(normalize_name(name), name) for name in self.request_rooms)
        without_approval = tuple(replacements.get(normalize_name(name), name) for name in self.without_approval)
        return self._replace(request_rooms=request_rooms, without_approval=without_approval)


def matches_any_name(room: Room, names: Iterable[str]) -> bool:
    """Return whether one of the names is the room's id, building or label."""
    return not names_of_rooms([room]).isdisjoint(map(normalize_name, names))


def names_of_rooms(rooms: Iterable[Room]) -> set[str]:
    """Return the normalized ids, buildings and labels of these rooms."""
    return {normalize_name(name) for room in rooms for name in (room.id, room.building, *room.labels)}


def owner_of(name: str) -> str:
    """Return the form of a requester's name that identifies their bookings. Accents are kept."""
    return unicodedata.normalize("NFC", name.lower())


def starting_today(requirements: Requirements, today: date) -> Requirements:
    """Make a series begin today, unless its sender chose its days or the whole term."""
    if not requirements.hours or requirements.first or requirements.weeks or requirements.since == WHOLE_TERM:
        return requirements
    return requirements._replace(since=max(requirements.since, str(today)))


def requested_meetings(requirements: Requirements, calendar: TermCalendar | None) -> DatedTimes:
    """Return the meetings of stored requirements. A request for all week has none."""
    times = Times.of(requirements.times) if requirements.hours else Times()
    return DatedTimes(times, requirements.times, calendar)


def minutes_until(meeting: Occurrence, now: Moment) -> int:
    """Return the minutes until a meeting begins, by the local clock."""
    return (meeting.day - now.day).days * 24 * 60 + meeting.start - now.minute


def has_begun(meeting: Occurrence, now: Moment) -> bool:
    return minutes_until(meeting, now) <= 0


def find_break(requirements: Requirements, calendar: TermCalendar | None) -> Break | None:
    """Return the first break in which stored requirements have a meeting, or None."""
    if calendar is None or not calendar.breaks:
        return None
    for meeting in requested_meetings(requirements, calendar).occurrences():
        if term_break := calendar.break_on(meeting.day):
            return term_break
    return None


def find_rule_violation(
    rules: TermRules | None,
    role: str,
    requirements: Requirements,
    calendar: TermCalendar | None,
    now: Moment,
    room: Room | None = None,
) -> RuleViolation | None:
    """Return the rule that a new booking would violate, or None. Raises InvalidDates.

    `room` is the room that a requester asks for. Only the primary checks the limits on the number of requests.
    """
    rules = rules or TermRules()
    if rules.locks_past_for(role):
        requirements = starting_today(requirements, now.day)
    requirements = resolve_dates(requirements, calendar)
    meetings = requested_meetings(requirements, calendar)
    violation = check_new_meetings(rules, role, meetings, now)
    if violation is not None or role != REQUESTER_ROLE:
        return violation
    occurrences = meetings.occurrences()
    violation = _check_length_and_last_day(rules, occurrences, now)
    if violation is not None or room is None:
        return violation
    if not rules.may_request(room):
        return RuleViolation(ROOM_NOT_REQUESTABLE, {"room": room.id})
    is_short_notice = bool(occurrences) and minutes_until(occurrences[0], now) < 60 * rules.notice_hours
    is_in_break = find_break(requirements, calendar) is not None
    if is_short_notice and rules.needs_approval(room, len(occurrences), is_in_break):
        return RuleViolation(NOTICE_TOO_SHORT, {"notice_hours": rules.notice_hours})
    return None


def _check_length_and_last_day(rules: TermRules, meetings: Iterable[Occurrence], now: Moment) -> RuleViolation | None:
    last_day = now.day + timedelta(rules.days_ahead)
    end, length = None, 0
    for meeting in meetings:
        # Adjacent meetings count as one, so that dividing a meeting does not evade the limit.
        length = meeting.end - meeting.start + (length if end == (meeting.day, meeting.start) else 0)
        end = meeting.day, meeting.end
        if rules.longest_hours and length > 60 * rules.longest_hours:
            return RuleViolation(MEETING_TOO_LONG, {"limit": rules.longest_hours})
        if rules.days_ahead and meeting.day > last_day:
            return RuleViolation(TOO_FAR_AHEAD, {"date": str(last_day)})
    return None


@lru_cache(maxsize=4_096)  # listing the dates takes longer than deciding, and a term has few distinct times
def _first_occurrence(meetings: DatedTimes) -> Occurrence | None:
    return min(meetings.occurrences(), default=None)


def check_new_meetings(rules: TermRules, role: str, meetings: DatedTimes, now: Moment) -> RuleViolation | None:
    """Return the rule that forbids a role to book these meetings, or None."""
    if role == OPERATOR_ROLE:
        return None
    if not rules.is_open_to(role):
        return RuleViolation(TERM_NOT_OPEN, {"open_to": rules.open_to})
    first = _first_occurrence(meetings) if rules.locks_past_for(role) else None
    # A coordinator may still record today's earlier meetings.
    if first and (first.day < now.day or (role == REQUESTER_ROLE and has_begun(first, now))):
        return RuleViolation(PAST_LOCKED, {"date": str(first.day)})
    if rules.hours and meetings.times - Times.of(rules.hours):
        return RuleViolation(OUTSIDE_HOURS, {"hours": hour_texts(rules.hours)})
    return None
