"""A step of a booking's timeline says what changed, in every command that lists it."""

from contextlib import closing

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.text.timeline import step_in_words
from ops.text.translations import get_translations
from projections.rooms.commands import Amendment, OpenTerm, Release
from projections.rooms.history.booking import BookingStep
from tests.unit.ops.command import aulario, aulario_in_terminal
from tests.unit.rooms.attributed_campus import AttributedCampus
from tests.unit.rooms.spring_campus import OPERATOR, ROOMS, TERM, TODAY, on

MOVE = "A2 instead of A1, March 15"


@pytest.fixture(scope="module")
def campus():
    campus = AttributedCampus()
    rooms = tuple(room._replace(labels=("projector",)) for room in ROOMS.rooms)
    campus.do(OpenTerm("rooms", TERM, rooms, OPERATOR))
    campus.book("algebra", needs=("projector",))
    campus.move("algebra", "A1", "A2", on("2027-03-15"))
    campus.set_dates(TERM, "2027-02-22", "2027-04-16")
    campus.correct(amendments=(Amendment(1, "algebra", needs=()),))
    campus.correct(amendments=(Amendment(1, "algebra", name="Rings"),))
    campus.do(Release("algebra", 1, OPERATOR, "ended", since=TODAY))
    return campus


def test_each_step_names_only_its_own_change(campus):
    [booking] = campus.history().bookings_with_id("algebra")
    assert [step_in_words(step, get_translations("en")) for step in booking.timeline()] == [
        [],
        ["now has A1"],
        [MOVE],
        ["no longer requires any feature"],
        ["is now called “Rings”"],
        [
            "no longer meets Mon 8:00–10:00, March 29 to April 12 (3 meetings), in A1",
            "no longer meets March 15, 8:00–10:00, in A2",
        ],
    ]


def test_net_change_names_a_move_although_the_term_got_new_dates(campus):
    [booking] = campus.history().bookings_with_id("algebra")
    step = BookingStep(booking.at(booking.confirmed_seq), booking.at(booking.revision_seqs[1]))
    assert step_in_words(step, get_translations("en")) == ["no longer requires any feature", MOVE]


@pytest.mark.slow
@pytest.mark.parametrize("command", [("replay", "--since", 0, "--all"), ("log", "tail"), ("explain", "Rings")])
def test_commands_show_the_changes_in_100_columns(campus, tmp_path, monkeypatch, command):
    monkeypatch.setenv("AULARIO_NOW", TODAY)
    assert aulario("init", "--dir", tmp_path).returncode == 0
    with closing(LmdbLog.open(tmp_path / "server-a")) as log:
        log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))
    lines = aulario_in_terminal(*command, "--dir", tmp_path)
    text = " ".join(" ".join(lines).split())
    assert MOVE in text and "o longer requires any" in text and "“Rings”" in text
