"""Replacing the sample rooms by a command. Only a cluster without other rooms can book them."""

import json
from pathlib import Path

from tests.process.running_cluster import RunningCluster, aulario


def test_replacing_sample_rooms_lists_released_allocations_unless_keep_option_forbids_it(
    running: RunningCluster, term: str, tmp_path: Path
) -> None:
    options, file = ("--dir", running.directory), tmp_path / "rooms.csv"
    file.write_text("Room;Type;Seats\nB01-C03;Classroom;40\n101;Classroom;40\n")
    for name in (term, f"{term} b"):
        for program, rooms in (("Griego", 2), ("Hebreo", 1)):
            assert aulario("request", program, rooms, 0, "--faculty", 1, "--term", name, *options).returncode == 0
    arguments = "--rooms", file, "--yes", *options
    refusal = aulario("term", "open", term, *arguments, "--keep-allocations", "-o", "json")
    assert (refusal.returncode, json.loads(refusal.stdout)["code"]) == (1, "NOT_FREE")
    [released] = json.loads(aulario("term", "open", term, *arguments, "-o", "json").stdout)["released"]
    assert (released["program"], released["rooms"]) == ("Griego", ["B01-C01", "B01-C02"])
    table = aulario("term", "open", f"{term} b", *arguments).stdout
    assert ("released     Griego: B01-C01" in table, "Hebreo" in table) == (True, False)
