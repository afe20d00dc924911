"""Every history names the person or token behind an event, and can be filtered by that name."""

import json
import re

import pytest

from ops.commands.log.event_summaries import event_row
from ops.commands.rooms.bookings.explain import _explanation_json_fields, _explanation_lines, _find_and_explain
from ops.commands.rooms.listings.allocation_output import print_allocations, print_changes
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.services.listings import AllocationFilter
from projections.rooms.commands import Release
from projections.rooms.domain.attribution import COMMAND, CONSOLE, PROXY, TOKEN, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.history.export import EventExporter
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.attributed_campus import AttributedCampus
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TODAY

OLGA, SIS, ROOT = Attribution("Olga Núñez", PROXY), Attribution("sis", TOKEN), Attribution("<root>", COMMAND)


@pytest.fixture
def campus():
    """The token books algebra, Olga moves it, and a command releases it. A faculty's key books the choir."""
    campus = AttributedCampus()
    with campus.acting_as(SIS):
        campus.book("algebra", seats=15)
    campus.book("choir", hours=parse_meeting_times(["TU 08:00-10:00"]))
    with campus.acting_as(OLGA):
        campus.move("algebra", "A1", "A2", FROM_TODAY)
    with campus.acting_as(ROOT):
        campus.do(Release("algebra", 1, OPERATOR, "ended", since=TODAY))
    return campus


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus, tmp_path)


def listed_types(site, query):
    seqs = re.findall(r'id="event-(\d+)"', site.get(f"/registro?{query}"))
    return [site.follower.log.event(int(seq)).type for seq in reversed(seqs)]


def test_log_page_names_each_person_and_has_one_line_for_a_booking(site):
    text = site.text("/registro")
    for who in ("Token sis · Ingeniería", "Olga Núñez · Operator (ana)", "<root> (command line) · Operator (ana)"):
        assert who in text
    assert "<root>" not in site.get("/registro")
    assert listed_types(site, "")[-5:] == ["TermDated", "Confirmed", "Confirmed", "Corrected", "Released"]
    assert listed_types(site, "tipo=proposed") == ["Reserved", "Reserved"]


def test_log_page_names_the_operator_of_a_console_session_who_books_for_a_faculty(tmp_path):
    campus = AttributedCampus()
    with campus.acting_as(Attribution(OPERATOR, CONSOLE)):
        campus.book("algebra", seats=15)
        campus.move("algebra", "A1", "A2", FROM_TODAY)
    who = re.findall(r'<td data-head="Who">(.*)</td>', Site(campus, tmp_path).get("/registro"))
    assert who[:2] == ["Operator (ana)", "Operator (ana) · Ingeniería"]


@pytest.mark.parametrize(("name", "types"), [("olga nunez", ["Corrected"]), ("sis", ["Confirmed"]), ("Olga", [])])
def test_log_page_filters_by_person(site, name, types):
    assert listed_types(site, f"persona={name}") == types
    assert ("The log names no person or token" in site.text(f"/registro?persona={name}")) == (not types)


def test_request_page_explain_and_api_name_the_people(campus, site):
    [explanation] = _find_and_explain(campus.history(), "algebra", today(), None).requests
    for text in (site.text(f"/solicitudes/{explanation.lifecycle.number}"), " ".join(_explanation_lines(explanation))):
        assert all(name in text for name in ("Token sis", "Olga Núñez", "<root> (command line)"))
    assert [person["name"] for person in _explanation_json_fields(explanation)["people"]] == [
        "sis",
        "sis",
        "Olga Núñez",
        "<root>",
    ]
    assert [request.get("person") for request in site.api("/requests")["requests"]] == [None, "sis"]


def test_history_has_no_nested_brackets(tmp_path):
    campus = AttributedCampus()
    with campus.acting_as(ROOT):
        campus.book("algebra", seats=15)
    [explanation] = _find_and_explain(campus.history(), "algebra", today(), None).requests
    text = Site(campus, tmp_path).text(f"/solicitudes/{explanation.lifecycle.number}")
    assert ", by <root> (command line)." in text


def test_export_adds_the_attribution_and_keeps_the_actor(campus):
    exporter, row_exporter = EventExporter(), EventExporter()
    exported = [event for batch in campus.batches for event in exporter.export_batch(batch)]
    bodies = [json.loads(fields[-1]) for batch in campus.batches for fields in row_exporter.rows(batch, json.dumps)]
    assert bodies == json.loads(json.dumps([event["body"] for event in exported]))
    attributed = [event for event in exported if "attribution" in event["body"]]
    assert [(event["type"], event["actor"], event["body"]["attribution"]) for event in attributed] == [
        ("Reserved", "faculty:1", {"name": "sis", "via": "token"}),
        ("Confirmed", "faculty:1", {"name": "sis", "via": "token"}),
        ("Corrected", OPERATOR, {"name": "Olga Núñez", "via": "proxy"}),
        ("Released", OPERATOR, {"name": "<root>", "via": "command"}),
    ]
    assert event_row(attributed[2])["what"].startswith("by Olga Núñez ")


def test_listings_name_and_select_people(campus, capsys):
    history = campus.history()
    selected = AllocationFilter(None, None, None, None, include_ended=True, person="olga nuñez")
    print_allocations(history, selected, "json", None)
    [allocation] = map(json.loads, capsys.readouterr().out.splitlines())
    assert (allocation["person"], allocation["ended_by_person"], allocation["ended_by"]) == ("sis", "<root>", OPERATOR)
    # Her move is listed although the booking's net change is none.
    print_changes(history, list(selected._replace(include_ended=False).select_changes(history, 0)), "json")
    [change] = map(json.loads, capsys.readouterr().out.splitlines())
    assert (change["change"], change["changed_by_person"]) == ("moved", "Olga Núñez")
    with pytest.raises(OperationError, match="names no person or token Olga"):
        selected._replace(person="Olga").check(history)


def test_retry_by_another_person_gets_the_first_answer_and_logs_nothing():
    campus = AttributedCampus()
    with campus.acting_as(SIS):
        first_answer = campus.book("algebra")
    batch_count = len(campus.batches)
    with campus.acting_as(OLGA):
        assert campus.book("algebra") == first_answer
    assert len(campus.batches) == batch_count
