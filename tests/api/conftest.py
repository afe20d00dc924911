"""One cluster per module, in the test process. A module's `SETTINGS` has further environment variables for it."""

from uuid import uuid4

import pytest

from ops.web.api import handler_context
from ops.web.api.writing import section_import_endpoint
from tests.api.client import NOW, Api
from tests.api.second_interface import second_interface
from tests.configured_rooms import configured_rooms
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.web.in_process import in_process_cluster

DEFAULT_SETTINGS = {
    "AULARIO_NOW": NOW.isoformat(),
}


@pytest.fixture(scope="module")
def api(request, tmp_path_factory):
    settings = (
        DEFAULT_SETTINGS | configured_rooms(tmp_path_factory.mktemp("rooms")) | getattr(request.module, "SETTINGS", {})
    )
    with pytest.MonkeyPatch.context() as patch:
        # Calls are not repeated, so a busy machine must not cause a 503.
        patch.setattr(handler_context, "WRITE_WAIT_S", WITHIN_S)
        patch.setattr(section_import_endpoint, "WAIT_S", WITHIN_S)
        with in_process_cluster(tmp_path_factory.mktemp("c") / "c", settings=settings) as cluster:
            client = Api(cluster, repeats_after_503=False)
            wait_for(lambda: client.call("GET", "/rooms").status == 200, "a web server that has read the logs")
            yield client


@pytest.fixture(scope="module")
def other(api, tmp_path_factory):
    """Yield a client of a second web interface, as on another machine."""
    with second_interface(api, tmp_path_factory.mktemp("b")) as client:
        yield client


@pytest.fixture
def term():
    return f"t-{uuid4().hex[:8]}"
