"""`events(follow=True)` distinguishes an outage from an idle cluster, also on a machine that has every log."""

import signal
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

import aulario
from aulario._library.following import RECHECK_S
from ops.config.web_address import web_base_url
from tests.process import running_cluster
from tests.waiting import WITHIN_S

TIMEOUT_S = 3


@pytest.mark.parametrize("kind", ["directory", "url"])
def test_follower_raises_only_when_every_server_is_frozen(tmp_path, kind):
    with running_cluster.cluster(tmp_path / "c", "--faculties", 1, "--profile", "slow", pages=True) as running:
        if kind == "url":
            command = "web", "token", "new", "listener", "--as", "operator:local", "--dir", running.directory
            client = aulario.connect(web_base_url(running.config), token=running_cluster.aulario(*command).stdout)
        else:
            client = aulario.connect(running.directory)
        client._channels._timeout_s = TIMEOUT_S  # connecting may take longer on a busy machine
        with ThreadPoolExecutor(1) as pool, client:
            follower = pool.submit(list, client.events(follow=True))
            assert not wait([follower], RECHECK_S + 2 * TIMEOUT_S).done, "an idle cluster is no outage"
            for server in running.complete_status()["servers"]:
                running.kill(server["pid"], signal.SIGSTOP)
            with pytest.raises(aulario.LogUnavailable, match="no primary responded"):
                follower.result(WITHIN_S)
            # By now a web interface has stopped waiting for a primary, and responds to long polls as usual.
            events = []
            with pytest.raises(aulario.LogUnavailable, match="no primary responded"):
                pool.submit(events.extend, client.events(follow=True)).result(WITHIN_S)
            assert events
        with aulario.connect(running.directory) as reader:
            assert list(reader.events()) and reader.bookings() == []
