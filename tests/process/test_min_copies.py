"""`min_copies` with real processes: the setting, the refusals, the diagnosis and both ways to recover."""

import json
import shutil
import time

import pytest

from aulario import Error, connect
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from tests.process.running_cluster import aulario, cluster, init_with_two_copies, logged_in_sync_sets, metrics, wait_for
from tests.web.client import Client


def request(directory, program):
    return aulario("request", "--dir", directory, "--faculty", 1, program, 1, 0, "-o", "json")


def booked_copies(directory, program):
    process = request(directory, program)
    assert process.returncode == 0, process.stdout + process.stderr
    return json.loads(process.stdout)["recibo"]["copias"]


def causes(directory):
    status = json.loads(aulario("status", "--dir", directory, "-o", "json").stdout)
    return {cause["code"]: cause["message"] for cause in status["diagnosis"]["causes"]}


@pytest.mark.parametrize("lost_role", ["primary", "backup"])
def test_a_pair_refuses_requests_until_a_lost_disk_is_refilled(tmp_path, lost_role):
    directory = init_with_two_copies(tmp_path)
    with cluster(directory, "--profile", "slow", pages=True) as running:
        assert booked_copies(directory, "Historia") == 2
        primary, backup = running.active(), running.passive()
        assert primary["format_level"] == NEWEST_LEVEL
        lost, survivor = (primary, backup) if lost_role == "primary" else (backup, primary)
        killed_s = time.monotonic()
        running.kill(lost["pid"])
        shutil.rmtree(running.config.server(lost["name"]).data)
        wait_for(lambda: running.server(survivor["name"])["lacks_copies"], "the first refusals")
        noticed_s = time.monotonic()

        refused = request(directory, "Biología")
        assert refused.returncode == 3
        assert "min_copies is 2" in refused.stdout + refused.stderr
        wait_for(lambda: causes(directory).keys() == {"process_down", "too_few_copies"}, "causes")
        assert "min_copies" in aulario("switchover", "--dir", directory).stderr
        least_s = time.monotonic() - noticed_s
        assert (
            least_s
            <= metrics(survivor["http"])[f'rsm_commit_waiting_seconds{{node="{survivor["name"]}"}}']
            <= (time.monotonic() - killed_s)
        )

        assert aulario("init", "--only", lost["name"], "--dir", directory).returncode == 0
        running.start_process("server", lost["name"])
        running.wait_ready()
        assert booked_copies(directory, "Química") == 2
        bookings = aulario("allocations", "--dir", directory).stdout
        assert "Historia" in bookings
        assert "Biología" not in bookings
    assert {len(servers) for servers in logged_in_sync_sets(directory)} == {2}


def test_every_front_end_names_the_shortage(tmp_path):
    directory, settings = init_with_two_copies(tmp_path), {"AULARIO_TIMING_PROFILE": "slow"}
    with cluster(directory, settings=settings | {"AULARIO_TIMING_ANSWER_MS": "4000"}, pages=True) as running:
        token = aulario("web", "token", "new", "sis", "--as", "program:1/*", "--dir", directory).stdout.strip()
        link = aulario("web", "link", "--dir", directory).stdout.strip()
        url = link.rpartition("/")[0]
        page = Client(url, "en")
        page.sign_in(link)
        clients = connect(url, token=token, timeout=2), connect(directory, timeout=2)
        running.kill(running.active()["pid"])  # its successor cannot become active, so it looks like no primary
        wait_for(lambda: "Too few servers" in page.get("/pedir").text, "a note on the page")
        page.goto("/sistema")
        assert page.text(".lead").startswith("No request can be confirmed")
        assert page.count(".processes td", "primary") and not page.count(".processes td", "catching up")

        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        response = page.request("PUT", "/api/faculties/1/requests/r1", b'{"program": "Art", "classrooms": 1}', headers)
        assert (response.status, response.text.count("min_copies is 2")) == (503, 1)
        for client in clients:
            with client, pytest.raises(Error, match="min_copies is 2"):
                list(client.events(follow=True))
        for command in ("web token revoke sis", "switchover"):
            error = aulario(*command.split(), "--dir", directory).stderr
            assert "min_copies is 2" in error and "no primary" not in error


def test_lowering_the_setting_lets_the_survivor_continue_alone(tmp_path):
    directory = init_with_two_copies(tmp_path)
    with cluster(directory, "--profile", "slow") as running:
        primary, backup = running.active(), running.passive()
        lowered = directory / "lowered.toml"
        settings = aulario("config", "show", "--running", "--dir", directory).stdout
        lowered.write_text(settings.replace("min_copies = 2", "min_copies = 1"))
        for server in (primary, backup):
            running.kill(server["pid"])
        running.start_process("server", backup["name"], "--config", lowered)
        running.active()
        assert booked_copies(directory, "Historia") == 1

        running.start_process("server", primary["name"])
        wait_for(lambda: "min_copies" in causes(directory).get("settings_differ", ""), "a report of the difference")


def test_up_explains_that_too_few_servers_can_start_and_its_remedy_works(tmp_path):
    directory = init_with_two_copies(tmp_path)
    with cluster(directory, "--profile", "slow") as running:
        assert booked_copies(directory, "Historia") == 2
    with (directory / "server-b/data.mdb").open("r+b") as file:
        file.write(bytes(16_384))
    process = aulario("up", "--dir", directory, "--no-web")
    assert process.returncode == 4
    assert "too few servers remain for min_copies, but server a is in sync" in process.stderr

    running.start_process("server", "b", "--rebuild")
    try:
        running.wait_alive(running.config.server("b").http)
    finally:
        running.stop_process()
    with cluster(directory, "--profile", "slow"):
        assert booked_copies(directory, "Química") == 2
        assert "Historia" in aulario("allocations", "--dir", directory).stdout


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--min-copies 3", "between 1 and the number of servers (2), not 3"),
        ("--min-copies 2 --machine a=127.0.0.2 --machine b=127.0.0.3 --nats nats://127.0.0.1:4222", "with NATS"),
    ],
)
def test_init_refuses_an_impossible_setting(tmp_path, options, message):
    process = aulario("init", "--dir", tmp_path / "cluster", *options.split())
    assert process.returncode == 2
    assert message in process.stderr
    assert not (tmp_path / "cluster").exists()


def test_init_writes_the_default_and_does_not_change_an_existing_cluster(tmp_path):
    assert aulario("init", "--dir", tmp_path).returncode == 0
    process = aulario("init", "--dir", tmp_path, "--min-copies", 2)
    assert process.returncode == 2
    assert "min_copies is 1, not 2" in process.stderr
    assert "min_copies = 1" in (tmp_path / "aulario.toml").read_text()
