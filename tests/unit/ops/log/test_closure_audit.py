"""Closures in `room week --on` and in the log's filter by term, whichever term stores them."""

import csv
from datetime import date
from io import StringIO

import pytest

from projections.rooms.commands import CloseTerm, OpenTerm
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Period
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.log.stored_timetable import store
from tests.unit.ops.log.year_campus import ASH, ELM, OPERATOR, YEAR, Campus


@pytest.fixture
def campus():
    return Campus()


@pytest.fixture
def run(campus, tmp_path_factory):
    """Run a command on the campus's log."""

    def run_command(words):
        log = store(tmp_path_factory.mktemp("closures") / "log", campus.batches)
        result = aulario(*words.split(), "--dir", log)
        assert result.returncode == 0, result.stderr
        return result

    return run_command


@pytest.fixture
def notes(run):
    def closure_notes(day, options="Oak"):
        return [line for line in run(f"room week --on {day} {options}").stdout.splitlines() if " closed: " in line]

    return closure_notes


def test_term_has_the_closures_on_its_dates(campus):
    until_first_day = campus.close(YEAR, "2030-12-20", "2031-02-02")
    between_terms = campus.close(YEAR, "2030-12-21", "2031-02-01", ("Elm",))
    from_last_day = campus.close(YEAR, "2031-05-30", rooms=("Ash",))
    open_ended = campus.close("Fall", "2030-10-01", rooms=("Ash",))
    assert campus.corrections("Spring") == [until_first_day, from_last_day]
    assert campus.corrections("Fall") == [until_first_day, open_ended]
    assert campus.corrections(YEAR) == [until_first_day, between_terms, from_last_day, open_ended]


def test_reopening_counts_only_where_it_lifts_a_closure(campus):
    closed_in_fall = campus.close(YEAR, "2030-12-01", "2031-01-10")
    reopened_in_fall = campus.reopen(YEAR, "2030-12-10")
    closed_in_both = campus.close(YEAR, "2030-12-15", "2031-03-01")
    reopened_in_spring = campus.reopen(YEAR, "2031-02-20")
    assert campus.corrections("Spring") == [closed_in_both, reopened_in_spring]
    assert campus.corrections("Fall") == [closed_in_fall, reopened_in_fall, closed_in_both]


def test_other_filters_narrow_the_closures_of_a_term(campus):
    north = campus.close(YEAR, "2031-01-20", "2031-02-10", ("Oak", "Elm"))
    south = campus.close(YEAR, "2031-03-01", "2031-03-10", ("Ash",))
    for room in ("Oak", "Elm", "Hall"):
        assert campus.corrections("Spring", room=room) == [north]
    assert campus.corrections("Spring", room="Ash") == [south]
    assert campus.corrections("Spring", day=date(2031, 3, 10)) == [south]
    for criteria in ({"day": date(2031, 1, 25)}, {"faculty_id": 1}, {"program": "Latin"}, {"alters_past": True}):
        assert campus.corrections("Spring", **criteria) == []


def test_term_that_is_opened_or_redated_later(campus):
    seq = campus.close(YEAR, "2031-07-01", "2031-07-10")
    campus.send(OpenTerm, "Summer", (ELM, ASH), OPERATOR)
    assert campus.corrections("Summer") == []
    campus.set_dates("Summer", "2031-06-16", "2031-07-25")
    assert campus.corrections("Summer") == campus.corrections("Summer", room="Oak") == [seq]
    campus.set_dates("Summer", "2031-07-14", "2031-07-25")
    assert campus.corrections("Summer") == []


def test_open_ended_closure_follows_the_last_day_of_its_term(campus):
    seq = campus.close("Fall", "2030-12-01")
    campus.set_dates("Fall", None, "2031-02-07")
    assert campus.corrections("Spring") == [seq]
    campus.set_dates("Fall", None, "2031-01-31")
    assert campus.corrections("Spring") == []


def test_lifted_closure_keeps_its_dates_when_its_term_moves(campus):
    campus.open("Short", "2030-12-02", "2030-12-20")
    seqs = [campus.close("Short", "2030-12-03", "2030-12-04"), campus.reopen("Short", "2030-12-03")]
    campus.set_dates("Short", "2031-03-03", "2031-03-21")
    assert campus.corrections("Fall") == seqs
    assert campus.corrections("Spring") == []


@pytest.mark.parametrize(("renaming_term", "room"), [(YEAR, "Oak"), ("Fall", "Curie")])
def test_room_that_one_term_has_renamed(campus, renaming_term, room):
    seq = campus.close(YEAR, "2030-12-01", "2031-01-10")
    campus.close("Fall", rooms=("Ash",))
    campus.rename_oak(renaming_term)
    assert campus.corrections("Fall", room=room) == [seq]


@pytest.mark.slow
def test_export_and_tail_of_a_term(campus, run):
    closed = campus.close(YEAR)
    reopened = campus.reopen(YEAR, "2031-03-01")
    campus.do(CloseTerm(YEAR, OPERATOR, drops_meetings=True))
    options = "--term Spring --room Oak"
    assert [event["seq"] for event in json_lines(run(f"log export {options}").stdout)] == [closed, reopened]
    assert [event["seq"] for event in json_lines(run(f"log tail {options} -n 1 -o json").stdout)] == [reopened]
    rows = csv.DictReader(StringIO(run(f"log export {options} --since {closed} -o csv").stdout))
    assert [int(row["seq"]) for row in rows] == [reopened]
    rows = csv.DictReader(StringIO(run(f"log export {options} --until {closed} -o csv --readable").stdout))
    assert [(row["what"], row["reason"]) for row in rows] == [(f"Oak is closed: the whole term ({YEAR})", "roof")]


@pytest.mark.slow
def test_date_names_only_its_own_closures(campus, notes):
    painting = campus.close("Fall", "2030-10-07", "2030-10-11", reason="painting")
    leak = campus.close("Fall", "2030-12-16", reason="leak")
    roof = campus.close(YEAR, "2031-01-20", "2031-02-10")
    assert notes("2030-10-11") == [f"Oak is closed: October 7 to 11 (painting; Fall, seq {painting})"]
    assert notes("2030-12-20") == [f"Oak is closed: December 16 to 20 (leak; Fall, seq {leak})"]
    roof_note = f"Oak is closed: January 20 to February 10 (roof; {YEAR}, seq {roof})"
    assert notes("2031-01-20") == notes("2031-02-10") == notes("2031-02-10", "Oak --term Spring") == [roof_note]
    assert notes("2030-10-12") == notes("2030-12-21") == notes("2031-02-11") == []


@pytest.mark.slow
def test_date_of_a_partly_reopened_closure(campus, notes):
    seq = campus.close(YEAR, "2031-03-01", "2031-03-20")
    campus.reopen(YEAR, "2031-03-10")
    assert notes("2031-03-09") == [f"Oak is closed: March 1 to 9 (roof; {YEAR}, seq {seq})"]
    assert notes("2031-03-10") == notes("2031-03-09", f"Oak --at {seq - 1}") == []
    assert notes("2031-03-10", f"Oak --at {seq}") == [f"Oak is closed: March 1 to 20 (roof; {YEAR}, seq {seq})"]


@pytest.mark.slow
def test_date_of_a_closure_for_some_hours(campus, notes):
    campus.close("Fall", at=(Period(parse_meeting_times(["MO 12:00-13:00"])),))
    [note] = notes("2030-10-07")
    assert "12:00–13:00" in note
    assert notes("2030-10-08") == []


@pytest.mark.slow
def test_date_names_the_closures_of_the_selected_rooms(campus, notes):
    campus.reserve("t", 1, 0, term="Fall", program="Latin", accept=True)
    seq = campus.close(YEAR, "2031-03-01", "2031-03-20", ("Oak", "Elm"))
    expected = [f"Oak, Elm are closed: March 1 to 20 (roof; {YEAR}, seq {seq})"]
    for options in ("", "Hall", "--building north", "Hall --program Latin"):
        assert notes("2031-03-05", options) == expected
    for options in ("Ash", "--building South", "--program Latin"):
        assert notes("2031-03-05", options) == []


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["term closed", "room removed"])
def test_dropped_closure_keeps_only_its_past_dates(campus, notes, ending):
    seq = campus.close("Fall")
    campus.set_log_time("2030-11-01 09:00")
    if ending == "term closed":
        campus.do(CloseTerm("Fall", OPERATOR, drops_meetings=True))
    else:
        campus.send(OpenTerm, "Fall", (ELM, ASH), OPERATOR)
    assert notes("2030-10-31") == [f"Oak is closed: September 2 to December 20 (roof; Fall, seq {seq})"]
    assert notes("2030-11-02") == []


@pytest.mark.slow
@pytest.mark.parametrize("output", ["json", "csv"])
def test_note_stays_out_of_machine_readable_output(campus, run, output):
    command = f"room week Oak --on 2030-10-07 -o {output}"
    before = run(command)
    campus.close("Fall")
    after = run(command)
    assert after.stdout == before.stdout
    assert "Oak is closed" in after.stderr
