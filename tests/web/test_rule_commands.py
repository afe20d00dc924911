"""`aulario term rules`, `today`, `approve` and `reject` against a running cluster."""

from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

import pytest

from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.commands import Proposal, Reserve
from projections.rooms.domain.attribution import PROXY, Attribution
from tests.unit.rooms.ruled_campus import on, weekly

SETTINGS = {"AULARIO_NOW": "2031-03-12 09:30"}


@pytest.fixture
def ruled_term(site, tmp_path):
    """A running term with its own rooms `one`, `two` and `small`, whose ids begin with the term's name."""
    term, rooms = f"t{uuid4().hex[:6]}", tmp_path / "rooms.csv"
    rows = (f"{term}-{name},classroom,Main,{seats}" for name, seats in (("one", 40), ("two", 40), ("small", 5)))
    rooms.write_text("\n".join(("id,kind,building,seats", *rows)))
    site.run("term", "open", term, "--rooms", rooms, "--yes")
    site.run("term", "dates", term, "2031-02-24", "2031-05-30")
    assert "has no rules" in site.run("term", "rules", term)
    site.run("term", "rules", term, "--open-to", "everyone", "--hours", "Mo-Fr 7-21, Sa 8-13", "--lock-past")
    return term


def ask(site, term, title, day=19, name="eva"):
    requirements = on(f"2031-03-{day} 10:00-12:00", seats=20)
    request = Reserve(str(uuid4()), 1, "F", 0, title, term, 1, 0, fit=requirements, planned=f"{term}-one", by_name=True)
    request = request._replace(attribution=Attribution(name, PROXY, role="requester"))
    return Sender(site.cluster.config).send(request, principals.web("a"))


def pending(site, term):
    rows = site.rows("today", "--term", term)
    return {row["section"]: row for row in rows if row["kind"] == "pending_request"}


def test_rules_are_printed_and_changed_one_by_one(site, ruled_term):
    changed = site.run("term", "rules", ruled_term, "--request-rooms", f"main, {ruled_term}-two", "--pending-max", 2)
    assert "hours             Mo-Fr 07:00-21:00, Sa 08:00-13:00" in changed
    assert "no room, building or label Gym" in site.run(
        "term", "rules", ruled_term, "--without-approval", "Gym", code=1
    )
    site.run("term", "rules", ruled_term, "--open-to", "operators", "--as", "faculty:1", code=1)
    site.run("term", "rules", ruled_term, "--hours", "any", "--no-lock-past", "--request-rooms", "all")
    [shown] = site.rows("term", "rules", ruled_term)
    assert shown["rules"] == {
        "open_to": "everyone", "hours": [], "lock_past": False, "request_rooms": [], "without_approval": [],
        "notice_hours": 24, "answer_days": 7, "pending_max": 2, "published": True, "longest_hours": 0, "days_ahead": 0,
    }  # fmt: skip


def test_an_operator_s_command_is_exempt_but_a_program_is_not(site, ruled_term):
    config = site.cluster.config
    request = ProgramRequest("Night school", 1, 0, ruled_term, fit=weekly("MO 21:00-23:00"))
    refusal = Sender(config).request_rooms(1, request)
    assert (refusal.code, refusal.reason.code) == ("RULE_VIOLATION", "OUTSIDE_HOURS")
    options = "--faculty", 1, "--term", ruled_term, "--when", "Mo 21-23", "--whole-term"
    [result] = site.rows("request", "Night school", 1, 0, *options)
    release = "release", result["transaction_id"], "--faculty", 1, "--reason", "over", "--whole-term"
    assert "lock-past" in site.run(*release, "--as", "faculty:1", code=1)
    site.run(*release)


def test_requests_are_listed_by_deadline_and_answered_several_at_once(site, ruled_term):
    for title, day in (("Later", 21), ("Soon", 14), ("Moved", 18), ("Declined", 17)):
        assert isinstance(ask(site, ruled_term, title, day), Proposal)
    numbers = {title: row["request"] for title, row in pending(site, ruled_term).items()}
    assert list(numbers) == ["Soon", "Declined", "Moved", "Later"]
    assert "4 pending requests" in site.run("today", "--term", ruled_term)
    assert "Soon" not in site.run("room", "week", f"{ruled_term}-one", "--term", ruled_term)

    site.run("reject", numbers["Declined"], "--reason", "exam week")
    assert "The request was rejected: exam week" in site.run("explain", "Declined")
    site.run("approve", numbers["Moved"], "--room", f"{ruled_term}-small", code=1)
    assert "Moved" in pending(site, ruled_term)
    for _ in range(2):
        site.run("approve", numbers["Moved"], "--room", f"{ruled_term}-two")
    assert "Moved" in site.run("room", "week", f"{ruled_term}-two", "--term", ruled_term)
    results = site.rows("approve", numbers["Soon"], numbers["Declined"], code=1)
    assert [(row["title"], row["outcome"]) for row in results] == [("Soon", "approved"), ("Declined", "rejected")]

    closure = "room", "close", f"{ruled_term}-one", "--term", ruled_term, "--on", "2031-03-21", "--reason", "flood"
    for options in (["--dry-run"], []):
        assert f"request {numbers['Later']} of eva: Later" in site.run(*closure, *options)
    assert pending(site, ruled_term) == {}


def test_of_50_simultaneous_requests_for_one_room_one_is_pending(site, ruled_term):
    with ThreadPoolExecutor(50) as threads:
        replies = list(threads.map(lambda number: ask(site, ruled_term, "Talk", name=f"person {number}"), range(50)))
    assert sorted(getattr(reply, "code", "pending") for reply in replies) == ["NOT_FREE"] * 49 + ["pending"]
    assert len(site.rows("today", "--term", ruled_term)) == 1


def test_limits_and_publication_are_set_by_command_and_page(site, ruled_term, browse, check_look):
    site.run("term", "rules", ruled_term, "--longest-hours", 1, "--days-ahead", 3)
    assert ask(site, ruled_term, "Talk").reason.code == "MEETING_TOO_LONG"
    site.run("term", "rules", ruled_term, "--longest-hours", "none")
    assert "up to 2031-03-15" in ask(site, ruled_term, "Talk").reason
    assert "do not see the term" in site.run("term", "rules", ruled_term, "--open-to", "operators")
    page = browse(f"/periodos/reglas?periodo={ruled_term}", language="en")
    page.check("[name=status][value=published]")
    page.fill("#days_ahead", "")
    page.submit()
    check_look(page, "published-rules")
    [shown] = site.rows("term", "rules", ruled_term)
    assert (shown["rules"]["published"], shown["rules"]["days_ahead"]) == (True, 0)
    assert "Published: yes" in browse("/registro", language="en").text("#events")


def test_today_names_the_break_of_a_request(site, ruled_term):
    site.run("term", "dates", ruled_term, "--pause", "2031-03-19 Founders Day")
    ask(site, ruled_term, "Talk")
    assert "Founders Day" in pending(site, ruled_term)["Talk"]["detail"]


def test_term_commands_name_their_side_effects(site, ruled_term, tmp_path, browse, check_look):
    short_term, rooms = f"{ruled_term}-short", tmp_path / "rooms.csv"
    assert f"use {ruled_term}" in site.run("term", "rules", ruled_term.upper(), "--lock-past", code=1)
    assert "opened the new term" in site.run("term", "open", short_term, "--rooms", rooms, "--yes")
    [reply] = site.rows("term", "dates", short_term, "2031-03-03", "2031-03-28")
    assert not reply["opened"] and f"bypass the rules of {ruled_term}" in reply["warnings"][0]
    page = browse("/periodos", language="en")
    assert page.count(".note", short_term) == 1
    check_look(page, "term-warnings")
    assert "bypass" not in site.run("term", "rules", short_term, "--request-rooms", f"{ruled_term}-small")
    rooms.write_text(rooms.read_text().rpartition("\n")[0])
    assert "no longer matches" in site.run("term", "open", short_term, "--rooms", rooms, "--yes")


@pytest.mark.parametrize("copies_rules", [True, False])
def test_new_term_from_a_file_copies_the_rules_if_asked(site, ruled_term, tmp_path, browse, check_look, copies_rules):
    site.run("term", "rules", ruled_term, "--request-rooms", f"Main, {ruled_term}-small")
    new_term, rooms = f"{ruled_term}-next", tmp_path / "rooms.csv"
    rooms.write_text(rooms.read_text().rpartition("\n")[0])
    page = browse("/periodos/nuevo", language="en")
    page.fill("#periodo", new_term)
    if not copies_rules:
        page.uncheck("[name=reglas]")
    page.click("Import its rooms from a file")
    page.upload("#archivo", rooms)
    page.submit()
    assert page.count(".note", f"{ruled_term}-small") == 1
    if copies_rules:
        check_look(page, "copied-rules")
    page.submit()
    rules = site.rows("term", "rules", new_term)[0]["rules"]
    assert (rules["open_to"], rules["request_rooms"]) == ("operators", ["Main"] if copies_rules else [])
