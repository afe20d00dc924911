"""The API shows a room's departments, counts the classes in their own rooms, and names the preference."""

from tests.api.writing import row
from tests.api.writing import writer as writer


def test_department_gets_first_call(api, writer):
    api.run("room", "edit", "A-2", "--departments", "MATH", "--term", writer.term, "--this-term", "--yes")
    rows = [row("Algebra", "Mo 8-10", details={"department": "Math"}), row("MATH 2", "Tu 8-10", seats=50)]
    result = writer.send_list(rows)

    assert [section["rooms"] for section in result["sections"]] == [["A-2"], ["A-3"]]
    assert result["department_rooms"] == {"in_own_room": 1, "elsewhere": 0}
    assert [room["departments"] for room in api.get("/rooms", term=writer.term)["rooms"]] == [[], ["MATH"], []]
    [request] = api.get("/requests", term=writer.term, program="Algebra")["requests"]
    [reason] = api.get("/why-not", request=request["seq"], room="A-1")["reasons"]
    assert (reason["code"], reason["names"]) == ("department", ["MATH"])
    assert api.call("GET", f"/why-not?request={request['seq']}&room=Nowhere").status == 404
    path = f"/why-not?request={request['seq']}&room=A-1"
    assert api.call("GET", path, token=api.token("requester")).status == 403
