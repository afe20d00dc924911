"""The key, path and attribution of each caller's messages."""

from dataclasses import replace

import pytest

from nodes.config.cluster import LoggedSettings, single_host_config
from nodes.rooms.clients.routing import SenderIdentity, address, key_for_primary
from nodes.rooms.permissions import why_forbidden
from nodes.rooms.principals import OPERATOR, REQUESTER, faculty, web
from nodes.rooms.wire.messages import ReleaseRequest
from projections.rooms.commands import Answer, Reserve
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution

ANA = Attribution("ana", COMMAND)
HOLD = Reserve("t", 1, "Science", 1, "Optics", "open", 1, 0)


@pytest.fixture
def config(tmp_path):
    config = single_host_config(tmp_path, cluster_id="campus", faculties=1)
    return replace(config, logged=LoggedSettings(True, "ruled", {7: "Added"}, NEWEST_LEVEL, ("ruled",)))


@pytest.mark.parametrize(
    ("caller", "faculty_id", "term", "key"),
    [
        (SenderIdentity(operator=OPERATOR), 1, "open", None),
        (SenderIdentity(operator=OPERATOR), 1, None, OPERATOR),
        (SenderIdentity(), 1, "ruled", None),
        (SenderIdentity(), 7, "open", OPERATOR),
        (SenderIdentity(web("a")), 1, "open", web("a")),
    ],
)
def test_when_a_request_bypasses_its_faculty(config, caller, faculty_id, term, key):
    assert key_for_primary(config, caller, faculty_id, term) == key


@pytest.mark.parametrize("message", [HOLD, Answer("t", 1, True), ReleaseRequest("t", 1, "done")])
@pytest.mark.parametrize(
    ("caller", "role", "attribution"),
    [
        (SenderIdentity(person=ANA), faculty(1), Attribution()),
        (SenderIdentity(person=ANA), OPERATOR, ANA),
        (SenderIdentity(), OPERATOR, Attribution()),
        (SenderIdentity(web("a"), ANA), faculty(1), ANA._replace(role="faculty:1")),
        (SenderIdentity(web("a"), ANA), REQUESTER, ANA._replace(role="requester")),
        (SenderIdentity(web("a"), ANA, OPERATOR), OPERATOR, ANA._replace(role="operator:local")),
    ],
)
def test_message_names_the_person_wherever_the_servers_permit_it(caller, role, attribution, message):
    key, addressed = address(caller, role, message)
    assert (addressed.attribution or Attribution()) == attribution
    assert why_forbidden(key, addressed, 1) is None
