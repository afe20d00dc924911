"""Wire encoding of a booking's dates, details and origin, and the type tags that these fields need."""

import json

import msgpack
import pytest

from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.server import worker_protocol
from nodes.rooms.wire.field_types import HOURS
from nodes.rooms.wire.fields import check_unknown_fields
from nodes.rooms.wire.messages import (
    InvalidMessage,
    PlacementsRequest,
    ProgramRequest,
    Receipt,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    TermChangeReply,
)
from nodes.rooms.wire.schema import fields_of
from nodes.transport.encoding import DEPTH_MAX, Encoding, pack_single_payload
from projections.rooms.commands import Amendment, Change, CorrectPlacements, Days, Proposal, Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times, week_mask
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements

TODAY, FIRST, LAST = "2027-03-10", "2027-03-15", "2027-04-05"
MONDAY = parse_meeting_times(["MO 08:00-10:00"])
EXAM = ("2027-03-17", 9 * 60, 24 * 60)
ODD_WEEKS = week_mask(range(1, 54, 2))
RECEIPT = Receipt(1, 5, "ab", 2)
SERIES = Requirements(
    hours=MONDAY,
    weeks=week_mask([4, 5]),
    details=(("instructor", "Ñandú"), ("title", "Optics")),
    skips_breaks=True,
    since=TODAY,
    first=FIRST,
    last=LAST,
    term_start="2027-02-22",
    origin=(("hours", "x" * 450), ("key", "")),
)
RESOLVED = SERIES._replace(
    dates=(EXAM,), schedule=((*MONDAY, ODD_WEEKS),), cancelled=(FIRST,), earlier_seats=((TODAY, 0), (FIRST, 40))
)
EXACT_AMENDMENT = Amendment(
    1, "t1", seats=0, **{name: getattr(RESOLVED, name) for name in Amendment._fields[3:17] if name != "cancels"}
)._replace(restores=(EXAM,), needs=(), name="", series=(("patterns", "MO 08:00-10:00 1-53;" * 20),))
CLEARING_AMENDMENT = Amendment(
    1, "t1", **{name: getattr(Requirements(), name) for name in Amendment._fields[2:] if name in Requirements._fields}
)
LATER_TAGS = {"accounts": "COR3", "assignments": "COR4"}
RELEASE = ReleaseRequest("t1", 1, "leak")
CORRECTION = PlacementsRequest("c1", "spring", "leak")
ACCEPTED = Res("t1", "ACCEPTED", classrooms=("A1",), receipt=RECEIPT)
RELEASED = Res("t1", "CANCELED", "RELEASED", receipt=RECEIPT)
CORRECTED = TermChangeReply("c1", "spring", RECEIPT)
both_encodings = pytest.mark.parametrize("encoding", Encoding)


def program_request(**fields):
    return ProgramRequest("Physics", 1, 0, "spring", "t1", fit=Requirements(**fields))


def sol(requirements):
    return Reserve("t1", 1, "Science", 1, "Physics", "spring", 1, 0, fit=requirements)


def amending(**values):
    return CORRECTION._replace(amendments=(Amendment(1, "t1", **values),))


def sent_map(message):
    return json.loads(wire.encode(message, Encoding.JSON))


def through_worker(message):
    return worker_protocol.from_tagged_tuple(
        worker_protocol.unpack(worker_protocol.pack(worker_protocol.to_tagged_tuple(message)))
    )


@both_encodings
@pytest.mark.parametrize("requirements", [SERIES, Requirements(dates=(EXAM,)), Requirements(since=WHOLE_TERM)])
def test_program_request_round_trips(requirements, encoding):
    request = program_request()._replace(fit=requirements)
    assert wire.decode_program_request(wire.encode(request, encoding)) == (request, encoding)


@both_encodings
@pytest.mark.parametrize(
    "request_",
    [
        sol(SERIES),
        sol(Requirements(dates=(EXAM,))),
        RELEASE._replace(since=TODAY, by_import=True),
        RELEASE._replace(first=FIRST),
        CORRECTION._replace(since=TODAY, first=FIRST, last=LAST, dismisses=((1, "t1"), (2, "t2"))),
        CORRECTION._replace(exact=True, amendments=(EXACT_AMENDMENT, CLEARING_AMENDMENT)),
        amending(cancels=True, details=(("title", ""),)),
    ],
)
def test_server_request_round_trips_over_the_wire_and_through_a_worker(request_, encoding):
    assert wire.decode_requests(wire.encode(request_, encoding)).messages == [request_]
    assert repr(through_worker(request_)) == repr(request_)


@both_encodings
@pytest.mark.parametrize("days", [Days(), Days(TODAY, FIRST, LAST)])
@pytest.mark.parametrize(
    "reply", [Proposal("t1", ("A1",), (), (), 9, RESOLVED), ACCEPTED._replace(fit=RESOLVED), RELEASED, CORRECTED]
)
def test_reply_round_trips_and_is_within_the_limits_for_unknown_fields(reply, days, encoding):
    reply = reply._replace(days=days)
    assert wire.decode_any_reply(wire.encode(reply, encoding)).messages == [reply]
    assert repr(through_worker(reply)) == repr(reply)
    fields = sent_map(reply)
    check_unknown_fields(fields, frozenset(), DEPTH_MAX)
    HOURS.read(fields.get("horario", []))
    assert fields_of(reply) == fields_of(reply._replace(days=None))


def test_request_dates_are_encoded_in_the_horario_field():
    assert sent_map(program_request(hours=MONDAY, first=FIRST, since=TODAY))["horario"] == {
        "semanal": ["MO 08:00-10:00"],
        "desde": FIRST,
    }
    assert sent_map(sol(Requirements(dates=(EXAM,))))["horario"] == {"fechas": ["2027-03-17 09:00-24:00"]}
    assert sent_map(sol(SERIES._replace(first="", last="")))["horario"] == ["MO 08:00-10:00"]


def test_request_does_not_carry_the_fields_that_the_primary_sets():
    assert not sent_map(sol(RESOLVED)).keys() & {"calendario", "canceladas", "puestos_antes"}


@pytest.mark.parametrize(
    ("request_", "type_tag"),
    [
        (RELEASE._replace(since=TODAY, by_import=True), "LIB"),
        (RELEASE._replace(first=FIRST), "LIB2"),
        (RELEASE._replace(at=(Period(MONDAY),)), "LIB3"),
        (RELEASE._replace(is_undo=True), "LIB3"),
        (ReinstateRequest("t1", 1, "undone", 7), "REI"),
        (ReinstateRequest("t1", 1, "undone", 7, at=(Period(MONDAY),)), "REI2"),
        (amending(seats=40, hours=MONDAY)._replace(since=TODAY), "COR"),
        (CORRECTION._replace(first=FIRST), "COR2"),
        (CORRECTION._replace(last=LAST), "COR2"),
        (CORRECTION._replace(dismisses=((1, "t1"),)), "COR2"),
        (amending(cancels=True), "COR2"),
        *(
            (amending(**{name: getattr(CLEARING_AMENDMENT, name)}), LATER_TAGS.get(name, "COR2"))
            for name in Amendment._fields[5:]
            if name in Requirements._fields
        ),
        (amending(restores=(EXAM,)), "COR2"),
    ],
)
def test_requests_with_fields_that_must_not_be_ignored_use_a_later_type_tag(request_, type_tag):
    fields = sent_map(request_)
    assert fields["tipo"] == type_tag
    assert wire.decode_requests(msgpack.packb(fields)).messages == [request_]
    [decoded] = wire.decode_requests(msgpack.packb(fields | {"tipo": type_tag[:3]})).messages
    if type_tag[3:]:
        assert (decoded.field, decoded.reason) == ("tipo", f"must be {type_tag} for these fields")
    else:
        assert decoded == request_


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"desde": FIRST}, "first (desde): must be inside the map horario"),
        ({"fechas": ["2027-03-17 09:00-10:00"]}, "dates (fechas): must be inside the map horario"),
        ({"horario": {}}, "hours (horario): as a map, needs at least one meeting"),
        ({"horario": {"fechas": []}}, "hours (horario): as a map, needs at least one meeting"),
        ({"horario": {"desde": FIRST}}, "hours (horario): as a map, needs at least one meeting"),
        ({"horario": {"semanal": ["MO 08:00-10:00"], "from": FIRST}}, "hours (horario): as a map, may contain only"),
        ({"horario": {"semanal": ["Monday"], "desde": FIRST}}, "semanal: must be at most 21"),
        (
            {"horario": {"semanal": ["MO 08:00-10:00"], "hasta": "2027-02-30"}},
            "last (hasta): '2027-02-30' is not a date",
        ),
        ({"horario": {"fechas": ["2027-03-17 10:00-09:00"]}}, "dates (fechas): meeting 1: must be a text such as"),
        ({"horario": {"fechas": ["2027-03-17"]}}, "dates (fechas): meeting 1: must be a text such as"),
        ({"horario": {"fechas": ["2027-03-17 09:00-10:00"] * 101}}, "dates (fechas): must be a list of 0 to 100"),
        ({"hoy": "10/03/2027"}, "since (hoy): '10/03/2027' is not a date"),
        ({"detalles": {"title": 7}}, "details (detalles): must be a map of up to 8 names to texts"),
        ({"detalles": dict.fromkeys("abcdefghi", "x")}, "details (detalles): must be a map of up to 8 names to texts"),
        ({"detalles": dict.fromkeys("abc", "é" * 200)}, "details (detalles): must have at most 1024 bytes"),
        ({"origen": {"key": "\ud800"}}, "origin (origen): must be a map of up to 32 names to texts"),
    ],
)
def test_invalid_request_is_refused_with_the_cause(fields, reason):
    request, _ = wire.decode_program_request(json.dumps(sent_map(program_request()) | fields).encode())
    assert isinstance(request, InvalidMessage)
    assert request.as_res().reason.startswith(reason)


def test_correction_request_carries_every_field_of_the_command():
    command = CorrectPlacements("c1", "spring", "operator:ana", "leak", changes=(Change(1, "t1", "A1", "A2"),))
    assert sent_map(correction_request(command))["tipo"] == "COR"
    command = command._replace(since=TODAY, first=FIRST, last=LAST, dismisses=((1, "t2"),))
    assert CorrectPlacements(actor=command.actor, **correction_request(command)._asdict()) == command


@both_encodings
def test_largest_reply_can_be_read(encoding):
    rooms = tuple(f"Engineering building {number:04}" for number in range(2_000))
    requirements = RESOLVED._replace(
        dates=tuple((f"2027-03-{day:02}", start, start + 5) for day in range(1, 26) for start in range(0, 20, 5)),
        schedule=tuple((start, start + 1, ODD_WEEKS) for start in range(128)),
        origin=(("key", "," * 4_093),),
    )
    reply = ACCEPTED._replace(classrooms=rooms[:1_000], labs=rooms[1_000:], now=rooms, fit=requirements)
    payload = wire.encode(reply, encoding)
    assert wire.decode_answers(payload).messages == [reply]
    assert wire.decode_answers(pack_single_payload([payload] * 2, encoding)).messages == [reply] * 2
