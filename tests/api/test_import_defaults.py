"""The defaults of an import through the API and the Python clients."""

import pytest

import aulario
from tests.api.writing import booked_classes, row
from tests.api.writing import writer as writer


def test_ended_term_needs_whole_term(api, writer):
    api.run("term", "dates", writer.term, "2025-09-01", "2025-12-12")
    rows = [row("Art", "Mo 8-10")]
    problem = writer.send_list(rows, status=409)
    assert (problem["code"], "set whole_term" in problem["detail"]) == ("TERM_ENDED", True)
    with aulario.connect(api.directory) as client, pytest.raises(aulario.Refused) as refusal:
        client.import_sections(writer.term, rows)
    assert (refusal.value.code, booked_classes(writer)) == ("TERM_ENDED", [])
    assert writer.send_list(rows, "?whole_term=true")["counts"] == {"ACCEPTED": 1}
