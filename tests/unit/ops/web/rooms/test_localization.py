"""A refusal carries an error code and parameters, so that the web page can translate its message."""

import json
from pathlib import Path

import pytest

from nodes.rooms import wire
from nodes.rooms.faculty.effects import AnswerProgram
from nodes.rooms.server import worker_protocol
from nodes.rooms.wire.fields import check_unknown_fields
from nodes.rooms.wire.messages import InvalidMessage, Res
from nodes.rooms.wire.schema import decode_server_answer, fields_of
from nodes.transport.encoding import DEPTH_MAX, Encoding
from ops.text.refusals import translate_refusal
from ops.text.translations import get_translations
from projections.rooms.commands import (
    Change,
    Correct,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    ReasonCode,
    Reinstate,
    Release,
    SetTermDates,
)
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.exchange_obstacles import ObstacleCause
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import _CALENDAR_PROBLEMS
from projections.rooms.machine import RoomsMachine
from tests.unit.nodes.rooms.faculty.simulated_faculty import Faculty, only
from tests.unit.rooms.decisions import restarting_primary
from tests.unit.rooms.driver import Driver, request
from tests.unit.rooms.fall_campus import MO_WE, FallCampus
from tests.unit.rooms.spring_campus import SpringCampus

REPOSITORY = next(path for path in Path(__file__).parents if (path / "pyproject.toml").exists())
TERM, ANA = "2025-2", "operator:ana"
SPANISH = get_translations("es")
ROOMS = Room("A1", "classroom", "A", 60, ("piano",)), Room("A2", "classroom", "A", 40, ("proyector",))
MONDAY = Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]), weeks=parse_week_ranges(["1-7"]))


def move(transaction_id, room, to):
    return Correct("c1", TERM, ANA, "flood", changes=(Change(1, transaction_id, room, to),))


REFUSALS = [
    (
        request("t1", 1, 0, fit=Requirements(needs=("horno",))),
        "UNKNOWN_LABEL",
        {"label": "horno", "labels": ["piano", "proyector"], "more": 0},
        "Ninguna aula tiene horno; hay: piano, proyector.",
    ),
    (
        request("t1", 1, 0, fit=Requirements(seats=90)),
        "TOO_FEW_SEATS",
        {"seats": 90, "largest": 60},
        "Ninguna tiene 90 puestos; la más grande tiene 60.",
    ),
    (move("hourly", "A2", "A1"), "ROOM_TAKEN", {"room": "A1", "program": "Medicina"}, "A1 está ocupada por Medicina."),
    (
        move("weekly", "A1", None),
        "NO_OTHER_ROOM",
        {"program": "Medicina", "room": "A1", "hours": [], "weeks": []},
        "No queda otra aula adecuada para Medicina en lugar de A1.",
    ),
    (
        move("hourly", "A2", None),
        "NO_OTHER_ROOM",
        {"program": "Física", "room": "A2", "hours": ["MO 08:00-09:50"], "weeks": ["1-7"]},
        "No queda otra aula adecuada para Física en lugar de A2: Lu 8:00–9:50 (semanas 1–7).",
    ),
    (
        OpenTerm("o1", TERM, ROOMS[1:], ANA),
        "ROOM_MUST_STAY",
        {"room": "A1", "program": "Medicina"},
        "A1 está ocupada por Medicina y debe seguir igual en el archivo.",
    ),
]
each_refusal = pytest.mark.parametrize(
    ("command", "code", "values", "spanish"), REFUSALS, ids=[code for _, code, _, _ in REFUSALS]
)


def allocated(program="Medicina", rooms=ROOMS):
    driver = Driver(RoomsMachine(Catalog.of(rooms)))
    driver.allocate("weekly", 1, 0, program=program)
    driver.allocate("hourly", 1, 0, program_id=2, program="Física", fit=MONDAY)
    return driver


def reply(driver, command):
    return wire.result_message(driver.do(command), None)


def received(payload):
    [res] = wire.decode_answers(payload).messages
    assert isinstance(res, Res)
    return res


@each_refusal
def test_a_refusal_is_translated_from_its_code_and_values_whatever_its_text(command, code, values, spanish):
    fields = json.loads(wire.encode(reply(allocated(), command), Encoding.JSON))
    assert (fields["motivo"], fields["valores"]) == (code, values)
    reworded = received(json.dumps(fields | {"reason": "reworded"}).encode())
    assert translate_refusal(reworded.reason, SPANISH) == spanish
    assert translate_refusal(reworded.reason, get_translations("en")) == "reworded"


@each_refusal
def test_a_repeated_request_gets_the_same_reply_even_from_a_restored_snapshot(command, code, values, spanish):
    driver = allocated()
    before = driver.machine.to_plain()
    first = fields_of(reply(driver, command))
    assert driver.machine.to_plain() == before
    assert fields_of(reply(driver, command)) == first
    driver.machine = driver.machine.fresh()
    driver.machine.restore(before)
    assert fields_of(reply(driver, command)) == first


@each_refusal
@pytest.mark.parametrize("encoding", Encoding)
def test_a_worker_process_encodes_the_code_and_values(encoding, command, code, values, spanish):
    job = worker_protocol.unpack(worker_protocol.pack([worker_protocol.to_tagged_tuple(reply(allocated(), command))]))
    reason = received(worker_protocol.encode_job(encoding.value, job)).reason
    assert (reason.code, reason.values) == (code, values)


def refused_dates():
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    campus.book("Exam", "MO 09:00-11:00", weeks=["2"])
    return [
        reply(campus, SetTermDates("d", TERM, ANA, **fields))
        for fields in ({"first": "2026-08-24"}, {"drops": ("2026-09-07",)})
    ]


def test_refused_term_dates_are_translated():
    shifted, conflict = (
        translate_refusal(received(wire.encode(res, Encoding.JSON)).reason, SPANISH) for res in refused_dates()
    )
    assert "la reserva de Exam del 2026-09-07" in shifted
    assert conflict == "Exam y Algebra usarían A-1 a la vez el 2026-09-07 a las 09:00."


def refused_exchanges():
    exchange = SetTermDates("d", TERM, ANA, pauses=(("2026-10-12", "2026-10-12", "Holiday", "2026-10-13"),))
    campus = FallCampus(40, 40)
    campus.book("Exam", dates=(("2026-10-13", 480, 600),))
    yield reply(campus, exchange)
    campus.correct(closes=("A-2",), first="2026-10-13", last="2026-10-13")
    yield reply(campus, exchange)
    campus.set_log_time("2026-10-14 09:00")
    yield reply(campus, exchange)


def refused_by_other_bookings():
    campus = SpringCampus()
    campus.book("algebra", seats=15)
    campus.book("exam", hours=(), dates=(("2027-04-08", 480, 600),))
    campus.set_dates("summer", "2027-04-05", "2027-05-28")
    campus.book("botany", term="summer", seats=35)
    move = CorrectPlacements("c", "spring", ANA, "test", changes=(PlacementChange(1, "algebra", "A1", "A2"),))
    return [reply(campus, command) for command in (move, SetTermDates("d", "spring", ANA, last="2027-04-06"))]


def test_refusals_that_name_other_bookings_are_translated():
    other_term, dropped = (translate_refusal(res.reason, SPANISH) for res in refused_by_other_bookings())
    assert all(value in other_term for value in ("A2", "periodo summer", "2027-04-05"))
    assert "exam" in dropped and "2027-04-08" in dropped


def overtaken_releases():
    dates = SetTermDates("d", restarting_primary.TERM, ANA, "2031-02-03", "2031-04-25")
    for change in (dates, restarting_primary.MOVE):
        primary = restarting_primary.Primary()
        primary.apply(change)
        yield primary.machine.decide(restarting_primary.RELEASE._replace(read_seq=1), 0).answer


def overtaken_reopening():
    driver = allocated(rooms=(*ROOMS, Room("L1", "lab", "A", 20)))
    read_seq = driver.batches[-1].last_seq
    driver.do(CorrectPlacements("c", TERM, ANA, "flood", closes=("L1",)))
    return reply(driver, CorrectPlacements("r", TERM, ANA, "dry", reopens=("L1",), read_seq=read_seq))


def stale_room_list():
    return reply(SpringCampus(), OpenTerm("o", "spring", (Room("A1", "lab", "A", 9),), ANA, replaces=""))


def refused_reinstatements():
    for change in (Correct("c", TERM, ANA, "flood", ("A2",)), OpenTerm("o", TERM, ROOMS[:1], ANA)):
        driver = allocated()
        driver.do(Release("hourly", 1, ANA, "mistake"))
        reinstatement = Reinstate("hourly", 1, ANA, "undo", driver.batches[-1].last_seq)
        driver.do(change)
        yield reply(driver, reinstatement)


def test_refused_reinstatements_are_translated():
    closed, removed = (translate_refusal(res.reason, SPANISH) for res in refused_reinstatements())
    assert closed.startswith("A2 está cerrada") and removed.startswith("A2 se quitó")


def test_refused_exchanges_are_translated():
    for res in refused_exchanges():
        text = translate_refusal(res.reason, SPANISH)
        assert all(res.reason.values.get(name, "") in text for name in ("date", "room", "section")), text
    assert SPANISH.table("exchange_blocked").keys() == set(ObstacleCause)


def test_every_calendar_problem_is_translated():
    assert SPANISH.table("term_dates.invalid").keys() >= _CALENDAR_PROBLEMS.keys()


def test_every_reason_code_is_documented_with_its_values():
    page = (REPOSITORY / "docs/reference/zeromq.md").read_text(encoding="utf-8")
    page += (REPOSITORY / "docs/internals/server-protocol.md").read_text(encoding="utf-8")
    replies = *refused_dates(), *refused_by_other_bookings(), *overtaken_releases(), stale_room_list()
    replies += (*refused_reinstatements(), overtaken_reopening(), *refused_exchanges())
    reasons = [refusal[1:3] for refusal in REFUSALS] + [(res.reason.code, res.reason.values) for res in replies]
    assert {code for code, _ in reasons} == set(ReasonCode)
    for code, values in reasons:
        [row] = (line for line in page.splitlines() if line.startswith(f"| `{code}` |"))
        assert [name for name in values if f"`{name}`" not in row.split("|")[4]] == []


def test_faculty_forwards_translatable_refusal_fields_also_for_a_repeated_request():
    command, _, _, spanish = REFUSALS[0]
    payload = wire.encode(reply(allocated(), command), Encoding.MSGPACK)
    faculty = Faculty()
    faculty.heartbeat()
    for _ in range(2):
        faculty.ask()
        [answer] = only(faculty.receive(received(payload)), AnswerProgram)
        assert fields_of(answer.res).keys() >= {"motivo", "valores"}
        assert translate_refusal(answer.res.reason, SPANISH) == spanish


def test_a_refusal_is_translated_although_its_english_text_is_truncated():
    program = "M" * 200
    res = received(wire.encode(reply(allocated(program), move("weekly", "A1", None)), Encoding.MSGPACK))
    assert res.reason.endswith("…")
    assert translate_refusal(res.reason, SPANISH) == f"No queda otra aula adecuada para {program} en lugar de A1."


def test_long_label_list_in_a_refusal_is_truncated_to_the_client_limit():
    labels = [f"label-{number:04}" for number in range(300)]
    rooms = [Room(f"R{number}", "classroom", "A", 30, (label,)) for number, label in enumerate(labels)]
    res = reply(allocated(rooms=rooms), REFUSALS[0][0])
    assert res.reason.values == {"label": "horno", "labels": labels[:20], "more": 280}
    assert translate_refusal(res.reason, SPANISH).endswith("label-0018, label-0019, ….")
    check_unknown_fields(fields_of(res), frozenset(), DEPTH_MAX)


@pytest.mark.parametrize(
    ("code", "values"),
    [
        ("ADDED_LATER", {"room": "A1"}),
        ("ROOM_TAKEN", {"room": "A1"}),
        ("NO_OTHER_ROOM", {"program": "P", "room": "A1", "hours": ["some day"], "weeks": []}),
    ],
)
def test_an_unknown_code_or_unusable_values_have_no_translation(code, values):
    res = decode_server_answer(fields_of(Res("t1", "INVALID", "NOT_FREE", "why")) | {"motivo": code, "valores": values})
    assert (res.reason, translate_refusal(res.reason, SPANISH)) == ("why", "")


@pytest.mark.parametrize(
    ("field", "value"),
    [("motivo", 7), ("valores", []), ("valores", {"room": "x" * 201}), ("valores", {"hours": [1]}), ("reason", 7)],
)
def test_error_names_the_malformed_field_of_a_refusal(field, value):
    decoded = decode_server_answer(fields_of(Res("t1", "INVALID", "NOT_FREE", "why")) | {field: value})
    assert isinstance(decoded, InvalidMessage)
    assert decoded.field == field
