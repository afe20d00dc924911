"""Instructors' accounts from the API, commands and lists."""

import pytest

from tests.api.writing import writer as writer
from tests.process.running_cluster import aulario

ANA, EVA, TOM = "ana@example.edu", "eva@example.edu", "tom@example.edu"


def accounts(writer):
    rows = writer.api.get("/requests", term=writer.term)["requests"]
    return {row["program"]: row.get("accounts") for row in rows if row["result"] == "confirmed"}


@pytest.fixture
def import_list(api, writer, tmp_path):
    def run(title, art, biology, *options):
        file = tmp_path / "sections.csv"
        rows = ["Course,Section,Students,Hours,Cross list," + title, f"Art,1,10,Mo 8-10,X1,{art}"]
        file.write_text("\n".join(rows if biology is None else [*rows, f"Biology,1,10,Mo 8-10,X1,{biology}"]))
        options = "--faculty", 1, "--term", writer.term, "--yes", "--replace", *options
        process = aulario("import", file, *options, "--dir", api.directory)
        return " ".join((process.stdout + process.stderr).split())

    return run


def test_accounts_are_set_changed_and_undone(api, writer):
    assert writer.request("art", accounts=["Ana Ruiz"], status=422)["field"] == "accounts"
    writer.request("art", accounts=[EVA, "Ana@Example.edu"])
    assert accounts(writer) == {"Art": [ANA, EVA]}
    reply = writer.correct(
        "tom", amendments=[{"faculty_id": 1, "transaction_id": f"{writer.term}-art", "accounts": [TOM]}]
    )
    assert accounts(writer) == {"Art": [TOM]}
    api.run("room", "undo", reply["receipt"]["seq"], "--reason", "mistake")
    assert f"{ANA}, {EVA}" in api.run("explain", f"{writer.term}-art")
    api.run("change", f"{writer.term}-art", "--account", "")
    api.run("request", "--faculty", 1, "Choir", 1, 0, "--term", writer.term, "--account", TOM)
    assert accounts(writer) == {"Art": None, "Choir": [TOM]}


def test_requester_does_not_see_the_accounts_of_their_booking(api, writer):
    api.run("term", "rules", writer.term, "--open-to", "everyone", "--without-approval", "A-1")
    token, body = api.token("requester"), {"room": "A-1", "on": "2026-10-12"}
    writer.request("talk", token=token, **body)
    api.run("change", f"{writer.term}-talk", "--account", TOM)
    replies = writer.call("GET", "/requests", token=token), writer.request("talk", token=token, **body)
    assert all("A-1" in str(reply) and TOM not in str(reply) for reply in replies)


def test_email_column_is_only_suggested_until_it_is_chosen(api, writer, import_list):
    seq = writer.last_seq()
    assert "column Email has email addresses" in import_list("Email", ANA, EVA)
    assert accounts(writer) == {"Art": None, "Biology": None}
    assert ANA not in str(writer.events_after(seq))
    output = import_list("Email", f"{ANA}; {TOM}", "TBA", "--columns", "program,group,seats,hours,-,accounts")
    assert "stay in the log until they are erased" in output
    assert accounts(writer) == {"Art": [ANA, TOM], "Biology": None}
    assert [event["type"] for event in writer.events_after(seq)].count("Reserved") == 2
    api.run("undo-import", "--yes")
    assert accounts(writer) == {"Art": None, "Biology": None}


def test_only_a_changed_and_readable_cell_changes_accounts(writer, import_list):
    import_list("Email", TOM, TOM)  # a new column is logged once, in the table
    import_list("Accounts", ANA, EVA)
    seq = writer.last_seq()
    import_list("Accounts", ANA.upper(), EVA)
    import_list("Email", TOM, TOM)
    assert "line 2: the accounts are ignored" in import_list("Accounts", "Ruiz", EVA)
    assert writer.last_seq() == seq
    import_list("Accounts", TOM, "")
    assert accounts(writer) == {"Art": [TOM], "Biology": None}
    import_list("Accounts", "TBA", "")
    assert accounts(writer) == {"Art": None, "Biology": None}


def test_new_instructor_without_a_readable_account_is_a_conflict(writer):
    def send(name, **fields):
        row = {"faculty": 1, "program": "Art", "hours": "Mo 8-10", "details": {"instructor": name}}
        [section] = writer.send_list([row | fields])["sections"]
        [booking] = writer.call("GET", f"/requests?term={writer.term}")["requests"]
        return section["change"], booking["details"]["instructor"], booking["accounts"]

    send("Ana", accounts=[ANA])
    assert send("Tom") == send("Tom", accounts=["Tom"]) == ("conflicting", "Ana", [ANA])
    assert send("Tom", accounts=[TOM]) == ("changed", "Tom", [TOM])


def test_cross_listed_class_has_the_accounts_of_all_its_sections(writer, import_list):
    import_list("accounts", ANA, EVA)
    import_list("Email", "", "", "--cross-listed")
    assert accounts(writer) == {"Art": [ANA, EVA]}
    import_list("accounts", TOM, None)
    assert accounts(writer) == {"Art": [ANA, EVA, TOM]}
    import_list("accounts", TOM, EVA)
    assert accounts(writer) == {"Art": [EVA, TOM]}


def test_list_keeps_accounts_that_were_changed_by_hand(api, writer):
    row = {"faculty": 1, "program": "Art", "hours": "Mo 8-10", "seats": 10}
    writer.send_list([row | {"accounts": [ANA]}])
    writer.send_list([row | {"seats": 11}])
    [booking] = api.get("/requests", term=writer.term)["requests"]
    assert (booking["seats"], booking["accounts"]) == (11, [ANA])
    api.run("change", booking["id"], "--account", TOM)
    writer.send_list([row | {"accounts": [ANA]}])
    assert accounts(writer) == {"Art": [TOM]}


def test_api_and_command_assign_some_meetings(api, writer):
    def instructors():
        [booking] = api.get("/requests", term=writer.term)["requests"]
        return booking["accounts"], booking.get("assignments")

    api.run("term", "dates", writer.term, "2040-09-03", "2040-09-28")
    row = {"faculty": 1, "program": "Art", "group": "A", "seats": 10}
    writer.send_list([row | {"hours": "Mo 8-10", "accounts": [ANA]}, row | {"hours": "Th 8-10", "accounts": [EVA]}])
    monday = {"account": ANA, "hours": ["MO 08:00-10:00"], "weeks": []}
    thursday = {"account": EVA, "hours": ["TH 08:00-10:00"], "weeks": []}
    assert instructors() == ([ANA, EVA], [monday, thursday])

    [booking] = api.get("/requests", term=writer.term)["requests"]
    amendment = {"faculty_id": 1, "transaction_id": booking["id"]}
    writer.correct("unchanged", amendments=[amendment | {"accounts": [ANA, EVA]}], whole_term=True)
    assert instructors() == ([ANA, EVA], [monday, thursday])
    writer.correct("thursdays", amendments=[amendment | {"accounts": [TOM]}], during="Th 8-10")
    assert instructors() == ([ANA, TOM], [monday, thursday | {"account": TOM}])

    output = api.run("change", booking["id"], "--on", "2040-09-10", "--account", EVA)
    assert f"now taught by {EVA}: September 10" in output
    assert f"{EVA} (September 10, 8:00–10:00)" in " ".join(api.run("explain", booking["id"]).split())
    api.run("change", booking["id"], "--from", "2040-09-17", "--account", EVA)
    assert instructors()[0] == [EVA]
    api.run("change", booking["id"], "--whole-term", "--account", EVA)
    assert instructors() == ([EVA], None)
