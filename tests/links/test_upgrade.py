"""Three machines of the last release are upgraded while people use them, and then lose the first machine."""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.client import HTTPException
from threading import Event

import pytest

from nodes.replication.status_client import fetch_status
from ops.cluster.launcher import process_cli_arguments
from ops.cluster.supervisor import LaunchOptions, Supervisor
from ops.lab.check_results import UnsupportedHost
from tests.links.machines import machines_in, replacement_of
from tests.process.running_cluster import wait_for
from tests.prove.upgrade import PREVIOUS_RELEASE, extract_release, run_release
from tests.web.client import Client

SITE = "http://127.0.0.1:9680"
PROCESSES = {"witness": ["witness", "faculty-1"], "a": ["server-a", "web"], "b": ["server-b"]}
UPGRADE_ORDER = [("witness", "witness"), ("b", "server-b"), ("a", "server-a"), ("witness", "faculty-1"), ("a", "web")]


class ReleasedCluster:
    """A cluster that was installed with the last release, with one service for each process."""

    def __init__(self, machines, release):
        self.machines, self._release = machines, release
        self._upgraded = set()
        self._supervisors = {
            machine: Supervisor(self.directory(machine).with_name("logs"), lambda _: None, self._launch_options)
            for machine in PROCESSES
        }

    def directory(self, machine):
        return self.machines.home(machine) / "cluster"

    def run_release(self, *arguments):
        with self.machines.on("a"):
            return run_release(self._release, *arguments, "--dir", self.directory("a")).strip()

    def install(self):
        self.run_release("init", "--faculties", 1)
        self.machines.run(
            "a",
            (
                r"""sed -i -e '/^name = "a"$/,/^data/ s/127\.0\.0\.1/10.0.0.11/' """
                r"""-e '/^name = "b"$/,/^data/ s/127\.0\.0\.1/10.0.0.12/' """
                r"""-e 's/127\.0\.0\.1/10.0.0.13/' cluster/aulario.toml"""
            ),
        )
        source = self.directory("a")
        for machine, moved in (("b", ["server-b"]), ("witness", ["witness", "faculty-1"])):
            target = self.directory(machine)
            shutil.copytree(source / "keys/allowed", target / "keys/allowed")
            shutil.copy(source / "aulario.toml", target)
            (target / "keys/secret").mkdir(0o700)
            shutil.move(source / f"keys/secret/{moved[0]}.toml", target / "keys/secret")
            for name in moved:
                if (source / name).exists():
                    shutil.move(source / name, target)
        shutil.move(source / "keys/secret/web-b.toml", self.directory("b") / "keys/secret")
        shutil.copy(source / "keys/secret/faculty-1.toml", self.directory("witness") / "keys/secret")
        for machine, names in PROCESSES.items():
            for name in names:
                self.start(machine, name)
        self.machines.wait_until_ready()

    def start(self, machine, name):
        command = [*process_cli_arguments(self.machines.config(machine), name), "--dir", str(self.directory(machine))]
        with self.machines.on(machine):
            self._supervisors[machine].start({name: command})

    def upgrade(self, machine, name):
        self._upgraded.add(name)
        with self.machines.on(machine):
            self._supervisors[machine].restart_gracefully(name)
        self.machines.wait_until_ready()

    def destroy(self, machine):
        for name in PROCESSES[machine]:
            self._supervisors[machine].kill(name)
        shutil.rmtree(self.directory(machine))

    def stop(self):
        for supervisor in self._supervisors.values():
            supervisor.stop()

    def _launch_options(self, name):
        settings = {"AULARIO_TIMING_PROFILE": "slow"}
        if name in self._upgraded:
            return LaunchOptions(environ=settings)
        # A server finds its workers' module in its working directory.
        return LaunchOptions(("env", "-C", self._release["PYTHONPATH"]), {**settings, **self._release})


class Users:
    """A coordinator's session, an API token and a calendar feed, all created by the last release on machine a."""

    def __init__(self, cluster):
        self._machines = cluster.machines
        self.booked = []
        self.machine = "a"
        self._token = cluster.run_release("web", "token", "new", "portal", "--as", "program:1/*")
        cluster.run_release("term", "dates", cluster.machines.config().term, "2040-02-06", "2040-02-28")
        wait_for(lambda: self._book("first"), "the first booking")
        self.booked.append("first")
        self._feed = re.search(r"/calendario/\S+", cluster.run_release("web", "calendar", "new", "B01-C01"))[0]
        console, self._coordinator = Client(SITE), Client(SITE)
        with self._machines.on("a"):
            console.sign_in(cluster.run_release("web", "link"))
            page = console.post("/sistema/accesos", {"nombre": "Coordinator", "rol": "coordinador", "facultad": "1"})
            self._coordinator.sign_in(re.search(r'value="(http://[^"]+#[^"]+)"', page.text)[1])

    def have_access(self):
        with self._machines.on(self.machine), suppress(OSError, HTTPException):
            session = self._coordinator.get("/sesion")
            token = Client(SITE).get("/api/rooms", {"Authorization": f"Bearer {self._token}"})
            return (session.status, token.status, Client(SITE).get(self._feed).status) == (204, 200, 200)

    def wait_for_service(self, moment):
        count_before = len(self.booked)
        wait_for(self.have_access, f"access {moment}")
        wait_for(lambda: len(self.booked) > count_before + 1 or (self._load.done() and self._load.result()), moment)

    @contextmanager
    def booking(self):
        """Book rooms during the block. Each request is repeated until it is confirmed."""
        done = Event()

        def send():
            while not done.wait(0.2):
                transaction_id = f"load-{len(self.booked)}"
                wait_for(lambda: self._book(transaction_id), "a booking")  # noqa: B023 - called at once
                self.booked.append(transaction_id)

        with ThreadPoolExecutor(1) as pool:
            self._load = pool.submit(send)
            try:
                yield
            finally:
                done.set()
        self._load.result()

    def _book(self, transaction_id):
        hour = 8 + len(self.booked) % 12
        body = json.dumps({"program": "Art", "hours": [f"MO {hour:02}:00-{hour:02}:50"]}).encode()
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        with self._machines.on(self.machine), suppress(OSError, HTTPException):
            response = Client(SITE).request("PUT", f"/api/faculties/1/requests/{transaction_id}", body, headers)
            if response.status != 503:
                assert json.loads(response.text).get("status") == "ACCEPTED", response.text
                return True
        return False


@pytest.fixture
def cluster(tmp_path):
    try:
        release = extract_release(PREVIOUS_RELEASE, tmp_path / "release")
    except UnsupportedHost as error:
        pytest.skip(str(error))
    with machines_in(tmp_path) as machines:
        released = ReleasedCluster(machines, release)
        try:
            released.install()
            yield released
        finally:
            released.stop()


@pytest.mark.prove
@pytest.mark.timeout(600)
def test_tokens_sessions_and_feeds_survive_an_upgrade_and_the_loss_of_their_machine(cluster):
    machines, users = cluster.machines, Users(cluster)
    with users.booking():
        for machine, name in UPGRADE_ORDER:
            refusal = machines.attempt("a", "aulario upgrade finish")
            assert refusal.returncode == 1
            assert name in refusal.stderr
            cluster.upgrade(machine, name)
            users.wait_for_service(f"after the upgrade of {name}")
        machines.run("a", "aulario upgrade finish")

        cluster.start("b", "web")
        users.machine = "b"
        users.wait_for_service("on the second machine")
        machines.run("a", "aulario audit check")
        if not fetch_status(machines.config().server("a").http)["active"]:
            machines.run("b", "aulario switchover")
        machines.wait_until_ready()  # after a switchover, only the new primary is in sync at first

        cluster.destroy("a")
        users.wait_for_service("after the loss of the first machine")

    assert sorted(row["transaction_id"] for row in machines.allocations("b")) == sorted(users.booked)
    assert users.booked[-1] in machines.run("b", "aulario replay --person portal -o json")


@pytest.mark.prove
@pytest.mark.parametrize(("lost", "survivor"), [("a", "b"), ("b", "a")])
def test_a_machine_is_replaced_while_the_others_still_run_the_last_release(cluster, lost, survivor):
    machines = cluster.machines
    cluster.run_release("request", "--faculty", 1, "Algebra", 1, 0)
    cluster.destroy(lost)
    wait_for(lambda: machines.status(survivor)["witness"]["in_sync"] == [survivor], "the failover")

    machines.follow(replacement_of(lost, survivor))
    machines.wait_until_ready()
    machines.run(lost, "aulario request --faculty 1 Biology 1 0")
    wait_for(lambda: {row["program"] for row in machines.allocations(lost)} == {"Algebra", "Biology"}, "both bookings")
