"""Undoing an import: its plan, the reinstatement of released bookings, and what the history says afterwards."""

from datetime import date, datetime
from functools import partial

import pytest

from es.log.snapshot import restore_copy
from es.replication.fold import Fold
from ops.services.imports.import_undo import plan_undo
from ops.services.imports.term_for_import import read_import_history
from ops.text.import_undo import import_change_in_words, kept_meetings_in_words
from ops.text.reasons import ROW_MISSING
from ops.text.timeline import describe_lifecycle_steps
from ops.text.translations import get_translations
from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import NOT_FREE, OVERTAKEN, Change, CloseTerm, CorrectPlacements, Reinstate, Release
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times, week_mask
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of, with_stamp
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.import_changes import Obstacle, import_changes
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.undo import MeetingsEnded, UndoRefused, inverse_of, last_correction
from tests.export_reader.allocations import AllocationsFromExport
from tests.unit.rooms.attributed_campus import AttributedCampus
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, TERM, TODAY, on
from tests.unit.rooms.upgraded_campus import UpgradedCampus

IMPORT = Attribution(import_id="wrong list")
TUESDAY = parse_meeting_times(["TU 08:00-10:00"])


@pytest.fixture
def campus():
    """Return a campus on which `algebra` has A1 on Mondays, with a cancelled and a moved meeting."""
    campus = AttributedCampus()
    campus.book("algebra", seats=15)
    campus.amend("algebra", on("2027-03-29"), cancels=True)
    campus.move("algebra", "A1", "A2", on("2027-04-05"))
    return campus


def release(campus, name):
    campus.do(Release(name, 1, OPERATOR, ROW_MISSING, since=TODAY, by_import=True))
    return campus.batches[-1].last_seq


def plan(campus, import_id=IMPORT.import_id):
    state = Fold([campus.machine.fresh()])
    for batch in campus.batches:
        state.apply(batch)
    return plan_undo(state, import_changes(campus.history(), import_id), {1: OPERATOR})


def undo(campus, step_count=None, import_id=IMPORT.import_id):
    """Undo the import, or only take its first steps. Return the action or obstacle by transaction id."""
    undo_plan = plan(campus, import_id)
    with campus.acting_as(Attribution(undone_import_id=import_id)):
        for step in undo_plan.steps[:step_count]:
            assert step.refused_changes(campus.do(step.command)) == []
    assert check_rooms(campus.batches) == []
    return {change.transaction_id: change.obstacle or change.action for change in undo_plan.all_changes()}


def import_wrong_list(campus):
    """Release algebra and give its room away, move and reschedule the choir, and have a row denied."""
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
        campus.amend("choir", FROM_TODAY, hours=parse_meeting_times(["WE 08:00-10:00"]), seats=18)
        campus.move("choir", "A1", "A3", FROM_TODAY)
        assert campus.book("drawing", seats=15, **FROM_TODAY).classrooms == ("A1",)
        assert campus.book("ethics", hours=TUESDAY, seats=15, **FROM_TODAY).classrooms == ("A1",)
        campus.book("huge", seats=900, origin=Origin.of(Requirements(900)).to_stored())


@pytest.mark.parametrize("interrupted_after", range(6))
def test_undo_restores_every_meeting_even_if_it_was_interrupted(campus, interrupted_after):
    campus.book("choir", hours=TUESDAY, seats=15)
    before = {name: campus.meetings(name) for name in ("algebra", "choir")}
    import_wrong_list(campus)
    assert all(campus.meetings(name) != meetings for name, meetings in before.items())

    assert undo(campus, interrupted_after) == {
        "drawing": "withdraw",
        "ethics": "withdraw",
        "huge": "dismiss",
        "choir": "reverse",
        "algebra": "reinstate",
    }
    undo(campus)

    assert {name: campus.meetings(name) for name in before} == before
    assert campus.meetings("drawing") == campus.meetings("ethics") == []
    assert undo(campus) == {}
    assert len(read_import_history(campus.history(), TERM).withdrawn) == 3, "a later list may request them again"


def test_late_undo_changes_the_past_only_for_the_whole_term(campus):
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
    now = Moment(date(2027, 3, 16), 0)
    [whole] = import_changes(campus.history(), IMPORT.import_id, now, whole_term=True).changes
    assert (whole.at, whole.past[-1].day.day) == (None, 15)
    [late] = import_changes(campus.history(), IMPORT.import_id, now).changes
    assert (late.past, late.kept) == ((), whole.past)


def test_undo_of_a_late_reinstatement_restores_missed_meetings_only_on_request():
    campus = UpgradedCampus()
    released_seq = campus.release_by_import()
    campus.now = datetime.fromisoformat("2027-03-30 12:00")
    [change] = import_changes(campus.history(), "import", Moment.of(campus.now)).changes
    campus.reinstate(released_seq, change.at)
    history = campus.history()
    undo_last = partial(inverse_of, history, last_correction(history), "undo", OPERATOR, "typo")
    with pytest.raises(MeetingsEnded):
        undo_last(Moment.of(campus.now))
    assert undo_last().amendments


@pytest.mark.parametrize(("obstacle", "is_offered"), [(Obstacle.MEETINGS_ENDED, True), (Obstacle.ROOM_TAKEN, False)])
def test_whole_undo_is_offered_only_if_it_can_help(obstacle, is_offered):
    campus = UpgradedCampus()
    campus.release_by_import()
    [change] = import_changes(campus.history(), "import", Moment(date(2027, 3, 30), 0)).changes
    assert bool(kept_meetings_in_words([change._replace(obstacle=obstacle)], get_translations("en"))) == is_offered


def test_history_keeps_the_time_in_which_a_reinstated_booking_was_released(campus):
    confirmed_seq = campus.history().seq
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
        campus.book("drawing", seats=15, **FROM_TODAY)
    imported_seq = campus.history().seq
    undo(campus)
    history = RequestHistory()
    restore_copy(campus.history(), history)

    def occupants(seq):
        meetings = PlacementQuery(history, TERM, seq).meetings_on(date(2027, 3, 15))
        return [meeting.section.transaction_id for meeting in meetings]

    assert [occupants(seq) for seq in (confirmed_seq, imported_seq, history.seq)] == [
        ["algebra"],
        ["drawing"],
        ["algebra"],
    ]
    query = AllocationHistory(history)
    assert query.changes(TERM, confirmed_seq) == []
    assert [
        (change.allocation.transaction_id, change.change, change.changed_by)
        for change in query.changes(TERM, confirmed_seq, every_step=True)
    ] == [
        ("algebra", "released", OPERATOR),
        ("drawing", "added", "faculty:1"),
        ("drawing", "released", OPERATOR),
        ("algebra", "added", OPERATOR),
    ]
    [lifecycle] = RequestQuery(history).find_by_id("algebra")
    assert [step.sentence for step in describe_lifecycle_steps(history, lifecycle.number, get_translations("en"))][
        -2:
    ] == [
        "Operator (ana) released the rooms: its row is no longer in the imported file",
        "Operator (ana) reinstated the booking: the import was undone",
    ]
    exporter, exported = EventExporter(), AllocationsFromExport()
    for batch in campus.batches:
        for event in exporter.export_batch(batch):
            exported.apply_event(event)
    assert list(exported.all()) == list(query.all())


def test_all_week_booking_is_reinstated_after_another_had_its_room():
    campus = AttributedCampus()
    campus.book("office", hours=(), seats=60)
    with campus.acting_as(IMPORT):
        release(campus, "office")
        assert campus.book("store", hours=(), seats=60).classrooms == ("A3",)
    assert undo(campus) == {"store": "withdraw", "office": "reinstate"}
    history = campus.history()
    holders = history.room_occupants(history.terms[TERM], history.seq)
    assert [history.transaction_id(holder.row) for holder in holders] == ["office"]
    assert campus.book("late", hours=(), seats=60).status == "DENIED"


@pytest.mark.parametrize(("language", "word"), [("en", "closed"), ("es", "cerrada")])
def test_preview_does_not_call_a_closed_room_just_taken(campus, language, word):
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
    campus.correct(closes=("A2",), **on("2027-04-05"))
    [change] = plan(campus).skipped_changes
    assert word in import_change_in_words(change, get_translations(language))


@pytest.mark.parametrize(
    ("later_change", "left_alone"),
    [
        (
            lambda campus: campus.amend("ethics", on("2027-03-16"), cancels=True),
            {"ethics": "changed_since", "choir": "room_taken"},
        ),
        (lambda campus: campus.amend("choir", FROM_TODAY, seats=19), {"choir": "changed_since"}),
        (
            lambda campus: campus.amend("drawing", FROM_TODAY, seats=16),
            {"drawing": "changed_since", "algebra": "room_taken"},
        ),
        (lambda campus: campus.correct(closes=("A2",), **on("2027-04-05")), {"algebra": "room_taken"}),
        (lambda campus: campus.set_dates(TERM, "2027-02-22", "2027-04-08"), {"algebra": "term_changed"}),
        (
            lambda campus: campus.reserve(
                "again", 1, 0, term=TERM, accept=True, fit=Requirements(50, hours=MONDAY, group="algebra")
            ),
            {"algebra": "booked_again"},
        ),
    ],
)
def test_booking_that_was_changed_or_lost_its_room_is_left_alone(campus, later_change, left_alone):
    campus.book("choir", hours=TUESDAY, seats=15)
    import_wrong_list(campus)
    later_change(campus)
    before = {name: campus.meetings(name) for name in left_alone}
    outcome = undo(campus)
    actions = ("withdraw", "dismiss", "reverse", "reinstate")
    assert {name: result for name, result in outcome.items() if result not in actions} == left_alone
    assert len(outcome) == 5
    assert {name: campus.meetings(name) for name in left_alone} == before


@pytest.mark.parametrize(
    ("later_change", "outcome"),
    [
        (lambda campus: None, {"new": "withdraw", "algebra": "reinstate"}),
        (
            lambda campus: campus.book("guest", seats=15, **FROM_TODAY),
            {"new": "predecessor_blocked", "algebra": "room_taken"},
        ),
        (
            lambda campus: campus.amend("new", FROM_TODAY, seats=51),
            {"new": "changed_since", "algebra": "successor_stays"},
        ),
    ],
)
def test_replaced_section_ends_up_with_exactly_one_booking(campus, later_change, outcome):
    origin = Origin.of(Requirements(50))._replace(replaces=(campus.history().answered[0],))
    with campus.acting_as(IMPORT):
        campus.book("new", seats=50, origin=origin.to_stored(), **FROM_TODAY)
        release(campus, "algebra")
    later_change(campus)
    assert undo(campus) == outcome


def test_two_imports_are_undone_one_after_the_other(campus):
    campus.book("choir", hours=TUESDAY, seats=15)
    before = campus.meetings("choir")
    import_wrong_list(campus)
    with campus.acting_as(Attribution(import_id="second")):
        campus.amend("choir", FROM_TODAY, seats=19)
        campus.amend("ethics", FROM_TODAY, hours=parse_meeting_times(["FR 08:00-10:00"]))
    assert undo(campus, import_id="second") == {"choir": "reverse", "ethics": "reverse"}
    assert set(undo(campus).values()) == {"withdraw", "dismiss", "reverse", "reinstate"}
    assert (campus.meetings("choir"), campus.meetings("ethics")) == (before, [])


def test_swap_of_rooms_is_reversed_although_another_booking_cannot_return(campus):
    for name in ("choir", "dance"):
        campus.book(name, hours=TUESDAY, seats=15)
    before = campus.meetings("choir"), campus.meetings("dance")
    with campus.acting_as(IMPORT):
        swap = Change(1, "choir", "A1", "A2"), Change(1, "dance", "A2", "A1")
        campus.do(CorrectPlacements("swap", TERM, OPERATOR, "list", changes=swap))
        campus.move("algebra", "A1", "A3", FROM_TODAY)
    campus.book("guest", seats=15, **FROM_TODAY)
    assert undo(campus) == {"algebra": "room_taken", "choir": "reverse", "dance": "reverse"}
    assert (campus.meetings("choir"), campus.meetings("dance")) == before


def test_denials_that_the_import_dismissed_or_replaced_need_a_decision_again(campus):
    for name in ("huge", "vast"):
        campus.book(name, seats=900, origin=Origin.of(Requirements(900)).to_stored())
    before = open_denials(campus.history(), TERM)
    with campus.acting_as(IMPORT):
        campus.do(CorrectPlacements("missing", TERM, OPERATOR, ROW_MISSING, dismisses=((1, "huge"),)))
        origin = Origin.of(Requirements(15))._replace(replaces=(campus.history().decided[before[1]],))
        campus.book("smaller", seats=15, origin=origin.to_stored())
    assert (len(before), open_denials(campus.history(), TERM)) == (2, [])
    imported = campus.history().booking(before[0])
    undo(campus)
    assert open_denials(campus.history(), TERM) == before
    assert campus.history().booking(before[0], imported.seq).dismissed_seq == imported.dismissed_seq > 0


def test_later_exam_does_not_keep_a_section_from_being_reinstated(campus):
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
    exam = Requirements(50, hours=TUESDAY, group="algebra", weeks=week_mask([6]))
    assert campus.reserve("exam", 1, 0, term=TERM, accept=True, fit=exam).status == "ACCEPTED"
    assert undo(campus) == {"algebra": "reinstate"}


def test_only_the_named_release_can_be_reversed(campus):
    older_seq = release(campus, "algebra")
    campus.book("choir", hours=TUESDAY, seats=60)
    with campus.acting_as(IMPORT):
        seq = release(campus, "choir")
    assert campus.do(Reinstate("choir", 1, OPERATOR, "undo", older_seq)).code == OVERTAKEN
    campus.book("guest", hours=TUESDAY, seats=60, **FROM_TODAY)
    assert campus.do(Reinstate("choir", 1, OPERATOR, "undo", seq)).code == NOT_FREE
    assert campus.events("Reinstated") == []


@pytest.mark.parametrize(
    ("name", "actor", "rule"),
    [("algebra", OPERATOR, "double-grant"), ("guest", OPERATOR, "one-outcome"), ("algebra", "faculty:2", "actor")],
)
def test_audit_finds_a_reinstatement_that_breaks_a_rule(campus, monkeypatch, name, actor, rule):
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
    campus.book("guest", seats=15, **FROM_TODAY)
    monkeypatch.setattr(campus.machine, "evolve", lambda *_: None)  # the servers would halt at a forged event
    campus.commit(events.NAME, with_stamp(event_of(events.Reinstated(1, "forged"), actor, name), day=TODAY))
    assert check_rooms(campus.batches)[0].rule == rule


def test_unknown_import_and_closed_term_are_refused(campus):
    with pytest.raises(UndoRefused, match="no change of an import"):
        plan(campus)
    with campus.acting_as(IMPORT):
        release(campus, "algebra")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    with pytest.raises(UndoRefused, match="was closed"):
        plan(campus)
