"""A row of `replay --since` names the author of the change that it reports, and describes the whole net change."""

import pytest

from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange
from projections.rooms.domain.attribution import COMMAND, Attribution
from tests.unit.ops.command import aulario, aulario_in_terminal, json_lines
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.spring_campus import OPERATOR, TERM, SpringCampus, on

PEOPLE = ("berta", "carla", "diego", "elena")
MONDAY, NEXT_MONDAY = on("2027-03-08"), on("2027-03-15")


def move(room, to, **scope):
    return {"changes": (PlacementChange(1, "algebra", room, to),), **scope}


def amend(**values):
    return {"amendments": (Amendment(1, "algebra", **values),)}


def log_with(directory, corrections, people=PEOPLE):
    """Book A1, and let each person make one correction. Return the log, the booking's event, and each one's batch."""
    campus, batches = SpringCampus(), {}
    campus.book("algebra", seats=15)
    booked_seq = campus.batches[-1].last_seq
    for number, (person, fields) in enumerate(zip(people, corrections, strict=False), 1):
        campus.now_us += 60_000_000
        sender = person and Attribution(person, COMMAND)
        answer = campus.do(
            CorrectPlacements(f"c{number}", TERM, OPERATOR, f"why {number}", attribution=sender, **fields)
        )
        batches[person] = campus.batches[-1]
        assert batches[person].last_seq == booked_seq + number, answer
    return store(directory / "log", campus.batches), booked_seq, batches


def changes(log, *options):
    result = aulario("replay", log, "-o", "json", *options)
    assert result.returncode == 0, result.stderr
    return json_lines(result.stdout)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("corrections", "change", "author"),
    [
        ([move("A1", "A2"), amend(seats=16)], "moved", "berta"),
        ([amend(seats=16), move("A1", "A2")], "moved", "carla"),
        ([move("A1", "A2"), move("A2", "A3"), amend(name="Logic")], "moved", "carla"),
        ([move("A1", ""), move("", "A2"), amend(seats=16)], "moved", "carla"),
        ([move("A1", "A2"), move("A2", "", **MONDAY)], "moved", "berta"),
        ([move("A1", "A2"), move("A2", ""), move("", "A3")], "moved", "diego"),
        ([move("A1", "A2"), move("A2", "A3"), move("A3", "A2")], "moved", "berta"),
        ([move("A1", "A2"), move("A2", "A3"), amend(seats=16), move("A3", "A2")], "moved", "berta"),
        ([move("A1", "A2"), amend(seats=16), move("A2", "A1")], "amended", "carla"),
        ([amend(seats=16), amend(name="Logic"), amend(seats=15)], "amended", "carla"),
        ([move("A1", "", **MONDAY), move("A1", "", **NEXT_MONDAY), move("", "A1", **NEXT_MONDAY)], "unplaced", "berta"),
        ([move("A1", "A2"), move("A2", ""), amend(name="Logic")], "released", "carla"),
    ],
)
def test_row_has_the_author_time_and_reason_of_its_change(tmp_path, corrections, change, author):
    log, booked_seq, batches = log_with(tmp_path, corrections)
    [row] = changes(log, "--since", booked_seq)
    assert (row["change"], row["changed_by_person"]) == (change, author)
    assert (row["changed"], row["changed_seq"]) == (batches[author].ts_us, batches[author].last_seq)
    assert row["change_reason"] == f"why {PEOPLE.index(author) + 1}"


def test_new_booking_is_not_attributed_to_a_later_editor(tmp_path):
    log, booked_seq, _ = log_with(tmp_path, [move("A1", ""), move("", "A2")])
    [row] = changes(log, "--since", 0)
    assert (row["change"], row["changed_seq"], row["after"]) == ("added", booked_seq, ["A2"])
    assert "changed_by_person" not in row


def test_row_describes_the_later_steps_too_and_the_table_names_their_authors(tmp_path):
    log, booked_seq, _ = log_with(
        tmp_path, [move("A1", "A2"), amend(seats=19), amend(seats=17)], ("berta", "carla", None)
    )
    [row] = changes(log, "--since", booked_seq)
    assert "17" in row["amended"]
    table = aulario("replay", log, "--since", booked_seq).stdout
    assert table.index("A2 instead of A1") < table.index("enrollment")
    assert f"berta carla, {OPERATOR}" in " ".join(table.split())
    heading = " ".join(aulario_in_terminal("replay", log, "--since", booked_seq))
    assert f"changed_by_person berta, other authors carla, {OPERATOR}" in heading


@pytest.mark.slow
@pytest.mark.parametrize("options", [("--all",), ("--person", "berta"), ("--room", "A1")])
def test_single_step_is_not_mixed_with_later_ones(tmp_path, options):
    log, booked_seq, _ = log_with(
        tmp_path, [move("A1", "A2"), amend(seats=16), amend(seats=17)], ("berta", "carla", "berta")
    )
    assert "amended" not in changes(log, "--since", booked_seq, *options)[0]
    assert "other authors" not in aulario("replay", log, "--since", booked_seq, *options).stdout


def test_row_of_one_room_names_the_author_of_a_step_in_between(tmp_path):
    corrections = [move("A1", "A2", **MONDAY), move("A2", "A3", **MONDAY), amend(seats=16)]
    log, booked_seq, _ = log_with(tmp_path, corrections)
    assert "carla, diego" in aulario("replay", log, "--since", booked_seq, "--room", "A1").stdout
