"""Importing a section list."""

import asyncio
import csv
import json
from types import SimpleNamespace

import pytest

from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.services.imports.list_import import ListImport
from ops.services.imports.section_import import SectionsToImport
from ops.services.imports.section_list_parser import Section, parse_section_list
from ops.text.reasons import ROW_NOT_APPLIED
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError
from ops.web.api.writing import section_import_endpoint
from ops.web.api.writing.section_import_job import SectionImport
from ops.web.live.log_follower import LogFollower
from tests.api.writing import row
from tests.api.writing import writer as writer
from tests.process.running_cluster import WITHIN_S


def results(reply):
    return [(section["status"], *section["rooms"]) for section in reply["sections"]]


def test_list_already_imported_from_a_file_writes_no_events(api, writer, tmp_path):
    rows = [
        row("Algebra", "Mo 8-10"),
        row("Algebra", "We 8-10"),
        row("Algebra", "Mo 8-10"),
        row("Biology", "MWF 9:00 AM - 9:50 AM", 35, needs="pc", faculty=2),
        *(row("Chemistry", "Tu 8-10", weeks=weeks, wishes="A-2, Z-9") for weeks in ("1-7", "9-12")),
        row("Drama", "Th 8-10", cross_list="G7"),
        row("English", "Th 8-10", 30, faculty=2, cross_list="G7"),
        row("French", "Fr 14-16", group=""),
        row("French", "Fr 14-16", group=""),
    ]
    with (file := tmp_path / "sections.csv").open("w", newline="") as stream:
        table = csv.DictWriter(stream, [*rows[0], "weeks", "needs", "wishes", "cross_list"])
        table.writeheader()
        table.writerows(rows)
    faculties = api.cluster.config.faculty_names()
    from_file = read_list(file.read_bytes(), ListOptions(writer.term, faculties))
    from_rows = parse_section_list(
        [Section(**fields) for fields in rows], writer.term, faculties, TermDetails()
    ).parsed_file
    assert [request[1:7] for request in from_rows.requests] == [
        request[1:7] for request in from_file.with_combined_sections(from_file.combinable_listings).requests
    ]
    printed = api.run("import", file, "--term", writer.term, "--cross-listed", "--yes", "-o", "json")
    by_file = {result["line"] - 2: result for result in map(json.loads, printed.splitlines())}
    before = writer.last_seq()

    reply = writer.send_list(rows)

    assert (writer.last_seq(), reply["counts"], reply["missing"]) == (before, {"ACCEPTED": 10}, [])
    assert [(section["transaction_id"], section["rooms"]) for section in reply["sections"]] == [
        (by_file[first]["transaction_id"], by_file[first]["aulas"]) for first in (0, 0, 0, 3, 4, 4, 6, 6, 8, 8)
    ]
    printed_again = api.run("import", file, "--term", writer.term, "--yes", "-o", "json")
    receipts = [json.loads(line)["recibo"] for line in printed_again.splitlines()]
    assert receipts == [result["recibo"] for result in by_file.values()], "as the servers gave them"
    assert list(reply["sections"][0]["receipt"].values()) == list(receipts[0].values())


def test_section_list_returns_a_result_for_each_row_in_preview_and_import(writer):
    rows = [
        row("Algebra", "Mo 8-10", 20.0, wishes="A-3", id="CRN1"),
        row("Biology", "Mo 8-10", "50", id=2),
        row("Chemistry", "Mo 8-10", 55),
        row("Drama", "Mo 8-10", 500),
        row("English", "soon"),
        row("French", "Mo 8-10", faculty="Nowhere"),
    ]
    before = writer.last_seq()
    planned = writer.send_list(rows, "?plan=true")
    assert writer.last_seq() == before

    reply = writer.send_list(rows)

    expected = [("ACCEPTED", "A-1"), ("ACCEPTED", "A-3"), ("DENIED",), ("INVALID",), ("UNCLEAR",), ("UNCLEAR",)]
    assert results(reply) == results(planned) == expected
    assert reply["counts"] == {"ACCEPTED": 2, "DENIED": 1, "INVALID": 1, "UNCLEAR": 2}
    assert [section["id"] for section in reply["sections"][:3]] == ["CRN1", 2, None]
    assert all(section["reason"] for section in reply["sections"][2:])
    logged = {event["seq"]: event["body"].get("transaction_id") for event in writer.events_after(before)}
    assert all(logged[section["receipt"]["seq"]] == section["transaction_id"] for section in reply["sections"][:3])

    writer.call("DELETE", f"/faculties/1/requests/{reply['sections'][1]['transaction_id']}")
    assert results(writer.send_list(rows))[:3] == [("ACCEPTED", "A-1"), ("CANCELED",), ("ACCEPTED", "A-3")]


def test_changed_rows_amend_their_requests_and_only_absent_sections_are_missing(api, writer):
    names = "Algebra", "Biology", "Chemistry", "Drama", "English"
    days = dict(zip(names, ("Mo", "Tu", "We", "Th", "Fr"), strict=True))
    rows = [*(row(name, f"{day} 8-10") for name, day in days.items()), row("French", "Sa 8-10", faculty=2)]
    rows += [row("German", "Su 8-10", 50), row("Greek", "Su 10-12", 50)]
    first = writer.send_list(rows)["sections"]
    writer.request("whole-week", hours=None, seats=35)
    changed = [row("Algebra", "Mo 8-10", 50, group="1"), row("Biology", "Tu 25-26")]
    changed += [row("Drama", "Th 8-10", faculty="?"), row("English", "Fr 8-10", 70)]
    changed += [row("German", "Su 8-10", 50), row("Greek", "Su 8-10", 50)]
    program_token, faculty_token = api.token("program:1/*"), api.token("program:1/*", "faculty:1")
    before = writer.last_seq()
    assert "sections[0]" in writer.send_list(changed, token=program_token, status=403)["detail"]
    assert writer.last_seq() == before

    for query in ("?plan=true", ""):
        reply = writer.send_list(changed, query, token=faculty_token)
        assert results(reply) == [
            ("ACCEPTED", "A-3"),
            ("UNCLEAR", "A-1"),
            ("UNCLEAR", "A-1"),
            ("ACCEPTED", "A-1"),
            ("ACCEPTED", "A-3"),
            ("DENIED", "A-3"),
        ]
        assert all(reply["sections"][index]["transaction_id"] == first[index]["transaction_id"] for index in (0, -1))
        assert "too small" in reply["sections"][3]["notes"][0]
        assert reply["missing"] == [
            {
                "faculty_id": 1,
                "transaction_id": first[2]["transaction_id"],
                "program": "Chemistry",
                "group": "01",
                "rooms": ["A-1"],
                "imported": True,
                "released": False,
            },
        ]
    events = writer.events_after(before)
    assert [event["type"] for event in events] == ["ImportStarted", "Corrected", "Corrected", "RowsLeftOut"]
    assert events[-2]["body"]["reason"] == ROW_NOT_APPLIED

    [added] = writer.send_list([row("Chemistry", "We 14-16")], "?keep=true", token=program_token)["sections"]
    assert added["status"] == "ACCEPTED" and added["transaction_id"] != first[2]["transaction_id"]


def test_remaining_rows_are_replanned_if_a_planned_room_is_taken_during_the_import(writer, monkeypatch):
    plan = ListImport.plan

    def plan_and_lose_a_room(job):
        preview = plan(job)
        writer.request("first", wishes=["A-1"], hours=["MO 08:00-12:00"])
        return preview

    monkeypatch.setattr(ListImport, "plan", plan_and_lose_a_room)
    rows = [
        row("Algebra", "Mo 8-10", wishes="A-1"),
        row("Biology", "Mo 10-12", wishes="A-1, A-3"),
        row("Chemistry", "Mo 10-12", 50),
    ]
    assert results(writer.send_list(rows)) == [("ACCEPTED", "A-2"), ("ACCEPTED", "A-2"), ("ACCEPTED", "A-3")]


@pytest.mark.parametrize("hours", [["soon"], [""], ["8-10"], ["TBA", "Mo 8"], ["²"], ["Mo 8-10", "Mo 99"]])
def test_rows_with_unparseable_times_create_no_requests(hours):
    parsed = parse_section_list([Section(1, "Art", text, group="A") for text in hours], "t", {1: "Arts"}, TermDetails())
    assert not parsed.parsed_file.requests and len(parsed.parsed_file.skipped_rows) == len(hours)


def test_identical_calls_share_one_running_import_and_at_most_four_imports_run(monkeypatch):
    monkeypatch.setattr(section_import_endpoint, "WAIT_S", 0.01)

    async def scenario():
        imports, finish, started = section_import_endpoint.RunningImports(None), asyncio.Event(), []

        async def call(key, term="t", faculty_id=1):
            async def run():
                started.append(key)
                await finish.wait()
                return key

            section_import = SimpleNamespace(term=term, faculty_ids={faculty_id}, is_preview=False, run=run, call=None)
            try:
                return await imports.start_and_wait(key, section_import)
            except ApiError as error:
                return error.problem.detail.partition(";")[0]

        waiting = [await call("a"), await call("a"), await call("b", faculty_id=2), await call("c", "u")]
        assert {*waiting, await call("d", "v")} == {"the import is still running"}
        assert await call("e", "w") == "4 other imports are running"
        assert started == ["a", "c", "d"], "imports of one term take turns"
        finish.set()
        while "b" not in started:
            await asyncio.sleep(0)
        monkeypatch.setattr(section_import_endpoint, "WAIT_S", 60)
        assert [await call("a"), await call("a"), await call("b", faculty_id=2)] == ["a", "a", "b"]
        assert [await call("newer", "u"), await call("c", "u")] == ["newer", "c"]
        assert started[4:] == ["a", "newer", "c"], "a result is returned once, and only if it is current"

    asyncio.run(scenario())


def test_repeated_import_runs_again_if_another_list_was_imported_in_between(monkeypatch):
    async def scenario():
        imports, finish, applied = section_import_endpoint.RunningImports(None), asyncio.Event(), []

        async def call(key):
            async def run():
                await finish.wait()
                applied.append(key)

            await imports.start_and_wait(
                key, SimpleNamespace(term="t", faculty_ids={1}, is_preview=False, run=run, call=None)
            )

        monkeypatch.setattr(section_import_endpoint, "WAIT_S", 0.01)
        for key in ("first", "second"):
            with pytest.raises(ApiError):
                await call(key)
        monkeypatch.setattr(section_import_endpoint, "WAIT_S", WITHIN_S)
        finish.set()
        await call("second")
        await call("first")
        assert applied == ["first", "second", "first"]

    asyncio.run(scenario())


def test_a_queued_import_sends_nothing_after_its_token_is_revoked(api, writer):
    async def scenario():
        follower = LogFollower(api.cluster.config)
        call = Call(ApiContext(api.cluster.config, api.directory, follower), None, token)
        sections = SectionsToImport(writer.term, [Section(1, "Art", "Mo 8-10")])
        await SectionImport(call, sections, {1}, is_preview=False).run()

    token = api.tokens.authenticate(writer.token)
    api.tokens.revoke(token)
    before = writer.last_seq()
    with pytest.raises(ApiError) as refused:
        asyncio.run(asyncio.wait_for(scenario(), WITHIN_S))
    assert (refused.value.problem.status, writer.last_seq()) == (401, before)


def test_section_list_accepts_numeric_identifiers_and_null_hours(writer):
    rows = [row("Art", "Mo 8-10", group=1, cross_list=77), row("Botany", "Mo 8-10", group=0, cross_list=77)]
    reply = writer.send_list([*rows, row("Online", None)])
    assert results(reply) == [("ACCEPTED", "A-2"), ("ACCEPTED", "A-2"), ("UNCLEAR",)]
    as_text = writer.send_list([fields | {"group": str(fields["group"]), "cross_list": "77"} for fields in rows])
    assert as_text["sections"][0]["transaction_id"] == reply["sections"][0]["transaction_id"]


def test_row_asks_for_labs_dates_and_details_and_omitted_fields_are_no_changes(api, writer):
    meetings = ["2026-10-14 09:00-11:00", "2026-10-22 14:00-15:00"]
    rows = [
        row("Algebra", "Mo 8-10", classrooms=2, details={"title": "Groups", "instructor": "Ruiz"}),
        row("Biology", "Tu 8-10", labs=1),
        row("Chemistry", None, dates=meetings),
    ]
    first = writer.send_list(rows)["sections"]
    assert [len(section["rooms"]) for section in first] == [2, 1, 1]
    assert all(text in first[2]["dates"] for text in ("14, 9:00", "22, 14:00"))
    before = writer.last_seq()
    reply = writer.send_list([row("Algebra", "Mo 8-10"), row("Biology", "Tu 8-10"), rows[2]])
    assert (writer.last_seq(), reply["changes"]["unchanged"]) == (before, 3)

    reply = writer.send_list([row("Algebra", "Mo 8-10", details={"title": "Rings"}), row("Biology", None), rows[2]])
    assert reply["sections"][0]["changes"] == [
        {"field": "details.title", "before": "Groups", "after": "Rings", "conflict": False}
    ]
    assert (results(reply)[1], reply["missing"]) == (("UNCLEAR", *first[1]["rooms"]), [])


def test_missing_sections_are_released_only_on_request_and_never_those_booked_by_hand(api, writer):
    rows = [row("Algebra", "Mo 8-10"), row("Biology", "Tu 8-10")]
    writer.send_list(rows)
    writer.request("by-hand")
    program_token = api.token("program:1/*")
    before = writer.last_seq()
    writer.send_list(rows[:1], "?release_missing=true", token=program_token, status=403)
    planned = writer.send_list(rows[:1], "?release_missing=true&plan=true")
    assert writer.send_list(rows[:1], "?list=other&release_missing=true&plan=true")["missing"] == []
    assert writer.last_seq() == before
    missing = writer.send_list(rows[:1], "?release_missing=true")["missing"]
    assert [(entry["imported"], entry["released"]) for entry in missing] == [(True, True), (False, False)]
    assert planned["missing"] == missing
    assert [event["type"] for event in writer.events_after(before)] == ["ImportStarted", "Released"]
    assert [section["change"] for section in writer.send_list(rows)["sections"]] == ["unchanged", "new"]


def test_faculty_sends_its_own_rows_of_a_class_that_belongs_to_another_faculty(api, writer):
    history = row("History", "Tu 8-10", 15, faculty=2, cross_list="X1")
    writer.send_list([row("Art", "Tu 8-10", cross_list="X1"), history])
    token, botany = api.token("faculty:2", "program:2/*"), row("Botany", "We 14-16", faculty=2)
    assert writer.send_list([history, botany], token=token)["counts"] == {"ACCEPTED": 2}
    changed, _ = writer.send_list([history | {"seats": 16}, botany], token=token)["sections"]
    assert (changed["change"], "another faculty" in changed["reason"]) == ("conflicting", True)


def test_rows_keep_their_rooms_and_exceptions_through_successive_lists(api, writer):
    art = {"id": 50123, "faculty": 1, "program": "Atr", "seats": 20, "hours": "Mo 8-10", "room": "A-2"}
    law = {"id": 50124, "faculty": 1, "program": "Law", "seats": 35, "hours": "Mo 8-10", "room": "A-1"}
    first = writer.send_list([law, art, law | {"id": 50125, "program": "Bio", "room": "Z-9"}], "?whole_term=true")
    assert [row["rooms"] for row in first["sections"]] == [["A-3"], ["A-2"], []]
    assert first["sections"][0]["notes"] == ["A-1: 35 students, 30 seats"]
    assert "no room Z-9" in first["sections"][2]["reason"]
    transaction_id = first["sections"][1]["transaction_id"]
    writer.call("DELETE", f"/faculties/1/requests/{transaction_id}?on=2026-09-14&reason=ill")

    art |= {"program": "Art", "room": "A-3"}
    swapped = writer.send_list([law | {"room": "A-2"}, art], "?whole_term=true")["sections"]
    assert [row["rooms"] for row in swapped] == [["A-2"], ["A-3"]]
    assert swapped[1]["transaction_id"] == transaction_id and "A-3 instead of A-2" in swapped[1]["meetings"][0]

    [replaced] = writer.send_list([art | {"classrooms": 2, "hours": "Tu 8-10"}], "?whole_term=true")["sections"]
    assert (replaced["status"], len(replaced["rooms"])) == ("ACCEPTED", 2)
    days = ("2026-09-08", "2026-09-15")
    classes = [api.get("/day", term=writer.term, date=day, room=replaced["rooms"][0])["classes"] for day in days]
    assert list(map(len, classes)) == [1, 0], "the cancellation follows its meeting to Tuesday"
    api.run("audit", "check")


def test_row_that_passes_to_another_faculty_keeps_its_room_and_cancellation(api, writer):
    art = {"id": 50123, "faculty": 1, "program": "Art", "seats": 20, "hours": "Mo 8-10"}
    law = art | {"id": 50124, "program": "Law", "hours": "Tu 8-10"}
    first = writer.send_list([art, law], "?whole_term=true")["sections"][0]
    writer.call("DELETE", f"/faculties/1/requests/{first['transaction_id']}?on=2026-09-14&reason=ill")
    moved = writer.send_list([art | {"faculty": 2}, law], "?whole_term=true")["sections"][0]
    assert (moved["status"], moved["rooms"], moved["meetings"]) == ("ACCEPTED", first["rooms"], [])
    assert [change["field"] for change in moved["changes"]] == ["faculty"]
    days = ("2026-09-07", "2026-09-14")
    classes = [api.get("/day", term=writer.term, date=day, room=first["rooms"][0])["classes"] for day in days]
    assert list(map(len, classes)) == [1, 0]
    api.run("audit", "check")
