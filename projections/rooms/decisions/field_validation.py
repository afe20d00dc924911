"""Validate the fields of a request, and build the error messages that refer to them."""

import re
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Any, Final

import msgpack

from es.name_validation import ID_MAX, NAME_RULE, TEXT_CHARS_MAX, find_name_error, is_name
from es.text_cache import text_cache
from projections.rooms.commands import Reserve
from projections.rooms.domain.accounts import is_account
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import (
    ACCOUNTS_MAX,
    ASSIGNMENTS_BYTES_MAX,
    ASSIGNMENTS_MAX,
    DATES_MAX,
    DETAILS_BYTES_MAX,
    DETAILS_MAX,
    HOLD_MS_MAX,
    HOLD_MS_MIN,
    LABELS_ASKED_MAX,
    ORIGIN_BYTES_MAX,
    ORIGIN_VALUES_MAX,
    ROOMS_PER_REQUEST_MAX,
    SCHEDULE_MAX,
    SERIES_BYTES_MAX,
    SERIES_PARTS_MAX,
    WEEKS_MAX,
)
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    DAYS,
    HOURS_RULE,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    WEEKS_RULE,
    Span,
    are_valid_hours,
    are_valid_weeks,
)
from projections.rooms.domain.periods import PERIODS_MAX, Period
from projections.rooms.domain.requested_dates import overlapping_meeting
from projections.rooms.domain.requirements import (
    FLAT_FIELDS,
    FURTHER_NAMES_MAX,
    Assignments,
    DatedSpan,
    NamedTexts,
    Requirements,
)
from projections.rooms.domain.term_calendar import YEARS, InvalidDates, parse_date

_ENGLISH: Final = {
    "salones": "classrooms",
    "laboratorios": "labs",
    "semester": "term",
    "semestre": "term",
    "facultad": "faculty",
    "programa": "program",
    "parcial": "partial",
    "puestos": "seats",
    "requiere": "needs",
    "prefiere": "wishes",
    "horario": "hours",
    "grupo": "group",
    "semanas": "weeks",
    "tambien": "also",
    "detalles": "details",
    "serie": "skips_breaks",
    "calendario": "schedule",
    "hoy": "since",
    "desde": "first",
    "hasta": "last",
    "fechas": "dates",
    "inicio": "term_start",
    "canceladas": "cancelled",
    "puestos_antes": "earlier_seats",
    "origen": "origin",
    "nombre": "name",
    "pauta": "series",
    "cuentas": "accounts",
    "docencia": "assignments",
    "fuera": "elsewhere",
    "sin_aula": "unplaced",
}
"""The English name of each field whose wire name differs."""

_SURROGATE: Final = re.compile("[\ud800-\udfff]")
_NAME_CHARS_MAX: Final = 60
"""Longer names are truncated in messages."""

_MORE_CHARS: Final = len(", …")

_COUNT_RULE: Final = (
    f"must be 0 to {ROOMS_PER_REQUEST_MAX}, and at least one room must be requested, or a headcount without puestos"
)
_ID_RULE: Final = f"must be 0 to {ID_MAX}"
_LABELS_RULE: Final = f"must be at most {LABELS_ASKED_MAX} labels, printable and composed (Unicode NFC)"
_DATE_RULE: Final = "must be a date such as 2026-08-31"
_RULES: Final = {
    **dict.fromkeys(("hoy", "desde", "hasta", "inicio"), _DATE_RULE),
    "fechas": f"must be at most {DATES_MAX} meetings such as 2026-10-14 08:00-09:50, in five-minute steps",
    "detalles": f"must be at most {DETAILS_MAX} named texts of one line each, and {DETAILS_BYTES_MAX} bytes in all",
    "origen": f"must be at most {ORIGIN_VALUES_MAX} named texts, and {ORIGIN_BYTES_MAX} bytes in all",
    "calendario": f"must be at most {SCHEDULE_MAX} sorted meetings that do not overlap in any week",
    "pauta": f"must have at most {SERIES_BYTES_MAX} bytes; the booking has too many exceptions",
    "cuentas": f"must be at most {ACCOUNTS_MAX} full addresses in lower case, such as ana@example.edu",
    "docencia": f"must be valid periods of full addresses in lower case, of at most {ASSIGNMENTS_BYTES_MAX} bytes",
    "canceladas": "must be dates such as 2026-08-31",
    "puestos_antes": f"must be ascending dates, each with a number from 0 to {SEATS_MAX}",
    "salones": _COUNT_RULE,
    "laboratorios": _COUNT_RULE,
    "faculty_id": _ID_RULE,
    "program_id": _ID_RULE,
    "puestos": f"must be 0 to {SEATS_MAX}",
    "plazo_ms": f"must be {HOLD_MS_MIN} to {HOLD_MS_MAX}",
    "requiere": _LABELS_RULE,
    "prefiere": _LABELS_RULE,
    "horario": HOURS_RULE,
    "semanas": WEEKS_RULE,
    "tambien": f"must be at most {FURTHER_NAMES_MAX} names, printable and composed (Unicode NFC)",
}


def name_on_wire(attribute: str) -> str:
    """Return the name that a field of `Requirements` has in the wire format."""
    return next((name for name, english in _ENGLISH.items() if english == attribute), attribute)


def format_field_name(field: str) -> str:
    """Format a wire field name for a message, with its English name first: `labs (laboratorios)`."""
    english = _ENGLISH.get(field)
    return field if english is None else f"{english} ({field})"


def bad_field_reason(field: str) -> str:
    """Return the error message for a field with an invalid value."""
    return f"{format_field_name(field)} {_RULES.get(field, NAME_RULE)}"


def bad_periods_reason(periods: Sequence[Period]) -> str | None:
    """Return the error message for an invalid `at`, or None if it is valid."""
    if 0 < len(periods) <= PERIODS_MAX and all(Period(*period).is_valid for period in periods):
        return None
    return f"at (cuando) must be 1 to {PERIODS_MAX} periods with hours, weeks or both; omit it for the whole term"


def bad_name_reason(field: str, value: str) -> str:
    """Return the error message for a field whose value is not a valid name."""
    return f"{format_field_name(field)} {find_name_error(value)}"


def conflict_reason(fields: Iterable[str]) -> str:
    """Return the error message for a transaction id that was reused with different values in `fields`."""
    return truncate_reason(
        f"this id was already used with different values for {', '.join(map(format_field_name, fields))}"
    )


def truncate_reason(sentence: str) -> str:
    """Truncate a message to the maximum length of a refusal's `reason`."""
    return sentence if len(sentence) <= TEXT_CHARS_MAX else f"{sentence[: TEXT_CHARS_MAX - 1]}…"


def term_reason(before: str, term: str, after: str, terms: Iterable[str] = ()) -> str:
    """Build a refusal message about a term, followed by a list of other terms.

    The format is "`before` `term` `after`: `terms`", with as many of `terms` as fit the length limit.
    """
    name = term if len(term) <= _NAME_CHARS_MAX else f"{term[: _NAME_CHARS_MAX - 1]}…"
    reason, separator = f"{before} {name} {after}", ": "
    assert len(reason) + _MORE_CHARS <= TEXT_CHARS_MAX, "the message is too long to append a list"
    for other_term in terms:
        if len(reason) + len(separator) + len(other_term) + _MORE_CHARS > TEXT_CHARS_MAX:
            return f"{reason}{separator}…"
        reason, separator = f"{reason}{separator}{other_term}", ", "
    return reason


def is_text(value: str) -> bool:
    """Return whether a string can be stored in the log: it is short enough and contains no surrogates."""
    if len(value) > TEXT_CHARS_MAX:
        return False
    return value.isascii() or _SURROGATE.search(value) is None


def find_bad_field(command: Reserve) -> str | None:
    """Return the wire-format name of a request's first invalid field, or None if all are valid."""
    if not 0 <= command.classrooms <= ROOMS_PER_REQUEST_MAX:
        return "salones"
    if not (command.classrooms or command.labs or (command.fit and is_valid_spread(command.fit))):
        return "salones"
    if not 0 <= command.labs <= ROOMS_PER_REQUEST_MAX:
        return "laboratorios"
    if not 0 <= command.faculty_id <= ID_MAX:
        return "faculty_id"
    if not 0 <= command.program_id <= ID_MAX:
        return "program_id"
    if not command.transaction_id or not is_text(command.transaction_id):
        return "transaction_id"
    if not command.term or not is_text(command.term):
        return "semester"
    if not is_text(command.faculty):
        return "facultad"
    if not is_text(command.program):
        return "programa"
    if command.hold_ms is not None and not HOLD_MS_MIN <= command.hold_ms <= HOLD_MS_MAX:
        return "plazo_ms"
    return None if command.fit is None else bad_requirements_field(command.fit)


def is_valid_spread(requirements: Requirements) -> bool:
    """Return whether requirements suit a request for zero rooms."""
    return 0 < requirements.headcount <= SEATS_MAX and not requirements.seats


def bad_requirements_field(requirements: Requirements) -> str | None:
    """Return the wire-format name of the first invalid field of a request's requirements, or None."""
    if requirements.has_extended_fields and (field := _find_bad_extended_field(requirements)):
        return field
    if not 0 <= requirements.seats <= SEATS_MAX:
        return "puestos"
    if requirements.needs and not _are_valid_names(requirements.needs, LABELS_ASKED_MAX):
        return "requiere"
    if requirements.wishes and not _are_valid_names(requirements.wishes, LABELS_ASKED_MAX):
        return "prefiere"
    if not are_valid_hours(requirements.hours):
        return "horario"
    if requirements.weeks and not (requirements.hours and are_valid_weeks(requirements.weeks)):
        return "semanas"
    if requirements.also and not _are_valid_names(requirements.also, FURTHER_NAMES_MAX):
        return "tambien"
    return None if not requirements.group or is_name(requirements.group) else "grupo"


def _are_valid_names(names: Sequence[str], count_max: int) -> bool:
    return len(names) <= count_max and all(map(is_name, names))


def _find_bad_extended_field(requirements: Requirements) -> str | None:
    for name, value in zip(_LATER_FIELDS, requirements[FLAT_FIELDS:], strict=True):
        if value and name in _LATER_FIELD_CHECKS and not _LATER_FIELD_CHECKS[name](value):
            return name_on_wire(name)
    return None


@text_cache
def _is_date(text: str) -> bool:
    try:
        return parse_date(text).year in YEARS
    except InvalidDates:
        return False


def _are_valid_named_texts(pairs: NamedTexts, count_max: int, bytes_max: int) -> bool:
    if len(pairs) > count_max:
        return False
    previous_name, content = "", ""
    for name, text in pairs:
        if name <= previous_name or not is_name(name):  # the names must be sorted and distinct
            return False
        previous_name = name
        content += name + text
    try:
        return len(content.encode()) <= bytes_max
    except UnicodeEncodeError:  # a lone surrogate
        return False


def _are_valid_details(details: NamedTexts) -> bool:
    return _are_valid_named_texts(details, DETAILS_MAX, DETAILS_BYTES_MAX) and all(is_name(text) for _, text in details)


def _are_valid_accounts(accounts: Sequence[str]) -> bool:
    return len(accounts) <= ACCOUNTS_MAX and list(accounts) == sorted(set(accounts)) and all(map(is_account, accounts))


def _are_valid_assignments(assignments: Assignments) -> bool:
    return (
        len(assignments) <= ASSIGNMENTS_MAX
        and all(is_account(account) and Period(hours, weeks).is_valid for account, hours, weeks in assignments)
        and len(msgpack.packb(assignments)) <= ASSIGNMENTS_BYTES_MAX
    )


def are_dated_spans(dates: Sequence[DatedSpan]) -> bool:
    """Return whether meetings that are listed by date are valid, and not too many."""
    return len(dates) <= DATES_MAX and all(
        _is_date(day)
        and 0 <= start < end <= SLOTS_A_DAY * SLOT_MINUTES
        and start % SLOT_MINUTES == end % SLOT_MINUTES == 0
        for day, start, end in dates
    )


def _is_valid_schedule(schedule: Sequence[Span]) -> bool:
    times = [(start, end) for start, end, _ in schedule]
    if len(times) > SCHEDULE_MAX or times != sorted(set(times)) or not all(map(are_valid_hours, times)):
        return False
    if len(schedule) == 1 and schedule[0][2] == 0:  # every meeting was cancelled
        return True
    return all(0 < weeks <= ALL_WEEKS for _, _, weeks in schedule) and overlapping_meeting(schedule) is None


def _are_valid_days(days: Sequence[str]) -> bool:
    return len(days) <= WEEKS_MAX * len(DAYS) and list(days) == sorted(set(days)) and all(map(_is_date, days))


def _is_valid_enrollment_history(steps: Sequence[tuple[str, int]]) -> bool:
    return _are_valid_days([day for day, _ in steps]) and all(0 <= seats <= SEATS_MAX for _, seats in steps)


_LATER_FIELDS: Final = Requirements._fields[FLAT_FIELDS:]
_LATER_FIELD_CHECKS: Final[dict[str, Callable[[Any], bool]]] = {
    "details": _are_valid_details,
    "schedule": _is_valid_schedule,
    "since": _is_date,
    "first": _is_date,
    "last": _is_date,
    "dates": are_dated_spans,
    "term_start": _is_date,
    "cancelled": _are_valid_days,
    "earlier_seats": _is_valid_enrollment_history,
    "origin": partial(_are_valid_named_texts, count_max=ORIGIN_VALUES_MAX, bytes_max=ORIGIN_BYTES_MAX),
    "name": is_name,
    "accounts": _are_valid_accounts,
    "assignments": _are_valid_assignments,
    "series": partial(_are_valid_named_texts, count_max=SERIES_PARTS_MAX, bytes_max=SERIES_BYTES_MAX),
}
