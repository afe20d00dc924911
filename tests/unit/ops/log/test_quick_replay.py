"""`aulario replay --quick` lists what a full replay lists, and says which terms it has checked."""

import pytest

from es.codec import decode_batch, encode_batch
from es.log.lmdb_log import DATA_FILE
from projections.rooms import events
from projections.rooms.commands import Change, CloseTerm, Correct
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.three_terms import OPERATOR, three_terms

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def log(tmp_path_factory):
    return store(tmp_path_factory.mktemp("quick") / "log", three_terms()[0].batches)


@pytest.mark.parametrize(
    ("options", "checked"),
    [
        ((), "2 of 3 terms (summer, fall)"),
        (("--at", "old"), "1 of 1 term (old)"),
        (("--term", "old", "--all"), "1 of 3 terms (old)"),
        (("--since", "summer", "--all"), "2 of 3 terms (summer, fall)"),
        (("--all", "--room", "B09-C01"), "3 of 3 terms (old, summer, fall)"),
    ],
)
def test_quick_replay_lists_the_same_allocations(log, options, checked):
    if options and options[0] in ("--at", "--since"):
        options = (options[0], three_terms()[1][options[1]], *options[2:])
    full, quick = (aulario("replay", log, "-o", "json", *options, *flag) for flag in ((), ("--quick",)))
    assert (quick.returncode, full.returncode) == (0, 0), quick.stderr
    assert "Algebra" in quick.stdout
    assert quick.stdout == full.stdout
    assert f"hash chain verified; rules verified in {checked}; no state digest" in quick.stderr


def with_forged_actor(batches, term_number):
    """Return a valid hash chain in which a term's correction was made by another faculty."""
    forged, previous_hash = [], batches[0].prev_hash
    for batch in batches:
        entries = [
            entry._replace(actor=events.faculty_actor(7))
            if entry.type == "Corrected" and entry.body[0] == term_number
            else entry
            for entry in batch.entries
        ]
        forged.append(
            decode_batch(encode_batch(batch.epoch, batch.first_seq, previous_hash, batch.ts_us, entries).data)
        )
        previous_hash = forged[-1].hash
    return forged


@pytest.mark.parametrize(("term_number", "quick_status"), [(1, 0), (2, 4), (3, 4)])
def test_quick_replay_checks_the_rules_of_exactly_the_terms_that_it_names(tmp_path, term_number, quick_status):
    log = store(tmp_path / "log", with_forged_actor(three_terms()[0].batches, term_number))
    assert aulario("replay", log).returncode == 4
    assert aulario("replay", log, "--quick").returncode == quick_status


def test_quick_replay_finds_damage_in_a_term_that_it_skips(tmp_path):
    data_file = store(tmp_path / "log", three_terms()[0].batches) / DATA_FILE
    with data_file.open("r+b") as file:
        file.seek(file.read(1 << 20).index(b"released-old"))
        file.write(b"R")
    result = aulario("replay", data_file.parent, "--quick")
    assert (result.returncode, result.stdout) == (4, "")
    assert "does not match its hash" in result.stderr


def test_quick_replay_does_not_claim_that_a_program_never_had_rooms(log):
    result = aulario("replay", log, "--quick", "--program", "Algebra old")
    assert result.returncode == 2
    assert "in the terms that --quick checks" in result.stderr


@pytest.mark.parametrize("is_moved", [True, False])
def test_quick_replay_has_the_same_csv_columns_if_only_a_skipped_term_was_corrected(tmp_path, is_moved):
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    [room] = driver.allocate("first", 1, 0, term="old").classrooms
    changes = (Change(1, "first", room, "B09-C01"),) if is_moved else ()
    driver.do(Correct("repair", "old", OPERATOR, "repair", ("B09-C02",), (), changes))
    driver.do(CloseTerm("old", OPERATOR, drops_meetings=True))
    driver.allocate("second", 1, 0, term="new")
    log = store(tmp_path / "log", driver.batches)
    full, quick = (aulario("replay", log, "-o", "csv", *flag).stdout for flag in ((), ("--quick",)))
    assert "second" in full
    assert ("moved_from" in full) == is_moved
    assert quick == full


@pytest.mark.parametrize(
    "options", [(), ("--term", "old", "--all"), ("--program", "Algebra old"), ("--room", "B09-C01")]
)
def test_replay_answers_like_a_history_of_all_terms(log, options):
    replayed, listed = (aulario(command, log, "-o", "csv", *options) for command in ("replay", "allocations"))
    assert (replayed.returncode, replayed.stdout) == (0, listed.stdout)
    assert ("add --all" in replayed.stderr) == ("add --all" in listed.stderr) == ("Algebra" not in listed.stdout)
