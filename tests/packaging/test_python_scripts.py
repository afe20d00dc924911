"""The manual's sync, listener and report work with an installed wheel."""

from tests.api.client import exported_events, running_api
from tests.packaging.scripts import as_copied, copied_events, running_script, write_sections
from tests.process.running_cluster import WITHIN_S, aulario, wait_for

ROLES = "operator:local", "program:1/*"
FIRST_CALL = """
import sys
events = []
sys.addaudithook(lambda event, _: events.append(event))
import aulario
assert aulario.connect(sys.argv[1], token=sys.argv[2]).bookings()
assert not {"os.fork", "os.posix_spawn", "subprocess.Popen"} & set(events)
assert not {"es", "nodes", "ops", "projections", "lmdb", "zmq"} & sys.modules.keys()
"""


def test_sync_listener_and_report_across_a_restore(from_wheel, tmp_path):
    database, backup = tmp_path / "events.db", tmp_path / "backup"

    def run(name, *arguments, **settings):
        with running_script(from_wheel, name, *arguments, **settings) as script:
            output, _ = script.communicate(timeout=WITHIN_S)
        assert script.returncode == 0
        return output.splitlines()

    def sync(api, count):
        sections = write_sections(tmp_path / "sections.csv", count)
        return run("sync_sections.py", api.cluster.config.term, sections, api.url, ROOMS_TOKEN=api.token(*ROLES))

    def listen(api):
        """Run the listener until it has every event, and return what it printed."""
        with running_script(from_wheel, "copy_events.py", database, api.url, ROOMS_TOKEN=api.reader) as listener:
            wait_for(lambda: copied_events(database) == as_copied(exported_events(api)), "a complete copy")
            listener.kill()
            return listener.stdout.read()

    with running_api(tmp_path / "cluster", "--faculties", 1, "--profile", "slow") as api:
        api.run("term", "dates", api.cluster.config.term, "2041-03-04", "2041-03-15")
        results = [line.split() for line in sync(api, 3)]
        assert [words[:2] for words in results] == [[f"CRN{number}", "ACCEPTED"] for number in range(3)]
        assert listen(api) == ""
        assert sync(api, 2)[-1] == "released: Course 0 2"
        api.run("backup", backup)
        sync(api, 4)
        assert listen(api) == ""
        first_call = from_wheel.run("python", "-c", FIRST_CALL, api.url, api.reader)
        assert first_call.returncode == 0, first_call.stderr

    _, *meetings = run("changed_meetings.py", backup)
    assert meetings == [f"  - 2041-03-{day} 08:00-08:50 {results[2][2]}" for day in ("06", "13")]

    assert aulario("restore", backup, "--dir", tmp_path / "restored").returncode == 0
    with running_api(tmp_path / "restored", "--profile", "slow") as restored:
        sync(restored, 20)
        assert len(exported_events(restored)) > len(copied_events(database))
        assert "has another hash" in listen(restored)
