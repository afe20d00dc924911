"""The role that the server gives a command, from the message on the wire to the reply."""

import pytest

from es.codec import GENESIS_HASH, LogEntry, encode_batch
from nodes.rooms.wire.messages import (
    CloseRequest,
    CorrectRequest,
    DatesRequest,
    DirectoryRequest,
    PlacementsRequest,
    ReinstateRequest,
    ReleaseRequest,
    RulesRequest,
)
from ops.lab.sim.small_rooms_config import CATALOG
from projections.rooms.commands import Amendment, Answer, Reserve
from projections.rooms.directory.events import CurrentTermChosen, FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, PROXY, Attribution
from tests.unit.nodes.rooms.server.simulated_frontend import SimulatedFrontend, ask, last_seq
from tests.unit.rooms.ruled_campus import EVA, LUIS, weekly

TERM = "ruled"
REQUEST = Reserve("talk", 3, "F", 0, "Talk", TERM, 1, 0, fit=weekly("MO 08:00-10:00"), by_name=True)
REQUEST = REQUEST._replace(planned=CATALOG.ids[0])


@pytest.fixture
def frontend():
    """Eva has a pending request."""
    frontend = SimulatedFrontend()
    for message in (
        DirectoryRequest("level", FormatLevelRaised(NEWEST_LEVEL)),
        DatesRequest("dates", TERM, "2099-01-05", "2099-03-27"),
        RulesRequest("rules", TERM, "everyone"),
    ):
        assert ask(frontend, "operator:ana", message) == "ACCEPTED"
    ask(frontend, "web:a", REQUEST._replace(attribution=EVA))
    assert frontend.servers.replica("a").node.fold.machines["rooms"].inventory.holds.request_count == 1
    return frontend


@pytest.mark.parametrize("pattern", ["async", "lbb"])
@pytest.mark.parametrize(
    ("sender", "attribution", "expected"),
    [
        ("faculty:3", None, "FORBIDDEN"),
        ("faculty:3", Attribution("carla", PROXY, role="faculty:3"), "FORBIDDEN"),
        ("web:a", Attribution("carla", PROXY, role="faculty:4"), "FORBIDDEN"),
        ("web:a", Attribution("carla", PROXY, role="program:3/*"), "FORBIDDEN"),
        ("web:a", EVA, "FORBIDDEN"),
        (None, None, "FORBIDDEN"),
        ("web:a", Attribution("carla", PROXY, role="faculty:3"), "ACCEPTED"),
        ("operator:ana", Attribution("ana", COMMAND), "ACCEPTED"),
        (None, Attribution("ana", COMMAND), "ACCEPTED"),
    ],
)
def test_only_a_coordinator_or_operator_approves(frontend, pattern, sender, attribution, expected):
    assert ask(frontend, sender, Answer("talk", 3, True, attribution), pattern) == expected


@pytest.mark.parametrize(
    ("sender", "attribution", "expected"),
    [
        ("faculty:3", None, "RULE_VIOLATION"),
        ("web:a", Attribution("carla", PROXY, role="program:3/*"), "RULE_VIOLATION"),
        (None, None, "RULE_VIOLATION"),
        ("web:a", Attribution("ana", PROXY, role="operator:ana"), "ACCEPTED"),
        ("operator:ana", None, "ACCEPTED"),
        (None, Attribution("ana", COMMAND), "ACCEPTED"),
    ],
)
def test_the_key_or_the_named_role_makes_an_operator(frontend, sender, attribution, expected):
    ask(frontend, "operator:ana", RulesRequest("prepare", TERM, "operators"))
    request = REQUEST._replace(transaction_id="early", planned=None, accept=True, attribution=attribution)
    assert ask(frontend, sender, request) == expected


@pytest.mark.parametrize("sender", ["web:a", None])
def test_a_requester_changes_only_their_own_booking(frontend, sender):
    ask(frontend, "operator:ana", Answer("talk", 3, True, Attribution("ana", COMMAND)))
    cancellation = PlacementsRequest(
        "c", TERM, "", amendments=(Amendment(3, "talk", cancels=True),), first="2099-03-01"
    )
    own_changes, seq = (cancellation, ReleaseRequest("talk", 3, "")), last_seq(frontend)
    for message in (
        *own_changes,
        Answer("talk", 3, False),
        PlacementsRequest("p", TERM, "why", closes=(CATALOG.ids[1],)),
        CorrectRequest("c", TERM, "why", closes=(CATALOG.ids[1],)),
        ReinstateRequest("talk", 3, "why", 1),
        RulesRequest("r", TERM, pending_max=99),
        DatesRequest("d", TERM, last="2099-04-30"),
        CloseRequest("x", TERM),
        DirectoryRequest("u", CurrentTermChosen(TERM)),
    ):
        assert ask(frontend, sender, message._replace(attribution=LUIS)) == "FORBIDDEN"
    assert last_seq(frontend) == seq
    assert [ask(frontend, sender, message._replace(attribution=EVA)) for message in own_changes] == [
        "ACCEPTED",
        "RELEASED",
    ]


def test_metrics_count_a_request_as_pending_and_not_as_an_expired_hold(frontend):
    def samples():
        return {sample.name: sample.value for family in frontend.metrics.collect() for sample in family.samples}

    assert samples()["aulario_pending_requests"] == 1
    entries = [LogEntry(index, "rooms", "Expired", 1, "es", name, (3,)) for index, name in enumerate(("talk", "hold"))]
    frontend.core.on_committed([encode_batch(1, 100, GENESIS_HASH, 0, entries)])
    assert samples()["aulario_holds_expired_total"] == 1
