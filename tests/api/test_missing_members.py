"""A section that leaves a cross-listed class is in `missing_members`, and its class is never in `missing`."""

from unittest.mock import ANY

import pytest

import aulario
from tests.api.writing import ART, RELEASE, booked_classes, coordinator_token
from tests.api.writing import writer as writer

BOTANY = {"faculty": 1, "program": "Botany", "seats": 10, "hours": "Mo 8-10", "cross_list": "X1"}
ECOLOGY = BOTANY | {"program": "Ecology"}
ZOOLOGY = BOTANY | {"faculty": 2, "program": "Zoology"}


@pytest.mark.parametrize(("remaining", "removed"), [(BOTANY, "Ecology"), (ECOLOGY, "Botany")])
@pytest.mark.parametrize("release", [False, True])
def test_surviving_class_is_not_missing(writer, remaining, removed, release):
    shared, _, art = writer.send_list([BOTANY, ECOLOGY, ART])["sections"]
    result = writer.send_list([remaining], RELEASE if release else "")

    assert result["missing_members"] == [{"faculty_id": 1, "name": removed, "released": release, "note": ANY}]
    assert [booking["transaction_id"] for booking in result["missing"]] == [art["transaction_id"]]
    assert ("it leaves" if release else "it stays") in result["missing_members"][0]["note"]
    assert result["sections"][0]["rooms"] == shared["rooms"]
    assert booked_classes(writer) == ([[remaining["program"]]] if release else [["Art"], ["Botany", "Ecology"]])


@pytest.mark.parametrize("kind", ["directory", "url"])
def test_python_client_reports_missing_members(api, writer, term, kind):
    client = aulario.connect(api.url, token=writer.token) if kind == "url" else aulario.connect(api.directory)
    with client:
        client.import_sections(term, [BOTANY, ECOLOGY])
        for release in False, True:
            result = client.import_sections(term, [BOTANY], release_missing=release)
            assert result.missing_members == (
                aulario.MissingMember(faculty_id=1, name="Ecology", released=release, note=ANY),
            )
            assert result.missing == ()
    assert booked_classes(writer) == [["Botany"]]


def test_coordinator_removes_only_the_member_of_their_faculty(api, writer):
    writer.send_list([BOTANY, ECOLOGY, ZOOLOGY])
    result = writer.send_list([BOTANY], RELEASE, token=coordinator_token(api, 1))

    assert result["missing_members"] == [{"faculty_id": 1, "name": "Ecology", "released": True, "note": ANY}]
    assert result["missing"] == []
    assert booked_classes(writer) == [["Botany", "Zoology"]]


@pytest.mark.parametrize(("faculty", "name"), [(1, "Botany"), (2, "Zoology")])
def test_class_that_survives_in_another_faculty_is_not_missing(api, writer, faculty, name):
    writer.send_list([BOTANY, ZOOLOGY])
    result = writer.send_list([ART | {"faculty": faculty}], token=coordinator_token(api, faculty))

    assert result["missing_members"] == [{"faculty_id": faculty, "name": name, "released": False, "note": ANY}]
    assert result["missing"] == []
