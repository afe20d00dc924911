"""JSON rows that put a section in several rooms at once get them all."""

from tests.api.writing import writer as writer


def rows_in(*rooms):
    return [{"faculty": 1, "program": "Art", "group": "1", "hours": "Mo 8-10", "room": room} for room in rooms]


def test_older_booking_gets_the_other_room_as_the_note_says(writer):
    first, second = "A-1", "A-2"
    writer.send_list(rows_in(f"{first}, {second}"))  # older releases made the same request of two rows
    _, row = writer.send_list(rows_in(first, second))["sections"]
    assert row["change"] == "unchanged" and "send the list once without this row" in row["notes"][0]

    writer.send_list(rows_in(first))
    results = writer.send_list(rows_in(first, second))["sections"]
    assert [(row["rooms"], row["notes"]) for row in results] == [([first], []), ([second], [])]
    seq = writer.last_seq()
    writer.send_list(rows_in(second, first))
    assert writer.last_seq() == seq
