"""A web interface that cannot serve refuses at once, and the manual's load balancer then uses the other machine."""

import asyncio
import signal
from contextlib import asynccontextmanager
from dataclasses import replace
from urllib.parse import urlsplit

import pytest

from es.log.directory_lock import LOCK_FILE, DirectoryLock
from ops.web.actions.followed_log import FollowedLog
from ops.web.live import log_follower
from ops.web.live.log_follower import LogFollower
from tests.links import network
from tests.links.production import interface_of, production_cluster
from tests.process.running_cluster import wait_for
from tests.unit.ops.web.server_logs import until
from tests.waiting import WITHIN_S

HOUR_S = 3_600


@pytest.fixture
def cluster(tmp_path):
    with production_cluster(tmp_path) as running:
        running.make_primary("a")
        yield running


@asynccontextmanager
async def follower_on_a(cluster, **timing):
    config = cluster.machines.config("a")
    follower = LogFollower(replace(config, timing=replace(config.timing, **timing)), "a")
    await follower.start(lambda _update: None)
    try:
        await until(lambda: follower.has_caught_up() and "a" in follower.primary.client.heartbeats)
        yield follower
    finally:
        await follower.stop()


async def assert_wait_ends_early(follower):
    await asyncio.wait_for(follower.wait_until(lambda: False, HOUR_S), WITHIN_S)


def drop_heartbeats_to_this_machine(server):
    rule = f"tcp sport {urlsplit(server.heartbeats).port} drop"
    table = f"table inet heartbeats {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}\n"
    network.run(["ip", "netns", "exec", network.namespace(network.SWITCH), "nft", "-f", "-"], table)


def test_server_has_exited_only_if_its_connection_is_closed_and_its_lock_is_free(cluster):
    data = cluster.machines.config("a").server("a").data

    async def scenario():
        async with follower_on_a(cluster, grace_ms=1_000 * HOUR_S) as follower:
            (data / LOCK_FILE).write_text("0\n")  # as if the holder were in another container
            assert not follower.should_fail_over()

            cluster.stop("a")
            await assert_wait_ends_early(follower)

            lock = DirectoryLock(data)
            assert not follower.should_fail_over()
            lock.release()

    asyncio.run(scenario())


def test_wait_ends_while_the_server_hangs(cluster):
    async def scenario():
        async with follower_on_a(cluster) as follower:
            cluster.send_signal("a", signal.SIGSTOP)
            await assert_wait_ends_early(follower)
            cluster.send_signal("a", signal.SIGCONT)
            await until(lambda: not follower.should_fail_over())

    asyncio.run(scenario())


def test_new_events_show_that_a_server_runs_although_no_heartbeat_arrives(cluster):
    async def scenario():
        async with follower_on_a(cluster) as follower:
            drop_heartbeats_to_this_machine(cluster.machines.config().server("a"))
            await until(follower.should_fail_over)
            booking = asyncio.to_thread(cluster.book_with_token, interface_of("b"), cluster.new_booking())
            await asyncio.gather(booking, until(lambda: not follower.should_fail_over()))

    asyncio.run(scenario())


def test_import_waits_for_a_server_that_restarts(cluster, monkeypatch):
    monkeypatch.setattr(log_follower, "READ_WITHIN_S", WITHIN_S)

    async def scenario():
        async with follower_on_a(cluster) as follower:
            cluster.stop("a")
            await assert_wait_ends_early(follower)
            next_seq = follower.history.seq + 1
            log = FollowedLog(cluster.machines.config("a"), follower, workers=None)
            cluster.start("a")
            assert await asyncio.to_thread(log.query_after, lambda history: history.seq, None, next_seq) >= next_seq

    asyncio.run(scenario())


def test_form_whose_result_is_unreadable_is_repeated_on_the_other_machine(cluster):
    load_balancer = cluster.start_load_balancer()
    cluster.stop("a")
    booking = cluster.new_booking()

    # The console's form is sent although the interface is behind, like one that arrives just before the crash.
    refusal = wait_for_final_reply(lambda: cluster.book_with_form(interface_of("a"), booking, cluster.console_cookie))
    assert refusal.status == 503
    assert "Your request was sent" in refusal.text

    redirect = wait_for_final_reply(lambda: cluster.book_with_form(load_balancer, booking))
    assert booking[0] in cluster.get_page(load_balancer, redirect.location).text
    assert cluster.book_with_token(load_balancer, cluster.new_booking()).status == 200

    cluster.start("a")
    cluster.wait_until_ready()
    cluster.check_bookings()


def wait_for_final_reply(submit_form):
    """Submit a form again for as long as it leads to the waiting page, as that page does."""

    def final_reply():
        reply = submit_form()
        return None if "/espera" in reply.location else reply

    return wait_for(final_reply, "a reply other than the waiting page")
