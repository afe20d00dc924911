"""What format level 2 adds: moments, releases and reinstatements for periods, undo marks, digests and crowded rooms."""

from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest

from projections.rooms import events
from projections.rooms.commands import Amendment, CloseTerm, TermChangeResult
from projections.rooms.directory.events import GrantCreated, ImportStarted
from projections.rooms.directory.format_levels import DIRECTORY_LEVEL
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of, with_attribution, with_moment
from projections.rooms.events import OVER_CAPACITY
from projections.rooms.policies.base import PLANNED
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.placements import PlacementQuery
from tests.unit.rooms.directory.office import grant, holder_of
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, PAST, TERM, TODAY, on
from tests.unit.rooms.upgraded_campus import IMPORT, NOW, UpgradedCampus, operator_event


def weeks(*ranges):
    return (Period(weeks=parse_week_ranges(ranges)),)


@pytest.fixture
def campus():
    return UpgradedCampus()


@pytest.fixture
def old_campus():
    """A campus whose log is at format level 1, which has no moments."""
    return UpgradedCampus(DIRECTORY_LEVEL)


def test_every_change_records_the_primarys_local_time(campus):
    first_seq = campus.batches[-1].last_seq + 1
    campus.move("algebra", "A1", "A2", FROM_TODAY)
    campus.reinstate(campus.release_by_import(), None)
    campus.reserve("imported", 1, 0, term=TERM, fit=Requirements(hours=MONDAY), accept=True, attribution=IMPORT)
    campus.set_dates(TERM, None, "2027-04-16")
    campus.now = datetime.fromisoformat("2027-03-11 00:00")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    history = campus.history()
    moments = [history.moment(seq) for seq in range(first_seq, history.seq + 1)]
    assert moments == [NOW] * 6 + [Moment(date(2027, 3, 11), 0)]
    assert [history.attribution(seq) for seq in (first_seq, first_seq + 1)] == [None, IMPORT]
    assert campus.exported("TermClosed") == {"term": TERM, "moment": "2027-03-11 00:00"}


def test_request_of_a_program_stays_in_its_short_form(campus):
    assert {entry.version for entry in campus.events("Reserved", "Confirmed")} == {1, 3}


def test_older_event_has_its_log_time_in_the_configured_zone(old_campus):
    old_campus.set_log_time("2027-03-11 02:15")
    old_campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    history = old_campus.history()
    history.zone = ZoneInfo("America/Bogota")
    assert str(history.moment(history.seq)) == "2027-03-10 21:15"
    assert old_campus.exported("TermClosed") == {"term": TERM}


@pytest.mark.parametrize("optional_fields", [{"digest": "d1"}, {}])
def test_digest_of_an_import_is_shown_only_if_it_has_one(campus, optional_fields):
    assert campus.change(ImportStarted("import", TERM, (1,), **optional_fields)).status == "ACCEPTED"
    history = campus.history()
    summary = dict(history.event_summary(history.seq).body)
    assert summary == {"import_id": "import", "term": TERM, "faculty_ids": (1,), **optional_fields}
    assert campus.exported("ImportStarted").get("digest") == optional_fields.get("digest")


def test_release_for_periods_keeps_the_other_meetings_whole(campus):
    overlaps_week_one = Period(parse_meeting_times(["MO 09:00-09:30"]), parse_week_ranges(["1"]))
    assert campus.release(at=(overlaps_week_one, *weeks("4-53"))).code == "RELEASED"
    assert campus.meetings("algebra") == PAST[1:]
    for day, room in (("2027-02-22", "A1"), ("2027-03-01", "A2"), ("2027-03-15", "A1")):
        assert campus.book(day, **on(day)).classrooms == (room,)
    campus.history()


@pytest.mark.parametrize("fields", [{"at": ()}, {"at": (Period(),)}, {"at": weeks("4"), "first": TODAY}])
def test_release_for_unclear_periods_is_refused(campus, fields):
    assert campus.release(**fields).code == "BAD_FIELD"


def test_reinstatement_skips_meetings_whose_room_was_used_meanwhile(campus):
    released_seq = campus.release_by_import()
    assert campus.book("talk", **on("2027-03-15")).classrooms == ("A1",)
    assert campus.reinstate(released_seq, None).code == "NOT_FREE"
    for _ in range(2):  # the second is a retry
        assert isinstance(campus.reinstate(released_seq, weeks("5-53")), TermChangeResult)
    assert campus.meetings("algebra") == [*PAST, "03-29 08:00 A1", "04-05 08:00 A1"]
    history = campus.history()
    assert PlacementQuery(history, TERM).unplaced_sections() == []
    [booking] = history.bookings_with_id("algebra")
    assert campus.machine.inventory.placements((1, "algebra")) == (booking.requirements, booking.placements)
    assert campus.exported("Reinstated")["skipped"] == [{"hours": ["MO 08:00-10:00"], "weeks": ["4"]}]
    assert [entry.type for entry in campus.events()[-2:]] == ["Reinstated", "Corrected"]


def test_reinstatement_drops_a_room_that_served_only_skipped_meetings(campus):
    campus.move("algebra", "A1", "A3", on("2027-03-15"))
    campus.move("algebra", "A1", "A2", on("2027-04-05"))
    campus.reinstate(campus.release_by_import(), weeks("6-7"))
    assert campus.meetings("algebra") == [*PAST, "03-29 08:00 A1", "04-05 08:00 A2"]
    assert campus.book("talk", seats=60, **on("2027-03-15")).classrooms == ("A3",)
    campus.history()


def test_reinstatement_that_skips_nothing_is_one_event(campus):
    campus.reinstate(campus.release_by_import(), weeks("4-53"))
    assert campus.events()[-1].type == "Reinstated"
    assert len(campus.meetings("algebra")) == 6


def test_reinstatement_of_no_meeting_is_refused(campus):
    campus.release(by_import=True, attribution=IMPORT)
    assert campus.reinstate(campus.batches[-1].last_seq, weeks("20")).code == "BAD_FIELD"


@pytest.mark.parametrize("is_undo", [False, True])
def test_denial_needs_a_decision_again_only_after_an_undo(campus, is_undo):
    campus.book("first", seats=60)
    assert campus.book("second", seats=60).status == "DENIED"
    offer = Requirements(60, hours=parse_meeting_times(["TU 08:00-10:00"]), group="second")
    campus.reserve("offer", 1, 0, term=TERM, fit=offer, accept=True)
    assert not open_denials(campus.history(), TERM)
    campus.release("offer", is_undo=is_undo)
    assert len(open_denials(campus.history(), TERM)) == is_undo
    assert campus.exported("Released").get("is_undo", False) == is_undo


def test_class_in_a_room_that_is_too_small_keeps_its_enrollment(campus):
    assert campus.crowd(over_capacity=False).code == "NO_SUCH_ROOM"
    result = campus.crowd()
    assert (result.classrooms, result.fit.seats) == (("A2",), 101)
    assert campus.crowd() == result
    body, history = campus.exported("Reserved"), campus.history()
    assert (body["policy"], body["seats"]) == ("over-capacity/1", 101)
    [booking] = history.bookings_with_id("large")
    explanation = build_explanation(history, booking.number)
    assert (explanation.is_planned, explanation.classrooms, explanation.free_classrooms) == (True, 1, 2)


def test_room_that_is_large_enough_is_not_recorded_as_too_small(campus):
    campus.crowd(seats=40)
    assert campus.exported("Reserved")["policy"] == "planned/1"


@pytest.mark.parametrize(
    ("fields", "code"),
    [
        ({"room": "A1"}, "NOT_FREE"),
        ({"fit": Requirements(101, ("projector",), hours=MONDAY)}, "NO_SUCH_ROOM"),
        ({"room": None}, "BAD_FIELD"),
        ({"planned_only": False}, "BAD_FIELD"),
    ],
)
def test_request_over_capacity_waives_only_the_seats_of_one_room(campus, fields, code):
    assert campus.crowd(**fields).code == code


def crowded_event(policy):
    reserved = events.Reserved(1, 1, 1, 1, 0, False, policy, 5_000, (1,), (), (), seats=101, hours=MONDAY)
    return event_of(reserved, "faculty:1", "forged")


def test_audit_accepts_too_few_seats_only_if_an_operator_chose_them():
    assert UpgradedCampus().rules_broken_by(crowded_event(OVER_CAPACITY)) == []
    assert UpgradedCampus().rules_broken_by(crowded_event(PLANNED)) == ["conservation"]
    campus, token = UpgradedCampus(), grant("coordinator", "faculty:1", kind=TOKEN)
    campus.change(GrantCreated(token))
    event = with_attribution(crowded_event(OVER_CAPACITY), holder_of(token))
    assert campus.rules_broken_by(with_moment(event, NOW)) == ["grant"]


@pytest.mark.parametrize(
    "event",
    [
        crowded_event(OVER_CAPACITY),
        with_moment(operator_event(events.TermClosed(1)), NOW),
        operator_event(events.Released(1, "test", at=weeks("4"))),
        with_attribution(operator_event(events.Released(1, "test", is_undo=True)), IMPORT),
        operator_event(ImportStarted("import", TERM, (1,), "d1")),
    ],
)
def test_audit_reports_an_event_before_its_level(old_campus, event):
    assert old_campus.rules_broken_by(event) == ["activation"]


@pytest.mark.parametrize("moment", [None, Moment(NOW.day, 24 * 60), Moment("March 10", 0)])
def test_audit_reports_a_change_without_a_valid_moment(campus, moment):
    event = operator_event(events.TermClosed(1))
    assert campus.rules_broken_by(event if moment is None else with_moment(event, moment)) == ["moment"]


def test_audit_reports_a_reinstatement_that_skips_a_meeting_that_took_place(campus):
    campus.release_by_import()
    event = operator_event(events.Reinstated(1, "undone", weeks("3-4")))
    assert campus.rules_broken_by(with_moment(event, NOW)) == ["past"]


def test_refusal_names_a_renamed_occupant_by_its_new_name():
    campus = UpgradedCampus()
    campus.correct(amendments=(Amendment(1, "algebra", name="Logic"),))
    assert campus.correct(closes=("A1",)).reason == "room A1 is not free: it belongs to Logic"
