"""An undo belongs to a person, and leaves alone the meetings that have ended since the change."""

import os
import re
from concurrent.futures import ThreadPoolExecutor
from itertools import count

import pytest

from tests.process.running_cluster import aulario, wait_for

NUMBERS = count(1)
HEADER = "Faculty,Course,Students,Hours\n"
RIGHT_LIST = HEADER + "1,Art,20,Mo 8-10\n1,Law,20,Tu 8-10\n"
WRONG_LIST = HEADER + "1,Art,80,Mo 8-10\n1,Zoo,20,We 8-10\n"


@pytest.fixture
def term(site, tmp_path):
    """Open a term of five weeks, and set the time to the Sunday after its first week."""
    name = f"L{next(NUMBERS)}"
    (tmp_path / "rooms.csv").write_text(f"Room,Seats\n{name}-small,30\n{name}-large,100\n")
    site.cluster.set_time("2026-10-01 09:00")
    site.run("term", "open", name, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", name, "2026-10-05", "2026-11-06")
    (tmp_path / "list.csv").write_text(RIGHT_LIST)
    site.run("import", tmp_path / "list.csv", "--term", name, "--yes")
    site.cluster.set_time("2026-10-11 09:00")
    return name


@pytest.fixture
def send(site, term, tmp_path):
    """Return a function that imports a list and returns the id of the import."""

    def send_list(content, *options):
        (file := tmp_path / "list.csv").write_text(content)
        result = aulario("import", file, "--term", term, "--yes", *options, "--dir", site.cluster.directory)
        site.run("term", "dates", term)  # waits for the pages
        return re.search(r"undo-import (\S+)", result.stderr)[1]

    return send_list


def meetings(site, term):
    """Return the day of the month and the room of each course's meetings, as a calendar file lists them."""
    text = site.run("room", "week", "--term", term, "--whole-term", "-o", "ics").replace("\r", "").replace("\n ", "")
    found = {}
    events = [dict(line.split(":", 1) for line in block.splitlines()) for block in text.split("BEGIN:VEVENT\n")[1:]]
    for event in sorted(events, key=lambda event: event["DTSTART"]):
        if event.get("STATUS") != "CANCELLED":
            room = re.search("small|large", event["LOCATION"])[0]
            found.setdefault(event["SUMMARY"][:3], []).append(f"{event['DTSTART'][6:8]} {room}")
    return {name: ", ".join(days) for name, days in found.items()}


def move(site, term, hours, account):
    options = "--when", hours, "--term", term, "--reason", "noise", "--dir", site.cluster.directory
    result = aulario("room", "move", f"{term}-small", f"{term}-large", *options, environ={"SUDO_USER": account})
    assert result.returncode == 0, result.stderr
    return re.search(r"seq (\d+)", result.stdout)[1]


def undo(site, account, *options, **keywords):
    words = "room", "undo", *options, "--reason", "typo", "--dir", site.cluster.directory
    return aulario(*words, environ={"SUDO_USER": account}, **keywords)


def test_late_undo_of_an_import_keeps_what_took_place(site, term, send):
    import_id = send(WRONG_LIST, "--release-missing")
    site.cluster.set_time("2026-10-21 12:00")
    whole = site.rows("undo-import", import_id, "--whole-term", "--dry-run")
    assert {row["name"]: [text[:10] for text in row["past_meetings"]] for row in whole} == {
        "Art": ["2026-10-12", "2026-10-19"],
        "Law": ["2026-10-13", "2026-10-20"],
        "Zoo": ["2026-10-14", "2026-10-21"],
    }
    assert [row["past_meetings"] for row in site.rows("undo-import", import_id, "--yes")] == [[], [], []]
    undone = {
        "Art": "05 small, 12 large, 19 large, 26 small, 02 small",
        "Law": "06 small, 27 small, 03 small",
        "Zoo": "14 small, 21 small",
    }
    assert meetings(site, term) == undone
    assert site.rows("undo-import", import_id, "--yes") == []
    send(WRONG_LIST)
    assert meetings(site, term)["Zoo"] == "14 small, 21 small, 28 small, 04 small", "today's is not booked again"
    site.run("audit", "check")


def test_page_offers_to_undo_an_import_for_past_meetings_too(site, browse, visit, term, send):
    before, import_id = meetings(site, term), send(WRONG_LIST, "--release-missing")
    site.cluster.set_time("2026-10-21 12:00")
    page = browse(f"/importaciones/{import_id}/deshacer", language="en")
    assert "6 days from October 12 to October 21 stay as they were" in page.text("#undo-notes")
    visit.check_look(page, "late-import-undo")
    page.click("Change past meetings too")
    assert "changed back; changes past meetings: October 12 and October 19" in page.text("table")
    visit.check_look(page, "whole-import-undo")
    page.submit()
    assert meetings(site, term) == before


@pytest.fixture
def half_sent(site, term, send):
    """Import WRONG_LIST, whose last row gets a room only if it is sent again. Return the id of the import."""
    site.run("request", "Fair", 2, 0, "--faculty", 1, "--term", term, "--when", "We 8-10", "--transaction-id", term)
    import_id = send(WRONG_LIST, "--again")
    site.run("release", term, "--faculty", 1, "--reason", "cancelled")
    return import_id


def test_list_that_is_sent_again_continues_its_import(site, term, send, half_sent):
    site.cluster.set_time("2026-10-11 21:00")
    assert send(WRONG_LIST, "--again") == half_sent
    assert "Zoo" in meetings(site, term)
    site.run("undo-import", half_sent, "--yes")
    after = meetings(site, term)
    assert ("large" in after["Art"], "Zoo" in after) == (False, False)


@pytest.mark.parametrize("difference", ["late", "undone", "superseded", "options"])
def test_list_that_cannot_continue_starts_a_new_import(site, send, half_sent, difference):
    if difference == "late":
        site.cluster.set_time("2026-10-11 21:01")
    elif difference == "undone":
        site.run("undo-import", half_sent, "--yes")
    elif difference == "superseded":
        send(HEADER + "1,Music,20,Fr 8-10\n", "--list", "evening")
    options = ["--release-missing"] if difference == "options" else []
    assert send(WRONG_LIST, "--again", *options) != half_sent


@pytest.mark.parametrize("options", [(), ("--release-missing",)], ids=["continued", "new"])
def test_list_is_planned_again_if_an_undo_came_after_its_preview(site, term, half_sent, tmp_path, options):
    words = "import", tmp_path / "list.csv", "--term", term, "--again", *options, "--dir", site.cluster.directory
    keyboard, terminal = os.openpty()
    screen = tmp_path / "screen"
    screen.touch()
    redirect = "sh", "-c", f'exec "$@" < {os.ttyname(terminal)} > {screen} 2>&1', "sh"
    with ThreadPoolExecutor() as pool:
        importing = pool.submit(aulario, *words, started_with=redirect)
        try:
            wait_for(lambda: "[y/N]" in screen.read_text(), "the question after the preview")
            site.run("undo-import", half_sent, "--yes")
            os.write(keyboard, b"y\ny\n")
            assert importing.result().returncode == 0
        finally:
            os.close(keyboard)
            os.close(terminal)
    assert "large" in meetings(site, term)["Art"], "the row was unchanged in the preview"


def test_room_undo_takes_back_only_the_callers_own_change(site, term):
    move(site, term, "Mo 8-10", "ana")
    move(site, term, "Tu 8-10", "ben")
    assert "has made no change" in undo(site, "eva").stderr
    assert undo(site, "ana").returncode == 0
    assert ["large" in days for days in meetings(site, term).values()] == [False, True]


@pytest.mark.parametrize(("answer", "status"), [("n", 1), ("y", 0)])
def test_undo_of_a_colleagues_change_asks_in_a_terminal(site, term, answer, status):
    seq = move(site, term, "Mo 8-10", "ben")
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, f"{answer}\n".encode())
        result = undo(site, "ana", seq, started_with=("sh", "-c", f'exec "$@" < {os.ttyname(terminal)}', "sh"))
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert (result.returncode, "ben" in result.stderr, "not your own change" in result.stderr) == (status, True, True)
    assert ("large" in meetings(site, term)["Art"]) == bool(status)


def test_late_room_undo_changes_the_past_only_on_request(site, browse, visit, term):
    seq = move(site, term, "Mo 8-10", "ana")
    site.cluster.set_time("2026-10-19 09:55")
    assert "changes past meetings: October 12\n" in undo(site, "ana", "--whole-term", "--dry-run").stdout
    site.run("term", "dates", term)
    page = browse(f"/registro/{seq}/deshacer", language="en")
    assert "ana" in page.text("#undo-notes") and "October 12 stay" in page.text("#undo-notes")
    visit.check_look(page, "late-undo")
    page.click("Change past meetings too")
    assert "changes past meetings: October 12" in page.text("#placed")
    assert f"undo this undo, then undo {seq} with --whole-term" in undo(site, "ana").stderr
    assert meetings(site, term)["Art"] == "05 small, 12 large, 19 small, 26 small, 02 small"
    assert undo(site, "ana").returncode == undo(site, "ana", seq, "--whole-term").returncode == 0
    assert "large" not in meetings(site, term)["Art"]


def test_undo_is_refused_once_all_its_meetings_have_ended(site, browse, term):
    seq = move(site, term, "Mo 8-10", "ana")
    site.cluster.set_time("2026-11-02 10:00")
    result = undo(site, "ana")
    assert (result.returncode, "add --whole-term" in result.stderr) == (1, True)
    site.run("term", "dates", term)
    page = browse(f"/registro/{seq}/deshacer", language="en")
    page.click("Change past meetings too")
    page.submit()
    assert "large" not in meetings(site, term)["Art"]


@pytest.mark.parametrize("command", ["room undo", "undo-import"])
def test_logged_zone_decides_which_meetings_have_ended(site, term, send, command):
    site.run("term", "zone", "Asia/Kathmandu")
    change = move(site, term, "Mo 8-10", "ana") if command == "room undo" else send(WRONG_LIST)
    site.cluster.set_time("2026-10-12 04:30+00:00")  # 10:15 in Kathmandu
    site.run(*command.split(), change, "--yes", *(["--reason", "typo"] if command == "room undo" else []))
    assert meetings(site, term)["Art"] == "05 small, 12 large, 19 small, 26 small, 02 small"
