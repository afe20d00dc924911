"""`aulario term close` in a script."""

from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import WEEKLY


def test_script_needs_both_options_to_drop_coming_meetings(office):
    office.send(WEEKLY)
    office.advance(9, "Tu")
    seq = office.campus.history.seq
    refused = run_command("term", "close", TERM, "--yes")
    assert (refused.status, "has 1 coming meeting;" in refused.stdout) == (1, True)
    assert run_command("term", "close", TERM, "--drop-meetings").status == 2
    assert office.campus.history.seq == seq
    office.run("term", "close", TERM, "--drop-meetings", "--yes")
    assert office.campus.history.terms[TERM].closed_seq is not None


def test_script_needs_yes_to_close_an_ended_term(office):
    office.send(WEEKLY)
    office.advance(11)
    assert run_command("term", "close", TERM).status == 2
    office.run("term", "close", TERM, "--yes")
