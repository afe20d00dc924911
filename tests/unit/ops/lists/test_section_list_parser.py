"""A faulty row of a list that is sent to the API costs at most its own section."""

import pytest

from es.name_validation import is_name
from ops.services.bookings.new_requests import validate_details
from tests.unit.ops.lists.api_rows import ROW, parse


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("one\ntwo", "one two"),
        ("Dr.\N{NO-BREAK SPACE}X", "Dr. X"),
        ("a\0b", "ab"),
        ("N/A", "N/A"),
        (7, "7"),
        (None, None),
    ],
)
def test_detail_is_cleaned(value, text):
    [request] = parse(ROW | {"details": {"note": value}}).parsed_file.requests
    assert (dict(request.fit.details).get("note"), "details.note" in request.stated) == (text, True)


@pytest.mark.parametrize(
    ("details", "note"),
    [
        ({"note": "word " * 500}, "shortened"),
        (dict.fromkeys("abcdef", "é" * 150), "shortened"),
        (dict.fromkeys("abcdefghi", "x"), "dropped i"),
        ({" ": "x", "n" * 300: "y"}, "no name"),
    ],
)
def test_details_over_a_limit_are_made_to_fit_with_a_note(details, note):
    parsed = parse(ROW | {"details": details})
    stored = parsed.parsed_file.requests[0].fit.details
    assert stored and validate_details(stored) == stored and all(is_name(text) for _, text in stored)
    assert note in parsed.notes[0][0]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"from": "2030-10-07", "until": "2030-10-01"}, "from: the last day"),
        ({"on": "2030-10-07", "weeks": "1-7"}, "on: cannot be combined with weeks"),
        ({"hours": None, "dates": ["2030-10-07 11:00-09:00"]}, "dates: 2030-10-07 11:00-09:00 must end after"),
        ({"dates": ["2030-10-07 09:00-11:00"]}, "dates: cannot be combined"),
    ],
)
def test_invalid_dates_cost_only_their_section(fields, reason):
    parsed = parse(ROW | fields, ROW | {"hours": "We 8-10"}, ROW | {"program": "Law"})
    assert ([request.program for request in parsed.parsed_file.requests], parsed.request_index_by_row) == (
        ["Law"],
        {2: 0},
    )
    assert [row.reasons[0].code for row in parsed.parsed_file.skipped_rows] == ["invalid_field", "unclear_group"]
    assert str(parsed.parsed_file.skipped_rows[0].reasons[0]).startswith(reason)
    assert str(parse(ROW | fields).parsed_file.skipped_rows[0].reasons[0]).startswith(reason)


def test_later_date_outside_the_term_costs_only_its_row():
    dates = ["2030-10-07 09:00-11:00", "2031-10-07 09:00-11:00"]
    parsed = parse(ROW | {"hours": None, "dates": dates}, ROW | {"program": "Law"})
    assert (parsed.request_index_by_row, parsed.parsed_file.skipped_rows[0].reasons[0].code) == (
        {1: 0},
        "invalid_field",
    )


def test_accounts_teach_the_dates_of_their_own_rows():
    row = {"faculty": 1, "program": "Art", "group": "A"}
    first = row | {"dates": ["2030-09-02 08:00-10:00", "2030-09-16 08:00-10:00"], "accounts": ["ana@example.edu"]}
    second = row | {"dates": ["2030-09-09 08:00-10:00", "2030-09-23 08:00-10:00"], "accounts": ["bo@example.edu"]}
    [request] = parse(first, second).parsed_file.requests
    assert request.fit.assignments == (("ana@example.edu", (96, 120), 0b101), ("bo@example.edu", (96, 120), 0b1010))
