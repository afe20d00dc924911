"""Who may change the directory or act for a person, from the message on the wire to the reply."""

import json

import pytest

from nodes.rooms import wire
from nodes.rooms.permissions import is_refused_by_log
from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import (
    CloseRequest,
    CorrectRequest,
    DatesRequest,
    DirectoryRequest,
    PlacementsRequest,
    ReinstateRequest,
    ReleaseRequest,
)
from nodes.rooms.wire.schema import to_wire_map
from ops.lab.sim.small_rooms_config import CATALOG
from projections.rooms.commands import Amendment, Answer, Change
from projections.rooms.directory.events import FormatLevelRaised, GrantCreated, ImportStarted
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.directory.grants import TOKEN
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import COMMAND, PROXY, Attribution
from projections.rooms.domain.requirements import Requirements
from tests.unit.nodes.rooms.server.simulated_frontend import LIB, SOL, SimulatedFrontend, ask, last_seq
from tests.unit.rooms.directory.office import grant, holder_of
from tests.unit.rooms.directory.sample_changes import ANA, CHANGES

COORDINATOR = grant("coordinator", "faculty:4", kind=TOKEN)
BOOKING = SOL._replace(accept=True)
NEW_BOOKING = BOOKING._replace(transaction_id="new", by_name=True)


@pytest.fixture
def frontend():
    """Faculty 3 has a booking, and a coordinator of faculty 4 has a token."""
    frontend = SimulatedFrontend()
    for change in (FormatLevelRaised(NEWEST_LEVEL), GrantCreated(COORDINATOR)):
        assert ask(frontend, "operator:ana", DirectoryRequest("d", change)) == "ACCEPTED"
    assert ask(frontend, "faculty:3", BOOKING) == "ACCEPTED"
    return frontend


def test_local_id_of_another_program_is_no_name_mismatch(frontend):
    request = BOOKING._replace(transaction_id="other", program="Danza", local_id=True)
    assert ask(frontend, "faculty:3", request) == "ACCEPTED"
    assert (frontend.other_names, frontend.metrics.name_mismatches) == ([], 0)


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_web_key_makes_every_change_and_other_keys_make_none(frontend, pattern):
    for change in (GrantCreated(ANA._replace(expires_us=0)), *CHANGES[1:]):
        seq, request = last_seq(frontend), DirectoryRequest("d", change)
        for sender in ("faculty:3", "program:3/*", "auditor:eva"):
            assert ask(frontend, sender, request, pattern) == "FORBIDDEN"
        for_coordinator = request._replace(attribution=Attribution("Luis", PROXY, role="faculty:3"))
        assert ask(frontend, "web:a", for_coordinator, pattern) == "FORBIDDEN"
        assert ask(frontend, "web:a", request, pattern) == "ACCEPTED"
        assert last_seq(frontend) == seq + 1


@pytest.mark.parametrize(("faculty_ids", "result"), [((3,), "ACCEPTED"), ((3, 4), "FORBIDDEN")])
def test_faculty_starts_only_its_own_imports(frontend, faculty_ids, result):
    assert ask(frontend, "faculty:3", DirectoryRequest("d", ImportStarted("i", "2026-1", faculty_ids))) == result


@pytest.mark.parametrize(
    ("sender", "attribution", "result"),
    [
        ("faculty:3", Attribution(import_id="i"), "RELEASED"),
        ("faculty:3", Attribution("Ana", COMMAND), "FORBIDDEN"),
        ("faculty:3", Attribution("Ana", PROXY, role="operator:ana"), "FORBIDDEN"),
        ("operator:ana", Attribution("ana", COMMAND), "RELEASED"),
        ("operator:ana", Attribution("ana", COMMAND, role="operator:eva"), "FORBIDDEN"),
        ("web:a", Attribution("Ana", PROXY, role="faculty:3"), "RELEASED"),
        ("web:a", Attribution("Ana", PROXY, role="operator:local"), "RELEASED"),
        ("web:a", Attribution("Ana", PROXY, role="program:3/*"), "FORBIDDEN"),
        ("web:a", Attribution("Ana", PROXY, role="auditor:local"), "FORBIDDEN"),
        ("web:a", Attribution("Ana", PROXY, role="web:a"), "FORBIDDEN"),
        ("web:a", Attribution("Ana", PROXY, role="dean"), "FORBIDDEN"),
        ("web:a", Attribution("Ana", PROXY), "FORBIDDEN"),
        ("web:a", None, "FORBIDDEN"),
    ],
)
def test_only_web_and_operator_keys_name_a_person_and_only_web_keys_a_role(frontend, sender, attribution, result):
    assert ask(frontend, sender, LIB._replace(attribution=attribution)) == result
    if result == "RELEASED":
        assert frontend.batches[-1].entries[-1].actor == (attribution.role or sender)


@pytest.mark.parametrize("sender", ["web:a", "operator:ana"])
def test_trusted_keys_book_for_any_faculty_but_only_by_name(frontend, sender):
    assert ask(frontend, sender, NEW_BOOKING._replace(by_name=False)) == "FORBIDDEN"
    assert ask(frontend, sender, NEW_BOOKING) == "ACCEPTED"


@pytest.mark.parametrize("pattern", ["async", "lbb"])
@pytest.mark.parametrize(
    ("sender", "role", "result"),
    [
        ("operator:ana", "", "ACCEPTED"),
        ("web:a", "operator:local", "ACCEPTED"),
        ("web:a", "faculty:3", "FORBIDDEN"),
        ("web:a", "program:3/*", "FORBIDDEN"),
        ("web:a", "", "FORBIDDEN"),
        ("faculty:3", "", "FORBIDDEN"),
        ("faculty:3", "operator:local", "FORBIDDEN"),
    ],
)
def test_only_an_operator_books_a_room_that_is_too_small(frontend, sender, role, result, pattern):
    room = CATALOG.ids[-3]
    request = NEW_BOOKING._replace(classrooms=1, labs=0, fit=Requirements(900), planned=room, planned_only=True)
    request = request._replace(over_capacity=True, attribution=Attribution("Ana", PROXY, role=role) if role else None)
    assert ask(frontend, sender, request, pattern) == result


@pytest.mark.parametrize("sender", ["web:a", None])
@pytest.mark.parametrize("role", ["faculty:4", "faculty:3", "program:3/*", "operator:local", ""])
def test_coordinator_cannot_change_another_facultys_booking_by_any_message(frontend, sender, role):
    seq, change = last_seq(frontend), Change(3, "t1", "A101", "")
    for message in (
        NEW_BOOKING,
        Answer("t1", 3, False),
        Answer("t1", None, False),
        ReleaseRequest("t1", 3, "mine"),
        ReinstateRequest("t1", 3, "mine", 1),
        CorrectRequest("c", "2026-1", "mine", changes=(change,)),
        CorrectRequest("c", "2026-1", "mine", closes=("A101",)),
        PlacementsRequest("c", "2026-1", "mine", changes=(change,)),
        PlacementsRequest("c", "2026-1", "mine", amendments=(Amendment(3, "t1", seats=1),)),
        PlacementsRequest("c", "2026-1", "mine", dismisses=((3, "t1"),)),
        DatesRequest("c", "2026-1", "2026-01-12", "2026-01-13"),
        CloseRequest("c", "2026-1"),
        DirectoryRequest("d", ImportStarted("i", "2026-1", (3,))),
    ):
        assert ask(frontend, sender, message._replace(attribution=holder_of(COORDINATOR, role))) == "FORBIDDEN", message
    assert last_seq(frontend) == seq


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"hash": "secret"}, "must be 64 lowercase hexadecimal digits"),
        ({"id": "0" * 10}, "must be the first 10 digits of hash"),
        ({"clase": ["token"]}, "must be link, token or feed"),
        ({"alcance": []}, "must be empty for a feed, and only for a feed"),
        ({"alcance": [["faculty:4"]]}, "must be a list of two values"),
    ],
)
def test_malformed_grant_is_refused(fields, reason):
    message = to_wire_map(DirectoryRequest("d", GrantCreated(COORDINATOR)))
    message["cambio"]["concesion"] |= fields
    [invalid] = wire.decode_requests(json.dumps(message).encode()).messages
    assert reason in invalid.as_res().reason


def test_log_revokes_only_operators_and_faculties_keys():
    owners, directory = ["operator:ana", "faculty:3", "web:a", "server:a"], Directory()
    directory.revoked_keys = {(owner, "old") for owner in owners}
    refused = [owner for owner in owners if is_refused_by_log(directory, principal(owner), "old")]
    assert refused == ["operator:ana", "faculty:3"]
    assert not is_refused_by_log(directory, principal("operator:ana"), "new")
