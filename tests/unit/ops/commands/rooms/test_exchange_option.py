"""`term dates --exchange`: the classes of Monday, September 17 meet on Tuesday, September 18."""

import pytest

from ops.web.mail.messages import draft_messages
from tests.laws.campus import TERM, opened_campus, run_command
from tests.laws.laws import MAIL

pytestmark = pytest.mark.slow

MONDAY, TUESDAY = "2035-09-17", "2035-09-18"
HOLIDAY = "--pause", f"{MONDAY} Holiday"
EXCHANGE = "--exchange", MONDAY, TUESDAY


@pytest.fixture(autouse=True)
def campus():
    with opened_campus() as campus:
        for name, hours in (("Art", "Mo 8-10"), ("Bio", "Tu 10-12"), ("Chess", "Mo Tu 14-16")):
            run("request", "--faculty", 1, name, 1, 0, "--when", hours, "--account", f"{name}@example.edu")
        yield campus


def run(*words, status=0):
    outcome = run_command(*words)
    assert outcome.status == status, outcome
    return " ".join((outcome.stdout + outcome.stderr).split())


def set_dates(*words, status=0):
    return run("term", "dates", TERM, *words, status=status)


def breaks():
    [row] = run_command("term", "dates", TERM, "-o", "json").rows
    return {each["name"]: each.get("classes_meet_on") for each in row["pauses"]}


def test_exchange_is_kept_until_it_is_dropped():
    set_dates(*HOLIDAY)
    for words in (EXCHANGE, (*HOLIDAY, *EXCHANGE), HOLIDAY, ("2035-09-03", "2035-10-19")):
        set_dates(*words)
        assert breaks() == {"Holiday": TUESDAY}
    set_dates("--pause", "2035-10-01 Fair")
    assert f"{MONDAY} Holiday (its classes meet on {TUESDAY})" in run("term", "list", "-o", "csv")
    set_dates("--exchange", MONDAY, "2035-09-22")
    assert breaks() == {"Holiday": "2035-09-22", "Fair": None}
    for _ in range(2):
        set_dates("--drop-exchange", MONDAY)
        assert breaks() == {"Holiday": None, "Fair": None}


def test_preview_names_the_lost_and_the_new_meetings():
    preview = set_dates(*HOLIDAY, *EXCHANGE, "--dry-run")
    assert preview.split(" section ", 1)[1].split(" section ") == [
        "Art: no longer meets September 17, 8:00\u201310:00, in Small",
        "Art: now meets September 18, 8:00\u201310:00, in Small",
        "Bio: no longer meets September 18, 10:00\u201312:00, in Small",
        "Chess: no longer meets September 17, 14:00\u201316:00, in Small",
    ]


def test_mail_names_the_real_dates(campus):
    set_dates(*HOLIDAY, *EXCHANGE)
    seq = campus.history.seq
    bodies = {recipient: draft.body for recipient, draft in draft_messages(campus.history, MAIL, seq, seq).items()}
    for body in bodies.values():
        assert "The classes of Monday, September 17 meet on Tuesday, September 18, instead of that day's own." in body
    assert "Now meets September 18, 8:00" in bodies["owner:art@example.edu"]
    assert "No longer meets September 18, 10:00" in bodies["owner:bio@example.edu"]


def test_class_that_only_gets_another_room_is_notified(campus):
    run("room", "move", "Small", "Large", "--during", "Mo 14-16", "--reason", "tournament")
    set_dates(*HOLIDAY)
    set_dates(*EXCHANGE)
    seq = campus.history.seq
    body = draft_messages(campus.history, MAIL, seq, seq)["owner:chess@example.edu"].body
    assert "Now meets September 18, 14:00\u201316:00, in Large." in body


def test_listings_say_whose_classes_meet():
    set_dates(*HOLIDAY, *EXCHANGE)
    assert "Holiday: its classes meet on September 18." in run("today", "--on", MONDAY)
    assert "Monday's classes (September 17)." in run("today", "--on", TUESDAY)
    assert "Monday's classes (September 17)." in run("room", "week", "--on", TUESDAY)
    assert "The classes of Monday, September 17 meet on Tuesday, September 18" in run("room", "week")
    set_dates("--pause", f"{TUESDAY} Snow")
    assert "Holiday: no weekly classes." in run("today", "--on", MONDAY)
    assert "Snow: no weekly classes." in run("today", "--on", TUESDAY)


@pytest.mark.parametrize(
    ("words", "status", "problem"),
    [
        (("--pause", f"{TUESDAY} 14:00-18:00 Convocation"), 1, "--during HOURS`, or remove the hours"),
        (("--pause", f"{TUESDAY} Monday schedule"), 1, "--exchange HOLIDAY DATE`, or rename the break"),
        (("--pause", f"{MONDAY} to {TUESDAY} Recess"), 2, '"DATE..DATE NAME"'),
        ((*HOLIDAY, "--exchange", TUESDAY, MONDAY), 2, "give the holiday's date first"),
        ((*HOLIDAY, *EXCHANGE, "--drop-exchange", MONDAY), 2, "only once"),
    ],
)
def test_mistaken_break_changes_nothing(words, status, problem):
    assert problem in set_dates(*words, status=status)
    assert breaks() == {}
