"""The audit's rules for dates. Each test forges one event of a valid log, which the checker must then report."""

from datetime import date

import pytest
from click.testing import CliRunner

from es.codec import GENESIS_HASH, encode_batch
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from ops.commands.log.audit import check
from ops.log.audit import check_logs
from projections.rooms import events
from projections.rooms.audit.checker import audit_rooms, check_rooms
from projections.rooms.audit.client_observations import ObservedResult
from projections.rooms.commands import CloseTerm, OpenTerm, Release
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.event_encoding import STAMPED, VERSIONS, has_stamp
from projections.rooms.replay import VerifiedReplay
from projections.rooms.state.term import Term
from projections.rooms.upcast import record_of
from tests.unit.rooms.spring_campus import MONDAY, OPERATOR, ROOMS, TERM, TODAY, SpringCampus

CALENDAR = TermCalendar(date(2027, 2, 22), date(2027, 4, 9))
BREAK_MONDAY = "2027-03-22"


@pytest.fixture
def campus():
    return SpringCampus()


def on(day):
    return {"hours": (), "dates": ((day, 8 * 60, 10 * 60),)}


def forge(campus, event_type, edit, actor=None):
    """Edit the last event of a type in a valid log, and return the violations as `rule: sentence`."""
    assert check_rooms(campus.batches, across_terms=True) == []
    target, batches, previous_hash = campus.events(event_type)[-1], [], GENESIS_HASH
    version, body = VERSIONS[event_type], edit(record_of(target))
    if has_stamp(target.version):
        version, body = STAMPED + version, (*body, target.body[-1])
    forged_entry = target._replace(version=version, actor=actor or target.actor, body=body)
    for batch in campus.batches:
        entries = [forged_entry if entry is target else entry for entry in batch.entries]
        batches.append(encode_batch(1, batch.first_seq, previous_hash, batch.ts_us, entries))
        previous_hash = batches[-1].hash
    return [f"{violation.rule}: {violation.sentence}" for violation in check_rooms(batches)]


def in_first_room(reserved):
    return reserved._replace(classrooms=(0,))


def with_fields(**values):
    def edit(reserved):
        requirements = events.recorded_requirements_of(reserved)._replace(**values)
        return type(reserved)(*reserved[: reserved._fields.index("seats")], *events.requirement_fields(requirements))

    return edit


def with_amendment(**values):
    def edit(corrected):
        amended = events.Amended(*corrected.amendments[0])
        return corrected._replace(amendments=(amended._replace(extra=tuple((dict(amended.extra) | values).items())),))

    return edit


DOUBLE_GRANT = ["double-grant: room A1 is granted to transaction second of faculty 1 but not free"]


@pytest.mark.parametrize(
    ("day", "violations"),
    [
        ("2027-03-01", []),
        ("2027-03-08", DOUBLE_GRANT),
        (BREAK_MONDAY, []),
        ("2027-03-29", DOUBLE_GRANT),
        ("2027-04-05", []),
    ],
)
def test_audit_treats_a_room_as_occupied_between_booking_dates_except_in_breaks(campus, day, violations):
    campus.book("first", first="2027-03-03", last="2027-03-30")
    campus.book("second", seats=30, **on(day))
    assert forge(campus, "Reserved", lambda event: in_first_room(with_fields(seats=0)(event))) == violations


@pytest.mark.parametrize(("skips_breaks", "violations"), [(True, []), (False, DOUBLE_GRANT)])
def test_skips_breaks_flag_decides_whether_listed_weeks_include_a_term_break(campus, skips_breaks, violations):
    campus.book("first", weeks=parse_week_ranges(["4-6"]), skips_breaks=skips_breaks)
    campus.book("second", **on(BREAK_MONDAY))
    assert forge(campus, "Reserved", in_first_room) == violations


@pytest.mark.parametrize("repeats", [1, 2])
def test_amendment_must_not_extend_into_another_booking(campus, repeats):
    campus.book("first")
    campus.book("second", hours=parse_meeting_times(["MO 10:00-12:00"]))
    campus.amend("second", {}, seats=5)

    def edit(corrected):
        amended = events.Amended(*corrected.amendments[0])._replace(hours=parse_meeting_times(["MO 09:00-12:00"]))
        return corrected._replace(amendments=(amended,) * repeats)

    assert forge(campus, "Corrected", edit) == DOUBLE_GRANT


def test_amendment_that_stops_skipping_breaks_needs_the_room_in_breaks(campus):
    campus.book("first", **on(BREAK_MONDAY))
    campus.book("second", weeks=parse_week_ranges(["4-6"]), skips_breaks=True)
    campus.amend("second", {}, seats=5)
    assert forge(campus, "Corrected", with_amendment(skips_breaks=False)) == DOUBLE_GRANT


def test_one_correction_must_not_move_two_bookings_into_the_same_free_time(campus):
    campus.book("other", hours=parse_meeting_times(["TU 08:00-10:00"]), seats=60)
    campus.book("first")
    campus.book("second")
    campus.move("first", "A1", "A3", {})
    changes = events.Moved(1, "first", 0, 2), events.Moved(1, "second", 1, 2)
    assert forge(campus, "Corrected", lambda event: event._replace(changes=changes)) == [
        "double-grant: room A3 is granted to transaction second of faculty 1 but not free"
    ]


def test_dates_that_were_valid_in_one_term_are_checked_again_in_another(campus):
    campus.book("first", last="2027-03-15")
    spring = events.recorded_requirements_of(record_of(campus.events("Reserved")[-1]))
    campus.set_dates("autumn", "2027-08-16", "2027-12-10")
    campus.book("second", term="autumn")
    assert forge(campus, "Reserved", with_fields(**spring._asdict())) == [
        "calendar: transaction second of faculty 1 states a day that is not within its term"
    ]


@pytest.mark.parametrize(("day", "violations"), [("2027-03-08", DOUBLE_GRANT), ("2027-03-15", [])])
def test_released_booking_keeps_only_its_past_meetings(campus, day, violations):
    campus.book("first")
    campus.do(Release("first", 1, OPERATOR, "cancelled", since=TODAY))
    campus.book("second", **on(day))
    assert forge(campus, "Reserved", in_first_room) == violations


@pytest.mark.parametrize(
    ("fields", "forged", "problem"),
    [
        ({"first": "2027-03-03"}, {"first": "2027-03-01"}, "has a schedule that differs"),
        ({"since": TODAY}, {"since": "2027-03-16"}, "has a schedule that differs"),
        ({"last": "2027-03-15"}, {"last": "2027-03-14"}, "has a schedule that differs"),
        (on("2027-03-01"), on("2027-03-08") | {"hours": MONDAY}, "has a schedule that differs"),
        (on("2027-03-01"), {"skips_breaks": True}, "lists its dates, but skips breaks"),
        ({"last": "2027-03-15"}, {"last": "2027-05-03"}, "states a day that is not within its term"),
        ({"last": "2027-03-15"}, {"last": "soon"}, "has the invalid date 'soon'"),
        ({"last": "2027-03-15"}, {"schedule": ((96, 10**12, 1),)}, "has an invalid meeting in its schedule"),
    ],
)
def test_audit_reports_a_schedule_that_contradicts_the_requested_dates(campus, fields, forged, problem):
    campus.book("first", **fields)
    [violation] = forge(campus, "Reserved", with_fields(**forged))
    assert violation.startswith(f"calendar: transaction first of faculty 1 {problem}")


@pytest.mark.parametrize(
    "forged", [{"at": CALENDAR.days(date(2027, 3, 8)).periods()}, {"at": None}, {"since": "2027-05-03"}]
)
def test_audit_reports_a_release_that_does_not_match_its_effective_date(campus, forged):
    campus.book("first")
    campus.do(Release("first", 1, OPERATOR, "cancelled", since=TODAY))
    [violation] = forge(campus, "Released", lambda event: event._replace(**forged))
    assert violation.startswith("past: transaction first of faculty 1 is released")


def with_move_in_week_two(corrected):
    return corrected._replace(changes=(events.PlacementMoved(1, "first", 0, 2, (), parse_week_ranges(["2"])),))


@pytest.mark.parametrize(
    ("edit", "day"),
    [
        (with_amendment(schedule=((96, 120, 0b101), (120, 144, 0b1000))), "2027-03-01"),
        (with_amendment(schedule=((96, 120, 0b111), (120, 144, 0b1100))), "2027-03-08"),
        (with_amendment(earlier_seats=()), "2027-02-22"),
        (with_move_in_week_two, "2027-03-01"),
    ],
    ids=["removed meeting", "added meeting", "enrollment", "room"],
)
def test_amendment_from_a_day_must_not_change_earlier_meetings(campus, edit, day):
    campus.book("first", seats=10)
    campus.amend("first", {"since": TODAY}, hours=parse_meeting_times(["MO 10:00-12:00"]), seats=15)
    assert forge(campus, "Corrected", edit) == [
        f"past: transaction first of faculty 1 is amended from {TODAY} on, but its meeting on {day} changes"
    ]


@pytest.mark.parametrize(
    ("fields", "forged", "problem"),
    [
        (on("2027-04-05"), {"last": "2027-04-02"}, "loses its meeting on 2027-04-05"),
        ({"last": "2027-04-06"}, {"last": "2027-04-02"}, "loses its meeting on 2027-04-05"),
        ({"first": "2027-02-22", "last": "2027-03-15"}, {"first": "2027-02-23"}, "loses its meeting on 2027-02-22"),
        ({"since": TODAY}, {"first": "2027-03-01"}, "is shifted to other dates"),
        ({"since": TODAY}, {"last": "2027-04-02"}, None),
    ],
)
def test_term_dates_must_not_shift_or_drop_specific_dates(campus, fields, forged, problem):
    campus.book("first", **fields)
    campus.set_dates(TERM, None, "2027-04-16")
    violations = forge(campus, "TermDated", lambda event: event._replace(**forged))
    assert [problem in violation for violation in violations] == ([True] if problem else [])


@pytest.mark.parametrize(("details", "count"), [((), 0), ((("title", "Exam"),), 1)])
def test_audit_tolerates_dropped_dates_only_in_logs_without_newer_event_versions(campus, details, count):
    campus.book("exam", weeks=parse_week_ranges(["7"]))
    campus.book("other", details=details)
    campus.set_dates(TERM, None, "2027-04-16")
    assert len(forge(campus, "TermDated", lambda event: event._replace(last="2027-04-02"))) == count


@pytest.mark.parametrize(
    ("details", "count"),
    [
        (tuple((name, "x") for name in "abcdefgh"), 0),
        (tuple((name, "x") for name in "abcdefghi"), 1),
        ((("note", "é" * 510),), 0),
        ((("note", "é" * 511),), 1),
    ],
)
def test_details_are_bounded_in_requests_and_amendments(campus, details, count):
    expected = ["limit: transaction first of faculty 1 has more than 8 texts or 1024 bytes in its details"] * count
    campus.book("first", details=(("title", "Genetics"),))
    assert forge(campus, "Reserved", with_fields(details=details)) == expected
    campus.amend("first", {}, details=(("note", "Quiz"),))
    assert forge(campus, "Corrected", with_amendment(details=details)) == expected


def test_only_denied_requests_can_be_dismissed_and_only_by_their_faculty(campus):
    campus.book("granted")
    campus.book("huge", seats=500, origin=(("row", "7"),))
    denial = campus.batches[-1]
    receipt = ObservedResult("huge", 1, denial.last_seq, denial.hash.hex(), "INVALID", "NO_SUCH_ROOM")
    assert check_rooms(campus.batches, [receipt]) == []
    campus.correct(dismisses=((1, "huge"),))
    assert forge(campus, "Corrected", lambda event: event._replace(dismissed=((1, "granted"),))) == [
        "one-outcome: transaction granted of faculty 1 is dismissed but was not denied"
    ]
    assert forge(campus, "Corrected", lambda event: event, actor="faculty:1") == []
    assert forge(campus, "Corrected", lambda event: event, actor="faculty:2")[0].startswith("actor:")


@pytest.fixture
def older_campus(campus, monkeypatch):
    """A campus whose terms do not share rooms, as in older releases. The short term's weeks begin on Sunday."""
    monkeypatch.setattr(Term, "taken_by_other_terms", lambda *_: 0)
    campus.set_dates("short", "2027-03-07", "2027-03-28")
    return campus


@pytest.mark.parametrize(
    ("hours", "weeks", "other_weeks", "day"),
    [
        ("MO", "3", "1", "2027-03-08"),
        ("MO", "3", "2", None),
        ("SU", "3", "2", "2027-03-14"),
        ("SU", "3", "1", None),
    ],
)
def test_collisions_between_terms_are_found_by_date(older_campus, hours, weeks, other_weeks, day):
    for name, term, week in (("first", TERM, weeks), ("second", "short", other_weeks)):
        older_campus.book(name, term, parse_meeting_times([f"{hours} 08:00-10:00"]), weeks=parse_week_ranges([week]))
    expected = [
        f"on {day}, room A1 is used by transaction first of faculty 1 in term spring "
        "and used by transaction second of faculty 1 in term short"
    ] * bool(day)
    checker = audit_rooms(older_campus.batches)
    assert (checker.violations, checker.collisions()) == ([], expected)
    older_campus.do(CloseTerm("short", OPERATOR, drops_meetings=True))
    assert audit_rooms(older_campus.batches).collisions() == []
    assert [violation.sentence for violation in check_rooms(older_campus.batches, across_terms=True)] == expected


def test_closing_half_of_a_combined_room_collides_with_its_booking_in_another_term(older_campus):
    rooms = (*ROOMS.rooms, Room("A1+2", "classroom", "A", 100, parts=("A1", "A2")))
    older_campus.do(OpenTerm("rooms", TERM, rooms, OPERATOR))
    older_campus.reserve("large", 1, 0, term=TERM, fit=Requirements(100, hours=MONDAY), accept=True)
    older_campus.correct("short", closes=("A2", "A3"))
    older_campus.correct(closes=("A3",))
    assert audit_rooms(older_campus.batches).collisions() == [
        "on 2027-03-08, room A2 is used by transaction large of faculty 1 in term spring and closed in term short"
    ]


@pytest.mark.slow
def test_collision_is_a_warning_and_the_log_still_verifies(older_campus, tmp_path):
    older_campus.book("first")
    older_campus.book("second", "short")
    batches = older_campus.batches
    log = LmdbLog.create(tmp_path, NodeIdentity("cluster", "a", "1"))
    log.write(LogWrite(batches=batches, commit_seq=batches[-1].last_seq))
    log.close()
    result = CliRunner().invoke(check, [str(tmp_path)])
    assert result.exit_code == 0
    assert "no violations\nwarning: on 2027-03-08, room A1 is used by transaction first" in result.output
    findings = check_logs((tmp_path,))
    assert (findings["ok"], len(findings["warnings"])) == (True, 1)
    assert VerifiedReplay().apply(batches) is None
