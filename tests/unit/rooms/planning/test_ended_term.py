"""A term that has ended accepts an import only for the whole term."""

import pickle
from pathlib import Path

import pytest

from nodes.rooms import principals
from nodes.rooms.import_status.file import read_import_statuses
from nodes.rooms.import_status.job import summarize_imports
from ops.services.imports.ended_term import TermEnded
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.section_import import SectionsToImport, import_sections
from ops.services.plans import Actor
from tests.laws.calls import Caller
from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import day

DATA = Path("cluster/server-a")
HEADER = "Course,Students,Hours\n"
ART, LAW = "Art,20,Fr 8-10\n", "Law,20,Tu 8-10\n"


def send(text, *options):
    Path("list.csv").write_text(text)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", "--release-missing", *options)


def reported_imports():
    return " ".join(run_command("today").stdout.partition("Unattended imports")[2].split())


def is_job_failing():
    return summarize_imports(read_import_statuses(DATA), lambda term: term != TERM).failing


@pytest.mark.parametrize("options", [(), ("--term", TERM), ("--dry-run",), ("--add",)])
@pytest.mark.parametrize("rows", [ART, LAW])
def test_import_is_refused_after_the_last_day(office, rows, options):
    office.advance(10, "Fr")
    assert send(HEADER + ART).status == 0
    office.advance(11)
    seq = office.campus.history.seq
    refused = send(HEADER + rows, *options)
    assert (refused.status, office.campus.history.seq) == (1, seq)
    message = " ".join(refused.stderr.split())
    assert f"term T ended on {day(10, 'Fr')}" in message and "pass --whole-term" in message


def test_import_for_the_whole_term_changes_an_ended_term(office):
    send(HEADER + ART)
    office.advance(11)
    assert send(HEADER + LAW, "--whole-term", "--force").status == 0
    assert (len(office.meetings("Art")), len(office.meetings("Law"))) == (0, 10)


def test_faculty_cannot_import_into_an_ended_term_whose_past_is_locked(office):
    office.run("term", "rules", TERM, "--lock-past")
    office.advance(11)
    caller = Caller("")
    sections = SectionsToImport(TERM, (), whole_term=True, file=(HEADER + ART).encode(), faculty=1)
    faculty = Actor.with_key(principals.faculty(1))
    with pytest.raises(TermEnded, match="ask an operator") as refusal:
        import_sections(LocalImportLog(caller.log), caller.config, lambda: faculty, sections, None)
    assert str(pickle.loads(pickle.dumps(refusal.value))) == str(refusal.value)
    assert send(HEADER + ART, "--whole-term").status == 0


def test_closed_term_is_not_offered_for_the_whole_term(office):
    office.advance(11)
    office.run("term", "close", TERM, "--drop-meetings", "--yes")
    refused = send(HEADER + ART, "--term", TERM)
    assert (refused.status, "closed" in refused.stderr, "--whole-term" in refused.stderr) == (1, True, False)


@pytest.mark.parametrize(
    "text",
    [HEADER + LAW, f"Course,Hours,Start Date,End Date\nLaw,Tu 8-10,{day(20)},{day(30)}\n"],
    ids=["weekly", "dated"],
)
def test_refusal_is_reported_until_the_list_goes_to_the_next_term(office, text):
    DATA.mkdir()
    office.advance(11)
    assert send(text).status == 1
    assert "Refused today at 5:00" in reported_imports() and "The term has ended" in reported_imports()
    assert is_job_failing()

    office.run("term", "open", "Next", "--rooms", "rooms.csv", "--yes")
    office.run("term", "dates", "Next", day(20), day(30))
    assert send(text, "--term", "Next").status == 0
    assert "Refused" not in reported_imports() and not is_job_failing()


def test_refusal_of_a_job_that_was_stopped_expires(office):
    DATA.mkdir()
    office.advance(11)
    send(HEADER + LAW)
    office.advance(11, "Fr")
    assert "Refused" in reported_imports() and is_job_failing()
    office.advance(12, "Tu")
    assert reported_imports() == "" and not is_job_failing()
