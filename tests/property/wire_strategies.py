"""Hypothesis strategies for valid wire messages."""

from datetime import date
from functools import partial
from typing import Any

from hypothesis import strategies as st

from es.name_validation import is_name, normalize_nfc
from nodes.rooms.wire.messages import (
    STATUSES,
    CloseRequest,
    CorrectRequest,
    DatesRequest,
    DirectoryRequest,
    OpenRequest,
    PlacementsRequest,
    PositionRequest,
    ProgramRequest,
    Receipt,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    RulesRequest,
)
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    ClosurePart,
    Days,
    PlacementChange,
    Proposal,
    Reserve,
    RoomListEdit,
    RoomPeriod,
)
from projections.rooms.directory.events import (
    ErasureOrdered,
    FormatLevelRaised,
    ImportStarted,
    SessionsEnded,
    TimeZoneChosen,
)
from projections.rooms.domain import term_rules
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.meeting_times import ALL_WEEKS, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.taken_dates import Substitute
from tests.unit.rooms.directory.people import PEOPLE_CHANGES
from tests.unit.rooms.directory.sample_changes import ANSWERS, CHANGES, DEFERRING, FINISHED, LEFT_OUT, STARTED
from tests.unit.rooms.histories import LABELLED


def built(message_type: Any, *arguments: Any, **keywords: Any) -> st.SearchStrategy[Any]:
    """Like Hypothesis's `st.builds`, but unspecified fields keep their defaults, since drawn values may be invalid."""
    return st.builds(partial(message_type), *arguments, **keywords)


def few(items: st.SearchStrategy[Any], min_size: int = 0) -> st.SearchStrategy[tuple[Any, ...]]:
    return st.lists(items, min_size=min_size, max_size=2).map(tuple)


names = st.text(st.characters(exclude_categories=["Cs"]), min_size=1, max_size=200)
printable = st.characters(categories=("L", "M", "N", "P", "S"))
valid_names = st.text(printable, min_size=1, max_size=200).map(normalize_nfc).filter(is_name)
texts = st.text(st.characters(exclude_categories=["Cs"]), max_size=200)
ids = st.integers(0, (1 << 31) - 1)
numbers = st.integers(0, (1 << 63) - 1)
counts = st.integers(1, 1_000)
rooms = st.lists(names, max_size=12).map(tuple)
flags, minutes = st.booleans(), st.integers(0, 1_439)
nothing, no_rooms = st.none(), st.just(())
labels = st.lists(st.sampled_from(["accesible", "Bloque A", "año"]), max_size=8).map(tuple)
hours = st.sampled_from([(), *map(parse_meeting_times, (["MO 08:00-09:50", "SU 23:55-24:00"], ["WE 00:00-24:00"]))])
groups = st.sampled_from(["", "02", "TP 01"])
weeks = st.sampled_from([0, *map(parse_week_ranges, (["1-7", "9"], ["53"]))])
dates = st.dates(date(1900, 1, 1), date(2999, 12, 31)).map(str)
days = st.just("") | dates
dated_spans = st.lists(st.tuples(dates, st.sampled_from([0, 480]), st.sampled_from([485, 1_440])), max_size=3).map(
    tuple
)
schedules = st.lists(st.tuples(st.just(96), st.integers(97, 288), st.integers(1, ALL_WEEKS)), max_size=3).map(tuple)
substitutes = st.builds(lambda meetings, room: tuple(Substitute(each, room) for each in meetings), dated_spans, texts)
cancelled_days = st.lists(dates, max_size=3).map(tuple)
earlier_seats = st.lists(st.tuples(dates, st.integers(0, 10_000)), max_size=3).map(tuple)
named_texts = st.dictionaries(st.sampled_from(["title", "año"]), st.text('a,é"\\', max_size=210), max_size=2).map(
    lambda pairs: tuple(sorted(pairs.items()))
)
basic_fields = st.integers(0, 10_000), labels, labels, hours, groups, weeks, labels
sender_fields = {
    "details": named_texts,
    "skips_breaks": st.booleans(),
    "since": days,
    "first": days,
    "last": days,
    "dates": dated_spans,
    "term_start": days,
    "origin": named_texts,
    "accounts": st.sampled_from([(), ("ana@example.edu", "eva@example.edu")]),
    "assignments": st.sampled_from([(), (("ana@example.edu", (96, 120), 0), ("eva@example.edu", (), 6))]),
}
primary_fields = {"schedule": schedules, "cancelled": cancelled_days, "earlier_seats": earlier_seats}


def is_valid(requirements: Requirements) -> bool:
    has_meetings = requirements.hours or requirements.dates
    if requirements == ANY or (requirements.weeks and not requirements.hours):
        return False
    return bool(has_meetings or not (requirements.first or requirements.last))


requirement_values = nothing | (
    built(Requirements, *basic_fields) | built(Requirements, *basic_fields, **sender_fields)
).filter(is_valid)
resolved_values = requirement_values | built(Requirements, *basic_fields, **sender_fields, **primary_fields).filter(
    is_valid
)
repeated_days = nothing | st.builds(Days, days, days, days)
planned = nothing | st.sampled_from(["A-101", "Salón 4"])
attributions = nothing | st.sampled_from(
    [Attribution("Olga Núñez", "link", "0a1b2c3d4e", "i", "u", "d", "faculty:3"), Attribution(import_id="import-1")]
)
reserves = st.builds(
    Reserve,
    names,
    ids,
    texts,
    ids,
    names,
    names,
    counts,
    counts,
    st.booleans(),
    requirement_values,
    st.booleans(),
    nothing | st.integers(1_000, 300_000),
    planned,
    st.booleans(),
    planned_only=flags,
    attribution=attributions,
    default_term=flags,
    local_id=flags,
    by_name=flags,
    over_capacity=flags,
    also_planned=st.lists(names, max_size=2).map(tuple),
    elsewhere=substitutes,
)
answers = st.builds(Answer, names, st.none() | ids, st.booleans(), attributions, texts)
periods = st.builds(Period, hours, weeks).filter(any)
limits = nothing | few(periods, min_size=1)
releases = st.builds(
    ReleaseRequest, names, ids, texts, days, days, flags, attributions, minutes, limits, flags, numbers
)
reinstatements = st.builds(ReinstateRequest, names, ids, texts, numbers, attributions, limits)
amendments = built(Amendment, ids, names, nothing | st.integers(0, 10_000), nothing | hours, nothing | weeks) | built(
    Amendment,
    ids,
    names,
    cancels=flags,
    restores=dated_spans,
    unplaced=dated_spans,
    needs=nothing | labels,
    name=nothing | texts,
    series=nothing | named_texts,
    **{name: nothing | strategy for name, strategy in (sender_fields | primary_fields).items()},
)
changes = st.builds(Change, ids, names, names, nothing | texts)
placement_changes = st.builds(PlacementChange, ids, names, texts, nothing | texts, hours, weeks).map(
    PlacementChange.as_simple_change
)
closures = st.builds(RoomPeriod, names, flags, hours, weeks).filter(lambda closure: closure.hours or closure.weeks)
closure_parts = st.builds(ClosurePart, st.integers(1, 2**40), few(names), hours, weeks)
corrections = st.builds(
    CorrectRequest, names, names, texts, few(names), few(names), few(changes), attributions, numbers
)
placements = built(
    PlacementsRequest,
    names,
    names,
    texts,
    closes=few(names),
    reopens=few(names),
    changes=few(changes | placement_changes),
    read_seq=numbers,
    at=limits,
    amendments=few(amendments),
    allow_unplaced=flags,
    exact=flags,
    closures=few(closures),
    since=days,
    first=days,
    last=days,
    dismisses=few(st.tuples(ids, names)),
    vacates=few(names),
    lifts=few(closure_parts),
    restores=few(closure_parts),
    refills=few(names),
    attribution=attributions,
    since_minute=minutes,
)
breaks = few(st.tuples(dates, dates, names))
digests = st.sampled_from(["", "0123456789abcdef"])
term_dates = st.builds(
    DatesRequest,
    names,
    names,
    nothing | dates,
    nothing | dates,
    breaks,
    few(dates),
    attributions,
    st.sampled_from([None, "UTC", "Asia/Tokyo"]),
    digests,
)
rules = st.builds(
    RulesRequest,
    names,
    names,
    expected=digests,
    open_to=nothing | st.sampled_from(term_rules.OPEN_TO),
    hours=nothing | hours,
    lock_past=nothing | flags,
    request_rooms=nothing | few(valid_names),
    without_approval=nothing | few(valid_names),
    notice_hours=nothing | st.sampled_from(term_rules.NOTICE_HOURS),
    answer_days=nothing | st.sampled_from(term_rules.ANSWER_DAYS),
    pending_max=nothing | st.sampled_from(term_rules.PENDING_MAX),
    published=nothing | flags,
    longest_hours=nothing | st.sampled_from(term_rules.LONGEST_HOURS),
    days_ahead=nothing | st.sampled_from(term_rules.DAYS_AHEAD),
    attribution=attributions,
)
renames = st.dictionaries(names, names, max_size=3).map(lambda renamed: tuple(renamed.items()))
DIRECTORY_CHANGES = (
    FormatLevelRaised(2),
    TimeZoneChosen("America/Bogota"),
    ErasureOrdered("ana@example.edu", ("Ana Muñoz",)),
    *CHANGES,
    *PEOPLE_CHANGES,
    SessionsEnded("ana@example.edu"),
    ANSWERS._replace(columns="program,-"),
    ANSWERS._replace(list_name="", tables=((),)),
    ANSWERS._replace(list_name="evening", week_numbers="2026-08-03"),
    ImportStarted("import", "2026-1", (1,), "digest", "f6" * 32),
    LEFT_OUT,
    STARTED,
    DEFERRING,
    FINISHED,
)
room_lists = st.just(LABELLED.rooms)
list_edits = st.builds(RoomListEdit, names, names, room_lists, renames, st.lists(names, max_size=2).map(tuple))
openings = st.builds(
    OpenRequest,
    names,
    names,
    room_lists,
    renames,
    flags,
    attributions,
    replaces=st.sampled_from([None, "", LABELLED.catalog_id]),
    other_terms=st.lists(list_edits, max_size=2).map(tuple),
)
GENERATORS = {
    Reserve: reserves,
    Answer: answers,
    ReleaseRequest: releases,
    ReinstateRequest: reinstatements,
    CloseRequest: st.builds(CloseRequest, names, names, attributions, st.booleans()),
    OpenRequest: openings,
    CorrectRequest: corrections,
    PlacementsRequest: placements,
    DatesRequest: term_dates,
    RulesRequest: rules,
    PositionRequest: st.builds(PositionRequest, names, attributions),
    DirectoryRequest: st.builds(DirectoryRequest, names, st.sampled_from(DIRECTORY_CHANGES), attributions, digests),
}
requests = st.one_of(*GENERATORS.values())
proposals = st.builds(Proposal, names, rooms, rooms, rooms, numbers, resolved_values, repeated_days)
receipts = st.builds(Receipt, numbers, numbers, names, numbers)
refusals = st.builds(
    Res,
    names,
    st.sampled_from(STATUSES[1:]),
    nothing | texts,
    nothing | texts,
    no_rooms,
    no_rooms,
    no_rooms,
    nothing | receipts,
    nothing | texts,
    nothing,
    nothing,
    nothing | texts,
    repeated_days,
)
acceptances = st.builds(
    Res,
    names,
    st.just("ACCEPTED"),
    nothing,
    nothing,
    rooms,
    rooms,
    rooms,
    receipts,
    nothing,
    resolved_values,
    nothing | rooms,
    nothing,
    repeated_days,
)

optional = nothing | valid_names
program_requests = st.builds(
    ProgramRequest,
    valid_names,
    counts,
    counts,
    optional,
    optional,
    st.booleans(),
    requirement_values,
    st.booleans(),
    planned,
    attribution=attributions,
    over_capacity=st.just(False),  # not a field of the message
    also_planned=st.lists(names, max_size=2).map(tuple),
    elsewhere=substitutes,
)
