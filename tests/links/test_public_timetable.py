"""On separate machines, visitors get the last known timetable unless a primary responds and has a newer one."""

import os
import signal
from contextlib import contextmanager

import pytest

from nodes.replication.status_client import fetch_status
from ops.config.web_address import local_web_interface
from ops.web.live.primary_link import BEHIND
from tests.links.machines import ADDRESSES, INSTALL, book, commands_in, machines_in
from tests.process.running_cluster import WITHIN_S, metrics, wait_for
from tests.web.client import Client

SITE = "http://127.0.0.1:9680"
NOTE = "This timetable may be incomplete or out of date."


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as machines:
        yield machines


def install(machines, init, servers):
    """Start a cluster with the public timetable on each server's machine."""
    machines.run("a", init)
    for name in (*servers, "witness"):
        machines.run("a", f"scp {name}.bundle {ADDRESSES[name]}:own.bundle")
        machines.run(name, "aulario join own.bundle")
        path = machines.home(name) / "cluster/aulario.toml"
        path.write_text(f"{path.read_text()}\n[web]\npublic_timetable = true\n")
    for name in (*servers, "witness"):
        machines.run(name, "aulario up")
    machines.wait_until_ready()
    # An interface has this metric once its log has the format level from which it asks the primary.
    for url in (status_url(machines, name) for name in servers):
        wait_for(lambda url=url: fetch_status(url) and "aulario_web_unconfirmed_seconds" in metrics(url), url)


def visit(machines, machine, path="/horario", cookies=()):
    visitor = Client(SITE, "en")
    visitor.cookies.update(cookies)
    with machines.on(machine):
        return visitor.get(path)


def status_url(machines, machine):
    return local_web_interface(machines.config(machine), machine).http


def waits_for(machines, machine):
    """Return why a machine's interface is not ready, or ""."""
    return fetch_status(status_url(machines, machine))["waits_for"] or ""


@contextmanager
def only_web_interface(machines, machine):
    """Stop a machine's server, and run its web interface alone."""
    machines.stop(machine)
    process = machines.spawn(machine, "aulario web")
    try:
        wait_for(lambda: fetch_status(status_url(machines, machine)), "the web interface")
        yield
    finally:
        process.terminate()
        process.wait(WITHIN_S)


def test_machine_that_is_cut_off_shows_the_note_also_to_signed_in_users(machines):
    install(machines, INSTALL[0].text, "ab")
    wait_for(lambda: NOTE not in visit(machines, "b").text, "a confirmed timetable")
    machines.unplug("b")
    wait_for(lambda: visit(machines, "b", "/readyz").status == 503, "an interface that is not ready")
    session = {"aulario-9680": "session_unknown"}
    assert visit(machines, "b", "/hoy", session).status == 503
    for cookies in ({}, session):
        page = visit(machines, "b", cookies=cookies)
        assert (page.status, NOTE in page.text) == (200, True)


def test_only_an_outdated_machine_refuses_while_the_primary_lacks_copies(machines):
    [(_, init)] = commands_in("install.md", "Three servers")
    install(machines, f"{init} --faculties 1 --min-copies 2", "abc")
    with only_web_interface(machines, "b"):
        wait_for(lambda: machines.status()["witness"]["in_sync"] == ["a", "c"], "a cluster without b")
        book(machines, "a", "Algebra")
        wait_for(lambda: waits_for(machines, "b") == BEHIND, "an interface that is behind")
        assert visit(machines, "b").status == 503

        primary = machines.status()["witness"]["primary"]
        backup = machines.config().server("c" if primary == "a" else "a")
        # The primary logs one more request before it notices that the backup hangs, and can never commit it.
        os.kill(fetch_status(backup.http)["pid"], signal.SIGSTOP)
        machines.attempt(primary, "aulario request --faculty 1 Botany 1 0")
        for name in (primary, "b"):
            wait_for(lambda name=name: "min_copies" in waits_for(machines, name), f"a shortage of copies on {name}")
        assert visit(machines, "b").status == 503
        page = visit(machines, primary)
        assert (page.status, NOTE in page.text) == (200, True)

        machines.kill(primary)
        wait_for(lambda: NOTE in visit(machines, "b").text, "the last known timetable")


def test_stopped_server_of_the_in_sync_set_refuses_if_the_primary_has_a_longer_log(machines):
    """Its log may have the last booking without the mark that it was committed."""
    install(machines, f"{INSTALL[0].text} --servers 2 --min-copies 2", "ab")
    primary = machines.status()["witness"]["primary"]
    backup = machines.config().server("b" if primary == "a" else "a")
    os.kill(fetch_status(backup.http)["pid"], signal.SIGSTOP)
    machines.attempt(primary, "aulario request --faculty 1 Botany 1 0")
    wait_for(lambda: visit(machines, backup.name).status == 503, "a refusal")
    assert visit(machines, primary).status == 200
