"""A request names the meetings for which its planned room is taken, and one decision books all its meetings."""

import pytest

from projections.rooms.commands import Amendment, Proposal, Reserve
from projections.rooms.domain.requirements import parse_dated_span
from projections.rooms.domain.taken_dates import Substitute
from tests.unit.rooms.ruled_campus import COORDINATOR, EVA, TERM, RuledCampus, on, weekly

TALK, LATER_TALK = "2031-04-01 10:00-12:00", "2031-04-15 10:00-12:00"
FIRST_MEETING = "2031-02-25 10:00-12:00"
TUESDAYS = weekly("TU 10:00-12:00", seats=30)
TUESDAY_COUNT = 14


@pytest.fixture
def campus():
    campus = RuledCampus()
    campus.set_log_time("2031-02-10 09:00")
    campus.book("talk", on(TALK), room="A1")
    yield campus
    campus.assert_consistent()


def request(*elsewhere, fit=TUESDAYS, **fields):
    substitutes = tuple(Substitute(parse_dated_span(meeting), room) for meeting, room in elsewhere)
    command = Reserve("class", 1, "Science", 2, "Chemistry", TERM, 1, 0, fit=fit, planned="A1", accept=True)
    return command._replace(elsewhere=substitutes, **fields)


def rooms_by_date(campus):
    booking = campus.booking("class")
    state = booking.to_state()
    rooms = {}
    for meeting in state.dated_times(state.meetings).occurrences():
        placed = booking.meetings_on(meeting.day)
        rooms[str(meeting.day)] = booking.term.catalog.ids[placed[0][0]] if placed else ""
    return rooms


def exceptions(campus):
    return {day: room for day, room in rooms_by_date(campus).items() if room != "A1"}


def test_one_batch_books_every_meeting(campus):
    campus.book("later talk", on(LATER_TALK), room="A1")
    result = campus.do(request((TALK, "A2"), (LATER_TALK, "")))
    assert [entry.type for entry in campus.batches[-1].entries][-3:] == ["Reserved", "Confirmed", "Corrected"]
    assert (result.status, result.classrooms, result.now, result.fit) == ("ACCEPTED", ("A1",), ("A1", "A2"), TUESDAYS)
    assert len(rooms_by_date(campus)) == TUESDAY_COUNT
    assert exceptions(campus) == {"2031-04-01": "A2", "2031-04-15": ""}
    assert campus.booking("class").requirements == TUESDAYS
    assert campus.booking("talk").proposed_room_ids == ("A1",)


def test_first_meeting_may_be_elsewhere(campus):
    campus.book("opening", on(FIRST_MEETING), room="A1")
    campus.do(request((FIRST_MEETING, "A2"), (TALK, "A2")))
    assert exceptions(campus) == {"2031-02-25": "A2", "2031-04-01": "A2"}


def test_list_of_dates_keeps_all_its_dates(campus):
    dates = on(FIRST_MEETING, TALK, LATER_TALK)
    result = campus.do(request((TALK, ""), fit=dates))
    assert result.fit.dates == dates.dates
    assert rooms_by_date(campus) == {"2031-02-25": "A1", "2031-04-01": "", "2031-04-15": "A1"}


@pytest.mark.parametrize("substitute", ["A2", "S1", "L1", "unknown"], ids=["taken", "small", "kept", "unknown"])
def test_meeting_has_no_room_if_its_substitute_is_unavailable(campus, substitute):
    campus.book("rival", on(TALK), room="A2")
    assert campus.do(request((TALK, substitute))).now == ("A1",)
    assert exceptions(campus) == {"2031-04-01": ""}


def test_request_is_decided_as_usual_if_its_room_is_taken_on_another_date(campus):
    campus.book("later talk", on(LATER_TALK), room="A1")
    result = campus.do(request((TALK, "")))
    assert (result.classrooms, result.now) == (("A2",), None)


def test_room_of_an_overlapping_term_is_no_substitute(campus):
    campus.open_term("other")
    campus.book("rival", on(TALK), room="A2", term="other")
    campus.do(request((TALK, "A2")))
    assert exceptions(campus) == {"2031-04-01": ""}


@pytest.mark.parametrize(
    ("command", "problem"),
    [
        (request(("2031-04-01 10:00-11:00", "")), "names 2031-04-01 10:00-11:00, which is no meeting of the request"),
        (request(("2031-04-02 10:00-12:00", "")), "which is no meeting of the request"),
        (request(("2032-04-06 10:00-12:00", "")), "which is no meeting of the request"),
        (request((TALK, ""), (TALK, "A2")), "names 2031-04-01 10:00-12:00 twice"),
        (request((TALK, ""), (LATER_TALK, "A2"), fit=on(TALK, LATER_TALK)), "on every date of the request"),
        (request((TALK, ""), planned=None), "needs a request for one planned room"),
        (request((TALK, ""), classrooms=2), "needs a request for one planned room"),
        (request((TALK, ""), fit=None), "with meeting times"),
        (request((TALK, ""), term="undated"), "set the term's dates first"),
    ],
)
def test_invalid_meetings_are_refused_without_an_event(campus, command, problem):
    batch_count = len(campus.batches)
    result = campus.do(command)
    assert (result.status, result.code) == ("INVALID", "BAD_FIELD")
    assert result.reason.startswith("elsewhere (fuera) ") and problem in result.reason
    assert len(campus.batches) == batch_count


def test_field_is_ignored_unless_the_request_is_accepted_in_advance(campus):
    proposal = campus.do(request((TALK, ""), accept=False))
    assert isinstance(proposal, Proposal) and proposal.classrooms == ("A2",)


def test_field_is_ignored_for_a_requester(campus):
    campus.set_rules(without_approval=("A1",))
    dates = on(TALK, LATER_TALK, "2031-04-22 10:00-12:00")
    assert campus.do(request((TALK, ""), fit=dates, attribution=EVA, by_name=True)).code == "NOT_FREE"


@pytest.mark.parametrize("fit", [TUESDAYS, on(FIRST_MEETING, TALK, LATER_TALK, seats=30)], ids=["series", "dates"])
def test_retry_gets_the_same_result_even_after_an_amendment(campus, fit):
    command = request((TALK, "A2"), fit=fit)
    result = campus.do(command)
    batch_count = len(campus.batches)
    assert campus.do(command) == campus.do(command._replace(elsewhere=())) == result
    assert len(campus.batches) == batch_count
    campus.correct(amendments=(Amendment(1, "class", seats=35),))
    assert campus.do(command).status == "ACCEPTED"
    assert campus.do(command._replace(fit=fit._replace(seats=31))).code == "CONFLICT"


def test_id_is_not_reusable_for_days_outside_the_first_request(campus):
    campus.do(request((TALK, "A2")))
    assert campus.do(request(fit=TUESDAYS._replace(first="2031-04-08"))).code == "CONFLICT"


def test_coordinator_books_around_a_date_although_the_past_is_locked(campus):
    campus.set_rules(lock_past=True)
    campus.set_log_time("2031-03-12 09:30")
    assert campus.do(request((TALK, ""), attribution=COORDINATOR)).status == "ACCEPTED"
    assert min(rooms_by_date(campus)) == "2031-03-18"
    assert exceptions(campus) == {"2031-04-01": ""}


def reschedule(campus, *unplaced):
    """Move a class to Tuesdays, when both its rooms are taken for TALK and LATER_TALK."""
    campus.book("class", weekly("MO 10:00-12:00", seats=30), room="A1")
    campus.book("later talk", on(LATER_TALK), room="A1")
    campus.book("rival", on(TALK, LATER_TALK), room="A2")
    amendment = Amendment(1, "class", hours=TUESDAYS.hours, unplaced=tuple(map(parse_dated_span, unplaced)))
    return campus.correct(amendments=(amendment,), allow_unplaced=True)


def test_amendment_leaves_only_the_named_meetings_without_a_room(campus):
    reschedule(campus, TALK, LATER_TALK, FIRST_MEETING)
    assert exceptions(campus) == {"2031-04-01": "", "2031-04-15": ""}


@pytest.mark.parametrize(
    ("unplaced", "code", "problem"),
    [
        ([], "NOT_FREE", "no other room"),
        ([TALK], "NOT_FREE", "no other room"),
        ([TALK, LATER_TALK, "2031-04-07 10:00-12:00"], "BAD_FIELD", "2031-04-07 10:00-12:00, which is no meeting"),
        ([f"2031-04-{day:02} 10:00-12:00" for day in range(1, 30, 7)], "BAD_FIELD", "more than a third of the dates"),
    ],
)
def test_amendment_is_refused_unless_it_names_few_and_all_such_meetings(campus, unplaced, code, problem):
    result = reschedule(campus, *unplaced)
    assert result.code == code and problem in result.reason
    assert not campus.booking("class").revision_seqs
