"""A booking and its timeline, as of any event."""

from collections import Counter

import pytest

from es.log.snapshot import catch_up
from projections.rooms.history.store import RequestHistory
from tests.replay.kept_logs import open_stored_log
from tests.unit.rooms.dated_histories import RunningTermHistory

VALUES = (
    "number", "name", "program", "state", "reported_state", "answered_seq", "confirmed_seq", "ended_seq",
    "cancelled_seq", "revision_seqs", "requirements", "rooms", "placements", "past_placements", "calendar",
)  # fmt: skip


def values_of(booking):
    steps = [(step.seq, step.kind, step.actor, step.reason, step.moves) for step in booking.timeline()]
    return [getattr(booking, name) for name in VALUES], steps


def stored_history(name):
    history = RequestHistory()
    with open_stored_log(name) as log:
        catch_up(history, log, log.commit_seq())
    return history


def all_bookings(history):
    return [booking for term in history.terms for booking in history.bookings(term)]


@pytest.mark.parametrize("seed", range(3))
def test_booking_at_an_earlier_event_is_what_the_history_showed_then(seed):
    played = RunningTermHistory(seed).play(40)
    earlier = RequestHistory()
    for batch in played.driver.batches:
        earlier.apply(batch)
        for booking in all_bookings(earlier):
            assert values_of(played.history.booking_by_number(booking.number, at=earlier.seq)) == values_of(booking)


def test_timeline_has_each_event_of_a_reinstated_booking():
    history = stored_history("rooms-people")
    [booking] = history.bookings_with_id("genetics")
    steps = booking.timeline()
    release = next(step for step in steps if step.kind == "Released")
    reinstatement = next(step for step in steps if step.kind == "Reinstated")

    assert [step.kind for step in steps[:2]] == ["Reserved", "Confirmed"]
    assert (release.before.state, release.after.state, release.import_id) == ("confirmed", "released", "import 1")
    assert (reinstatement.before.state, reinstatement.after.state) == ("released", "confirmed")
    assert release.effect().removed == reinstatement.effect().added != []
    assert (booking.name, booking.at(booking.number).name) == ("Genética I", booking.registered_names[0])


@pytest.mark.parametrize("name", ["rooms-bookings", "rooms-people", "rooms-cancelled"])
def test_steps_of_all_events_are_the_steps_of_all_timelines_also_after_a_snapshot(name):
    history, restored = stored_history(name), RequestHistory()
    restored.restore(history.to_plain())
    restored.seq = history.seq
    timelines = Counter(
        (step.seq, booking.number)
        for booking in all_bookings(history)
        for step in booking.timeline()
        if step.kind != "TermClosed"
    )
    for each in (history, restored):
        steps = [step for seq in range(1, each.seq + 1) for step in each.steps_at(seq)]
        assert Counter((step.seq, step.after.number) for step in steps) == timelines
