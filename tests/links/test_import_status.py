"""Each server's machine shows an import that ran on the other."""

from tests.links.machines import machines_in
from tests.process.running_cluster import wait_for

NIGHTLY = "aulario import list.csv --faculty 1 --release-missing --yes"


def test_success_on_one_machine_clears_a_refusal_on_the_other(tmp_path):
    with machines_in(tmp_path) as machines:
        machines.adds_sample_rooms = False
        machines.install()
        machines.wait_until_ready()

        def send(machine, count):
            rows = "".join(f"Art {100 + number},20,Mo 8-10\n" for number in range(count))
            (machines.home(machine) / "list.csv").write_text(f"Course,Students,Hours\n{rows}")
            return machines.attempt(machine, NIGHTLY).returncode

        def failing():
            return [server["jobs"].get("import", {}).get("failing") for server in machines.status()["servers"]]

        # A cluster that was installed as in the guide has no rooms yet.
        refused = machines.attempt("a", "aulario request Art 1 0 --faculty 1")
        assert (refused.returncode, "aulario term open" in " ".join(refused.stdout.split())) == (1, True)
        for listing in ("aulario today", "aulario room list"):
            assert "--rooms FILE" in machines.attempt("a", listing).stderr
        (machines.home("a") / "rooms.csv").write_text(
            "Room,Seats\n" + "".join(f"R{number},30\n" for number in range(24))
        )
        machines.run("a", f"aulario term open {machines.config().term} --rooms rooms.csv --yes")
        assert "--rooms FILE" not in machines.attempt("a", "aulario today").stderr

        assert (send("a", 24), send("a", 3)) == (0, 1)
        wait_for(lambda: failing() == [True] * 3, "all servers to report the refusal")
        assert "would release 21 of 24 sections" in " ".join(machines.run("b", "aulario today").split())

        assert send("b", 24) == 0
        wait_for(lambda: failing() == [False] * 3, "all servers to report the success")
        assert "Refused" not in machines.run("a", "aulario today")
