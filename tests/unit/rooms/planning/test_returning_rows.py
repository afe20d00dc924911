"""A row that returns keeps its edits although it finds no room at first, or joins another class."""

from uuid import uuid4

import pytest

from tests.laws.calls import make_call
from tests.laws.campus import run_command
from tests.unit.rooms.planning.edited_sections import (
    EDITS,
    LAW,
    NIGHTLY,
    OTHER_EDITS,
    row,
    send,
    timetable,
)
from tests.unit.rooms.planning.office import dated, day, ranged

ART = row("Art", "Mo We 8-10", "Small")
ALL_EDITS = EDITS | OTHER_EDITS


def take_all_rooms(office):
    """Return the id of a booking that leaves no room for Art."""
    words = "request", "Talks", 3, 0, "--faculty", 2, "--when", "Mo 8-12", "-o", "json"
    return run_command(*words).rows[0]["transaction_id"]


def deny_returning_row(office, edit, art=ART, returning=None):
    """Return Art's timetable before it left the list. The rooms are free again afterwards."""
    send(office, art + LAW)
    ALL_EDITS[edit](office)
    before = timetable(office)
    send(office, LAW)
    talks = take_all_rooms(office)
    assert send(office, (returning or art) + LAW)[0] == "unplaced"
    office.run("release", talks, "--faculty", 2, "--reason", "over")
    return before


@pytest.mark.parametrize("edit", [name for name in ALL_EDITS if name != "closure"])
@pytest.mark.parametrize("spell", [ranged, dated])
def test_retried_row_has_its_edit_again(office, edit, spell):
    art = row("Art", "Mo We 8-10", "Small", spell=spell)
    before = deny_returning_row(office, edit, art)
    send(office, art + LAW, *NIGHTLY, "--again")
    assert (timetable(office), office.status) == (before, 0)


def test_denied_row_that_changes_or_leaves_again_keeps_its_edits(office):
    deny_returning_row(office, "cancel")
    talks = take_all_rooms(office)
    assert send(office, row("Art", "Mo We 8-10", "Small", 21) + LAW)[0] == "unplaced"
    send(office, LAW)
    office.run("release", talks, "--faculty", 2, "--reason", "over")
    send(office, ART + LAW)
    assert (office.times("Art", 4), office.rooms("Art", day(5))) == (["We 8"], ["Small"])


def test_denied_row_asks_about_a_field_that_the_list_has_changed_too(office):
    larger = row("Art", "Mo We 8-10", "Small", 29)
    before = deny_returning_row(office, "enrollment", returning=larger)
    send(office, larger + LAW, *NIGHTLY, "--again")
    assert (timetable(office), office.questions()) == (before, [("Art 1", "corrected", "seats")])


@pytest.mark.parametrize("edit", ["cancel", "reschedule", "substitute", "enrollment", "hours"])
def test_offer_for_the_denied_row_has_its_edit(office, edit):
    before = deny_returning_row(office, edit)
    assert make_call("accept_offer", "", office.results[0]["transaction_id"], 0, str(uuid4())).status == 0
    assert timetable(office) == before
    assert send(office, ART + LAW) == ["unchanged", "unchanged"]
    assert timetable(office) == before


@pytest.mark.parametrize("edit", ["cancel", "substitute", "enrollment", "room"])
@pytest.mark.parametrize("answer", ["--use-list", "--keep-mine"])
def test_section_that_returns_inside_another_class_is_a_question(office, edit, answer):
    bio = row("Bio", "Mo We 8-10", "Medium", 5)
    send(office, ART + LAW)
    EDITS[edit](office)
    send(office, LAW)
    send(office, bio + LAW)
    joined = bio + row("Art", "Mo We 8-10", "Medium") + LAW
    assert send(office, joined)[0] == "conflicting"
    assert (office.questions(), office.meetings("Art")) == ([("Bio 1", "returning", "whole_rows")], [])
    office.run("settle", "Bio 1", answer)
    send(office, joined)
    assert (bool(office.meetings("Art")), office.questions()) == (answer == "--use-list", [])


def test_section_without_edits_returns_inside_another_class(office):
    bio = row("Bio", "Mo We 8-10", "Medium", 5)
    send(office, ART + bio)
    send(office, bio)
    assert send(office, bio + row("Art", "Mo We 8-10", "Medium")) == ["changed"]


def test_section_that_returns_with_another_partner_keeps_its_cancellation(office):
    send(office, ART + row("Bio", "Mo We 8-10", "Small", 5) + LAW)
    EDITS["cancel"](office)
    send(office, LAW)
    send(office, ART + row("Geo", "Mo We 8-10", "Small", 5) + LAW)
    assert office.times("Art", 4) == ["We 8"]
