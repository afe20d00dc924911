"""A list gives each instructor the meetings of their own rows. The term runs from 31 August to 11 December."""

from dataclasses import replace
from datetime import date, datetime
from unittest.mock import patch

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.queries.notices import find_notices
from tests.unit.rooms.driver import with_format_level
from tests.unit.rooms.personal_meetings import personal_meetings
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import ANA, BO, CY, OPERATOR, open_registrar

HEADER, TODAY = "Course,Section,Students,Hours,accounts\n", "2026-09-21"
DI, NAMED = "di@example.edu", "Course,Hours,Classrooms,Instructor,accounts\n"
SHARED = f"Physics,1,20,Mo 8-10,{ANA}\nPhysics,1,20,Th 8-10,{BO}\n"


def send_in_week_four(registrar, rows, header=HEADER, **options):
    registrar.now = datetime(2026, 9, 21, 6)  # noqa: DTZ001 - local time
    return registrar.send(rows, header, since=TODAY, **options)


def weeks(registrar, account):
    """Return the weeks in which an account teaches, by weekday."""
    by_weekday = {}
    for meeting, _ in personal_meetings(registrar.history, account):
        by_weekday.setdefault(f"{meeting.day:%a}", []).append((meeting.day - date(2026, 8, 24)).days // 7)
    return by_weekday


def span(first, last):
    return list(range(first, last + 1))


def accounts(registrar):
    return [section.fit.accounts for section in registrar.sections()]


@pytest.mark.parametrize(
    ("columns", "first_row", "second_row", "ana", "bo"),
    [
        ("Hours", "Mo 8-10", "Th 8-10", {"Mon": span(1, 15)}, {"Thu": span(1, 15)}),
        ("Hours", "Mo 8-10", "Mo 8-10", {"Mon": span(1, 15)}, {"Mon": span(1, 15)}),
        ("Hours,Weeks", "Mo 8-10,1-7", "Mo 8-10,8-15", {"Mon": span(1, 7)}, {"Mon": span(8, 15)}),
        (
            "Hours,Start date,End date",
            '"Mo Th 8-10",2026-08-31,2026-09-29',
            '"Mo Th 8-10",2026-09-30,2026-12-11',
            {"Mon": span(1, 5), "Thu": span(1, 4)},
            {"Mon": span(6, 15), "Thu": span(5, 15)},
        ),
        ("Hours,Date", "8-10,2026-09-07", "8-10,2026-09-14", {"Mon": [2]}, {"Mon": [3]}),
    ],
)
def test_each_account_gets_the_meetings_of_its_row(columns, first_row, second_row, ana, bo):
    registrar, header = open_registrar(), f"Course,Section,Students,{columns},accounts\n"
    rows = f"Physics,1,20,{first_row},{ANA}\nPhysics,1,20,{second_row},{BO}\n"
    registrar.send(rows, header)
    assert (weeks(registrar, ANA), weeks(registrar, BO)) == (ana, bo)
    assert "merged_courses" not in [note.code for note in registrar.read(header + rows).notes]
    seq = registrar.seq
    send_in_week_four(registrar, rows, header)
    assert registrar.seq == seq


def test_booking_from_before_level_4_is_divided_when_its_list_is_sent_again():
    registrar = open_registrar()
    imported = registrar.read(HEADER + SHARED)
    undivided = [request._replace(fit=request.fit._replace(assignments=())) for request in imported.requests]
    with patch.object(registrar, "read", return_value=replace(imported, requests=undivided)):
        registrar.send(SHARED, HEADER)
    assert weeks(registrar, BO) == {"Mon": span(1, 15), "Thu": span(1, 15)}
    send_in_week_four(registrar, SHARED, replaces=None)
    assert weeks(registrar, BO) == {"Mon": span(1, 3), "Thu": span(1, 15)}
    assert accounts(registrar) == [(ANA, BO)]
    assert check_rooms(registrar.driver.batches) == []


def test_audit_reports_assignments_before_level_4():
    registrar = open_registrar()
    transaction_id = registrar.book("Physics 1", 20, "MO 08:00-10:00", accounts=(BO,))
    assert check_rooms(with_format_level(registrar.driver.batches, 3)) == []
    amendment = Amendment(1, transaction_id, accounts=(ANA,), assignments=((ANA, (), 1),))
    registrar.driver.do(CorrectPlacements("c", TERM, OPERATOR, "ill", amendments=(amendment,)))
    assert "precedes format level 4" in str(check_rooms(with_format_level(registrar.driver.batches, 3)))


@pytest.mark.parametrize("needs_new_request", [False, True])
@pytest.mark.parametrize("states_accounts", [False, True])
def test_instructors_follow_new_hours_that_begin_within_a_week(needs_new_request, states_accounts):
    registrar = open_registrar()
    registrar.send(SHARED, HEADER)
    header = "Course,Section,Students,Hours,Classrooms," + ("accounts\n" if states_accounts else "Remarks\n")
    rooms = 1 + needs_new_request
    cells = (ANA, BO) if states_accounts else ("", "")
    registrar.now = datetime(2026, 9, 22, 6)  # noqa: DTZ001 - a Tuesday
    rows = f"Physics,1,20,We 8-10,{rooms},{cells[0]}\nPhysics,1,20,Fr 8-10,{rooms},{cells[1]}\n"
    registrar.send(rows, header, since="2026-09-22")
    assert weeks(registrar, ANA) == {"Mon": span(1, 4), "Wed": span(4, 15)}
    assert weeks(registrar, BO) == {"Thu": span(1, 3), "Fri": span(4, 15)}


def assign_by_hand(registrar, *instructors, **scope):
    amendment = Amendment(1, registrar.report.rows[0].transaction_id, accounts=instructors, assignments=())
    registrar.correct("ill", amendments=(amendment,), **scope)


def names(registrar):
    return {dict(section.fit.details).get("instructor") for section in registrar.sections()}


@pytest.mark.parametrize(("day", "week"), [("2026-09-14", 3), ("2026-10-05", 6)])
def test_substitute_survives_the_handover_of_another_weekday(day, week):
    registrar = open_registrar()
    registrar.send(SHARED, HEADER)
    assign_by_hand(registrar, CY, first=day, last=day)
    for rows in (SHARED, SHARED.replace(BO, DI)):
        assert send_in_week_four(registrar, rows, replaces=None).rows[0].conflict is None
        assert weeks(registrar, CY) == {"Mon": [week]}
    assert weeks(registrar, BO) == {"Thu": span(1, 3)}


@pytest.mark.parametrize("replaces", [None, True])
@pytest.mark.parametrize("is_alone", [True, False])
@pytest.mark.parametrize(("weekday", "rooms"), [("Mon", 1), ("Wed", 1), ("Mon", 2), ("Wed", 2)])
def test_substitute_survives_successive_handovers(weekday, rooms, is_alone, replaces):
    registrar = open_registrar()
    registrar.send(f"Physics,Mo 8-10,1,Ana,{ANA}\n", NAMED)
    assign_by_hand(registrar, *([CY] if is_alone else [ANA, CY]), first="2026-10-05", last="2026-10-05")
    for name, account in (("Bo", BO), ("Di", DI), ("Di", DI)):
        send_in_week_four(registrar, f"Physics,{weekday} 8-10,{rooms},{name},{account}\n", NAMED, replaces=replaces)
        assert weeks(registrar, account) == {weekday: [4, 5, *span(7 if is_alone else 6, 15)]}
        assert (weeks(registrar, CY), names(registrar)) == ({weekday: [6]}, {name})
    assert registrar.kinds() == ["unchanged"]
    assert check_rooms(registrar.driver.batches) == []


@pytest.mark.parametrize("correction", ["successor", "colleague", "name", "substitute"])
def test_conflict_keeps_both_the_name_and_the_account(correction):
    registrar = open_registrar()
    registrar.send(f"Physics,Mo 8-10,1,Ana,{ANA}\n", NAMED)
    if correction == "name":
        registrar.amend(0, details=(("instructor", "Dr Ana"),))
    elif correction == "substitute":
        assign_by_hand(registrar, CY, first="2026-10-05", last="2026-10-05")
    else:
        assign_by_hand(registrar, *([CY] if correction == "successor" else [ANA, CY]), first="2026-10-05")
    before, account = names(registrar), "unreadable" if correction == "substitute" else BO
    send_in_week_four(registrar, f"Physics,Mo 8-10,1,Bo,{account}\n", NAMED, replaces=None)
    assert (registrar.kinds(), names(registrar), weeks(registrar, BO)) == (["conflicting"], before, {})


@pytest.mark.parametrize(("title", "name", "kept"), [("Remarks", "Ana", (ANA,)), ("Instructor", "Bo", ())])
def test_returning_row_keeps_its_instructor_unless_it_names_another(title, name, kept):
    registrar = open_registrar()
    registrar.send(f"Physics,Mo 8-10,1,Ana,{ANA}\n", NAMED)
    registrar.send("Art,Tu 8-10,1,,\n", NAMED, releases_missing=True)
    registrar.send("Physics,Mo 8-10,Bo\n", f"Course,Hours,{title}\n", releases_missing=True)
    assert (names(registrar), accounts(registrar)) == ({name}, [kept])


@pytest.mark.parametrize(
    ("seats", "rooms"), [(20, 1), (20, 2), (500, 1)], ids=["amended", "replaced", "without a room"]
)
def test_both_instructors_hear_of_a_handover_by_list(seats, rooms):
    registrar, header = open_registrar(), "Course,Section,Students,Hours,Classrooms,accounts\n"
    registrar.send(f"Physics,1,{seats},Mo 8-10,1,{ANA}\n", header)
    seq = registrar.seq
    send_in_week_four(registrar, f"Physics,1,{seats},Mo 8-10,{rooms},{BO}\n", header)
    assert weeks(registrar, BO) == {"Mon": span(4, 15)}
    assert weeks(registrar, ANA) == {"Mon": span(1, 3)}
    notices = find_notices(registrar.history, seq + 1, registrar.seq)
    [lost], [gained] = notices[f"owner:{ANA}"], notices[f"owner:{BO}"]
    assert lost.lost == gained.gained != lost.gained


def test_cross_listed_sections_keep_the_meetings_of_their_rows():
    registrar, header = open_registrar(), "Course,Section,Students,Hours,accounts,Cross list\n"
    rows = (SHARED + SHARED.replace("Physics", "Optics").replace(BO, CY)).replace("\n", ",X1\n")
    registrar.send(rows + "Art,1,20,Tu 8-10,,\n", header, cross_listed=True)
    assert sorted(accounts(registrar)) == [(), (ANA, BO, CY)]
    assert [list(weeks(registrar, account)) for account in (ANA, BO, CY)] == [["Mon"], ["Thu"], ["Thu"]]


@pytest.mark.parametrize(
    ("new_accounts", "weekdays"),
    [
        ((ANA, CY), {ANA: ["Mon"], BO: [], CY: ["Thu"]}),
        ((ANA,), {ANA: ["Mon", "Thu"], BO: [], CY: []}),
        ((ANA, BO, CY), {ANA: ["Mon"], BO: ["Thu"], CY: ["Mon", "Thu"]}),
        ((CY,), {ANA: [], BO: [], CY: ["Mon", "Thu"]}),
        ((), {ANA: [], BO: [], CY: []}),
    ],
)
def test_edited_list_of_accounts_applies_from_today(new_accounts, weekdays):
    registrar = open_registrar()
    registrar.send(SHARED, HEADER)
    amendment = Amendment(1, registrar.report.rows[0].transaction_id, accounts=new_accounts)
    registrar.correct("edited", amendments=(amendment,), since=TODAY)
    assert accounts(registrar) == [new_accounts]
    for account, expected in weekdays.items():
        assert sorted(day for day, numbers in weeks(registrar, account).items() if max(numbers) >= 4) == expected
    assert weeks(registrar, BO)["Thu"][:3] == [1, 2, 3]
    assert all(min(numbers) == 4 for numbers in weeks(registrar, CY).values())
