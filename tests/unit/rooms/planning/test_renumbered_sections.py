"""A booking and its edits follow the section's CRN, even if another section has taken its name."""

import pytest

from tests.unit.rooms.planning.office import day

HEADER = "CRN,Course,Section,Students,Hours\n"


def send(office, *rows, header=HEADER, options=("--release-missing",)):
    """Import rows, and return the transaction id of each CRN."""
    office.send("".join(f"{row}\n" for row in rows), *options, header=header)
    return {row.partition(",")[0]: each["transaction_id"] for row, each in zip(rows, office.results, strict=False)}


@pytest.mark.parametrize("prefix", ["", "4035"], ids=["small", "usual"])
@pytest.mark.parametrize("days", [("Tu", "We", "Th"), ("We", "We", "We")], ids=["other hours", "equal hours"])
@pytest.mark.parametrize("options", [(), ("--release-missing",)])
def test_renumbered_sections_keep_their_bookings(office, prefix, days, options):
    def row(index, section):
        return f"{prefix}{index + 1},Art,{section},20,{days[index]} 8-10"

    before = send(office, row(0, "01"), row(1, "02"), row(2, "03"))
    office.run("release", before[f"{prefix}2"], "--faculty", 1, "--on", day(4, "We"), "--reason", "ill")
    after = send(office, row(1, "01"), row(2, "02"), options=options)
    assert after.items() < before.items()
    assert [each["change"] for each in office.results][:2] == ["changed", "changed"]
    if options:
        assert [each.section for each in office.meetings("Art") if day(4) <= each.day < day(5)] == ["Art 02"]


def test_renumbering_at_equal_hours_does_not_disable_other_crns(office):
    before = send(office, "45001,Art,01,20,Mo 8-10", "45380,Art,02,20,Mo 8-10", "47719,Law,01,20,Tu 8-10")
    assert send(office, "45380,Art,01,20,Mo 8-10", "47719,Rights,01,20,Tu 8-10").items() < before.items()


def test_sections_exchange_their_numbers(office):
    before = send(office, "1,Art,01,20,Mo 8-10", "2,Art,02,20,Mo 8-10")
    assert send(office, "2,Art,01,20,Mo 8-10", "1,Art,02,20,Mo 8-10") == before


def test_sections_without_numbers_exchange_their_hours(office):
    header = "CRN,Course,Students,Hours\n"
    before = send(office, "1,Art,20,Mo 8-10", "2,Art,20,Tu 8-10", header=header)
    assert send(office, "1,Art,20,Tu 8-10", "2,Art,20,Mo 8-10", header=header) == before


def test_renumbered_section_that_was_released_by_hand_stays_released(office):
    law = "3,Law,01,20,Fr 8-10"
    before = send(office, "1,Art,01,20,Mo 8-10", "2,Art,02,20,Tu 8-10", law)
    office.run("release", before["2"], "--faculty", 1, "--reason", "cancelled")
    send(office, "2,Art,01,20,Tu 8-10", law)
    assert office.meetings("Art") == []


def test_changed_row_with_the_crn_of_an_unrelated_course_is_a_conflict(office):
    bio = "3,Bio,01,20,Fr 8-10"
    send(office, "1,Art,01,20,Mo 8-10", "2,Law,01,20,Tu 8-10", bio)
    send(office, "1,Law,01,20,We 8-10", bio)
    assert (office.results[0]["change"], office.status) == ("conflicting", 1)
    assert (office.times("Art", 1), office.times("Law", 1)) == (["Mo 8"], ["Tu 8"])


def test_unchanged_rows_of_unrelated_courses_may_exchange_their_crns(office):
    send(office, "1,Art,01,20,Mo 8-10", "2,Law,01,20,Tu 8-10")
    seq = office.campus.history.seq
    send(office, "2,Art,01,20,Mo 8-10", "1,Law,01,20,Tu 8-10")
    assert (office.campus.history.seq, office.status) == (seq, 0)
