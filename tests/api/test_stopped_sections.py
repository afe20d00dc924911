"""A section list that would lose an edit by hand."""

from ops.text.reasons import ROW_NOT_APPLIED
from tests.api.writing import writer as writer


def test_conflict_names_the_section_the_date_the_edit_and_the_remedy(api, writer):
    art = {"faculty": 1, "program": "Art", "group": "01", "seats": 20, "hours": "Mo 8-10"}
    law = art | {"program": "Law"}
    first = writer.send_list([art, law], "?whole_term=true")["sections"][0]
    writer.call("DELETE", f"/faculties/1/requests/{first['transaction_id']}?on=2026-09-14&reason=ill")
    seq = writer.last_seq()

    combined = [row | {"cross_list": "X1"} for row in (art, law)]
    for result in writer.send_list(combined, "?whole_term=true")["sections"]:
        assert (result["status"], result["change"]) == ("DENIED", "conflicting")
        assert result["reason"].startswith("Art 01 would meet although its meeting on Monday, September 14, 8:00–10:00")
        assert "cancelled by hand" in result["reason"] and "reverse that edit" in result["reason"]
    [event] = writer.events_after(seq)
    assert (event["body"]["reason"], event["body"]["changes"]) == (ROW_NOT_APPLIED, [])

    api.run("change", first["transaction_id"], "--on", "2026-09-14", "--restore")
    assert writer.send_list(combined, "?whole_term=true")["changes"]["changed"] == 2
