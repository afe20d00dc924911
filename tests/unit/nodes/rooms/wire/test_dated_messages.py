"""The messages that set term dates (FEC) and make dated corrections (COR), and term dates in the configuration."""

import json

import pytest

from nodes.config.cluster import ConfigError
from nodes.config.file import load, render_toml
from nodes.rooms import wire
from nodes.rooms.clients.operator_client import payload_of
from nodes.rooms.permissions import why_forbidden
from nodes.rooms.principals import Principal
from nodes.rooms.server.worker_protocol import encode_job, from_tagged_tuple, pack, to_tagged_tuple, unpack
from nodes.rooms.wire.messages import DatesRequest, InvalidMessage, PlacementsRequest, TermChangeReply
from nodes.transport.encoding import Encoding
from ops.config.catalog_file import create_configured_machine
from projections.rooms.commands import Amendment, Change, PlacementChange, Reserve, RoomPeriod
from projections.rooms.domain.limits import PLACEMENT_CHANGES_MAX
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements

MONDAY = parse_meeting_times(["MO 08:00-10:00"])
CHANGES = Change(1, "a", "A-1", None), PlacementChange(1, "b", "", "A-2", MONDAY, 4)
COR = PlacementsRequest("t", "2026-2", "painting")


@pytest.mark.parametrize("encoding", Encoding)
@pytest.mark.parametrize(
    "message",
    [
        DatesRequest("t", "2026-2", "2026-08-31", None, (("2026-09-07", "2026-09-07", "Labor Day"),), ("2026-10-12",)),
        COR._replace(closes=("A-1",), changes=CHANGES, at=(Period(MONDAY), Period((), 6)), allow_unplaced=True),
        COR._replace(amendments=(Amendment(1, "a", 0, (), 0), Amendment(1, "b", hours=MONDAY)), exact=True),
        COR._replace(closures=(RoomPeriod("A-1", False, MONDAY), RoomPeriod("A-2", True, (), 4))),
        Reserve("t", 1, "F", 1, "P", "2026-2", 1, 0, fit=Requirements(also=("BIOL 3560 B",))),
        TermChangeReply("t", "2026-2", None, CHANGES),
    ],
)
def test_dated_message_round_trips_over_the_wire_and_through_a_worker(message, encoding):
    decode = wire.decode_any_reply if isinstance(message, TermChangeReply) else wire.decode_requests
    [decoded] = decode(wire.encode(message, encoding)).messages
    assert repr(decoded) == repr(from_tagged_tuple(unpack(pack(to_tagged_tuple(message))))) == repr(message)


@pytest.mark.parametrize(
    "fields",
    [
        {"cuando": []},
        {"cuando": None},
        {"cuando": [{}]},
        {"cuando": [{"semanas": []}]},
        {"cuando": [{"semana": ["7"]}]},
        {"cuando": [{"horario": [], "semanas": ["7"]}]},
        {"cambios": [{"faculty_id": 1, "transaccion": "a", "de": "A-1", "semanas": []}]},
        {"necesita": [{"faculty_id": 1, "transaccion": "a", "horario": []}]},
        {"tipo": "FEC", "desde": "20260831"},
        {"tipo": "FEC", "pausas": [["2026-09-07", "Labor Day"]]},
    ],
)
def test_empty_or_malformed_times_are_refused(fields):
    payload = json.dumps({"tipo": "COR", "transaction_id": "t", "semester": "2026-2", "reason": "x"} | fields)
    [message] = wire.decode_requests(payload.encode()).messages
    assert isinstance(message, InvalidMessage) and message.field == list(fields)[-1]


def test_a_faculty_may_only_correct_its_own_requests():
    faculty = Principal("faculty", "1")
    assert why_forbidden(faculty, COR._replace(changes=CHANGES, amendments=(Amendment(1, "c", 9),)), None) is None
    for request in (
        COR._replace(closes=("A-1",)),
        COR._replace(reopens=("A-1",)),
        COR._replace(amendments=(Amendment(2, "c", 9),)),
        COR._replace(changes=(Change(2, "a", "A-1", ""),)),
        DatesRequest("t", "2026-2"),
        COR._replace(closures=(RoomPeriod("A-1", True, MONDAY),)),
    ):
        assert why_forbidden(faculty, request, None) is not None
        assert why_forbidden(Principal("operator", "ana"), request, None) is None


def test_term_dates_are_read_from_the_configuration(tmp_path):
    path = tmp_path / "aulario.toml"
    text = '[dates."2026-2"]\nfirst = 2026-08-31\nlast = "2026-12-18"\npauses = [[2026-09-07, 2026-09-07, "Labor Day"]]'
    path.write_text(text)
    config = load(path, {}, {})
    assert create_configured_machine(config).settings.calendars["2026-2"].breaks[0].name == "Labor Day"
    path.write_text(render_toml(config, tmp_path))
    assert load(path, {}, {}) == config
    path.write_text(text.replace("2026-12-18", "2026-09-01"))
    with pytest.raises(ConfigError, match="not within the term"):
        create_configured_machine(load(path, {}, {}))


@pytest.mark.parametrize("count", [400, PLACEMENT_CHANGES_MAX])
def test_a_large_correction_and_its_reply_can_be_read(count):
    changes = tuple(PlacementChange(1, str(number), "A-1", "A-2", MONDAY, 4) for number in range(count))
    request, reply = COR._replace(changes=changes), TermChangeReply("t", "2026-2", None, changes)
    assert wire.decode_requests(payload_of(request)).messages == [request]
    for encoding in Encoding:
        assert wire.decode_any_reply(encode_job(encoding.value, (to_tagged_tuple(reply),))).messages == [reply]
