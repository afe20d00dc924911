"""`aulario explain` for transactions, rooms and programs."""

import re
from pathlib import Path

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Change, CloseTerm, Correct, OpenTerm, Release
from projections.rooms.domain.catalog import Room, default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

MONDAY = parse_meeting_times(["MO 08:00-09:50"])


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a stopped cluster with three programs' requests.

    Sistemas released room B01-C01, Física now has it, and Medicina's request was denied.
    """
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 7, 2)
    driver.do(Release("t1", 1, "operator:ana", "the roof leaks"))
    driver.allocate("t2", 3, 0, program_id=2, program="Física")
    driver.allocate("t5", 1, 0, program_id=4, program="Arte", fit=Requirements(40, hours=MONDAY, group="01"))
    driver.reserve("t3", 400, 1, faculty_id=2, faculty="Salud", program="Medicina")
    for number, name in enumerate(("101", "101 Turing")):
        rooms = (Room(name, "classroom", "Campus", 40),)
        driver.do(OpenTerm(f"o{number}", "2026-1", rooms, "operator:ana", (("101", "101 Turing"),)))
        if not number:
            driver.allocate("t4", 1, 0, term="2026-1", program_id=3, program="Historia")
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    return directory


def explain(cluster: Path, subject: str) -> str:
    process = aulario("explain", subject, "--dir", cluster)
    assert process.returncode == 0, process.stderr
    return process.stdout


def test_explain_room_lists_its_current_and_earlier_requests(cluster: Path) -> None:
    about, newest, oldest = explain(cluster, "b01-c01").strip().split("\n\n")
    assert about == "B01-C01 belongs to Física."
    assert newest.startswith("Física, Ingeniería, term 2025-2: confirmed\ntransaction  t2\nclassrooms   3: B01-C01")
    assert "(ana) released the rooms: the roof leaks" in oldest
    assert explain(cluster, "B05-C01") == "B05-C01 is free and has never been allocated.\n"


def test_room_is_found_by_its_former_name(cluster: Path) -> None:
    assert explain(cluster, "101").startswith("101 Turing belongs to Historia.")
    assert explain(cluster, "101") == explain(cluster, "101 Turing")


def test_transaction_and_its_program_give_the_same_explanation(cluster: Path) -> None:
    denied = explain(cluster, "t3")
    assert denied == explain(cluster, "medicina")
    assert "There were 376 classrooms and 60 labs left: 24 rooms short." in denied
    competitors = denied.partition("Competing requests:")[2]
    assert "Física: 3 classrooms, confirmed" in competitors
    assert "Arte 01: one classroom on Monday 8:00–9:50, confirmed" in competitors
    assert "Sistemas" not in denied, "it had released its rooms"
    assert re.search(r"B01-C01–B01-C03 +40 +all week +Física\s+B01-C04 +40 +Mon 8:00–9:50 +Arte 01", denied), denied
    assert denied.endswith("What would help now:\n  Request fewer rooms: 377 are free.\n")


def test_labs_are_named_only_if_they_were_requested(cluster: Path) -> None:
    granted = explain(cluster, "t5")
    assert "Among suitable rooms, there were 377 classrooms left, so the request was met in full." in granted
    assert "lab" not in explain(cluster, "t2")
    assert "380 classrooms and 60 labs left" in explain(cluster, "t1")


def test_json_output_has_every_field(cluster: Path) -> None:
    [explanation] = json_lines(aulario("explain", "t3", "--dir", cluster, "-o", "json").stdout)
    assert (explanation["transaction_id"], explanation["result"], explanation["reason"]["missing"]) == (
        "t3",
        "denied",
        24,
    )
    assert [other["transaction_id"] for other in explanation["others"]] == ["t5", "t2", "t1"]
    assert (explanation["others"][0]["fit"]["hours"], explanation["others"][0]["fit"]["group"]) == (
        ["MO 08:00-09:50"],
        "01",
    )
    taken_rooms = [(entry["rooms"], [by["hours"] for by in entry["by"]]) for entry in explanation["reason"]["taken"]]
    assert taken_rooms == [(["B01-C01", "B01-C02", "B01-C03"], [[]]), (["B01-C04"], [["MO 08:00-09:50"]])]


def test_unknown_name_is_a_usage_error(cluster: Path) -> None:
    process = aulario("explain", "nothing", "--dir", cluster)
    assert (process.returncode, process.stdout) == (2, "")
    assert "no transaction, room or program is called 'nothing'" in process.stderr


def test_explain_room_names_the_current_holder_including_joined_rooms_and_other_terms(tmp_path: Path) -> None:
    def rooms_with(name: str) -> tuple[Room, ...]:
        singles = (Room(room_id, "classroom", "Campus", 40) for room_id in ("J1", "J2", name))
        return (*singles, Room("J1+J2", "classroom", "Campus", 80, parts=("J1", "J2")))

    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.do(OpenTerm("open", "2025-2", rooms_with("A7"), "operator:ana"))
    driver.allocate("t1", 1, 0, program_id=1, program="Algebra")
    driver.allocate("t2", 1, 0, program_id=2, program="Biology")
    driver.do(Correct("move", "2025-2", "operator:ana", "repair", (), (), (Change(1, "t2", "J2", "A7"),)))
    driver.do(OpenTerm("rename", "2025-2", rooms_with("Z7"), "operator:ana", (("A7", "Z7"),)))
    driver.do(OpenTerm("summer", "2026-1", rooms_with("A7"), "operator:ana"))
    driver.allocate("t3", 1, 0, term="2026-1", program_id=3, program="Summer")
    driver.do(CloseTerm("2026-1", "operator:ana", drops_meetings=True))
    log = LmdbLog.create(tmp_path, NodeIdentity("test", "a", "a1"))
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    assert [aulario("explain", room, tmp_path).stdout.partition("\n")[0] for room in ("J1", "J1+J2", "J2", "A7")] == [
        "J1 belongs to Algebra.",
        "J1+J2 belongs to Algebra.",
        "J2 is free.",
        "Z7 belongs to Biology.",
    ]


def test_why_not_names_the_booking_that_had_the_room(cluster):
    command = "explain", "arte 01", "--dir", cluster, "--why-not"
    assert "B01-C01 was taken by Física (all week)." in aulario(*command, "b01-c01").stdout
    [explanation] = json_lines(aulario(*command, "B01-C01", "-o", "json").stdout)
    assert [reason["code"] for reason in explanation["why_not"]] == ["taken"]
    assert aulario(*command, "Z9").returncode == 2


def test_rejected_request_is_not_called_met(tmp_path):
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.reserve("t1", 1, 0)
    driver.reject("t1")
    log = store(tmp_path / "log", driver.batches)
    for output in ("table", "json"):
        text = aulario("explain", "t1", log, "-o", output).stdout
        assert "only held" in text and "met in full" not in text
