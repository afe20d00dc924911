"""The corrections that commands and pages build, and how their effects are described."""

import random
from datetime import date, timedelta

import pytest

from ops.services.bookings.correction_effects import applied_effects, require_previewed_outcome, with_alternative_room
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder, find_concurrent_changes, room_search
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.text.corrections import section_state_in_words
from ops.text.effects import effects_in_words
from projections.rooms.commands import NOT_FREE, Amendment, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.unit.ops.commands.rooms.fall_changes import EN, ES, tried
from tests.unit.rooms.fall_campus import MO_WE, FallCampus, october

TWO_WEEKS = CorrectionScope(october(12), october(23))


def term(campus, scope=CorrectionScope()):  # noqa: B008
    return CorrectionBuilder(campus.history, campus.command(), scope)


def done(campus, command):
    """Apply a correction, and return the lines that describe it."""
    answer = campus.do(command)
    assert isinstance(answer, TermChangeResult), answer
    effects = applied_effects(campus.history, command, campus.batches[-1].last_seq)
    return [f"{effect.name}: {text}" for effect in effects for text in effects_in_words(effect, EN)]


def meetings(campus):
    query = campus.query
    return sorted(
        (meeting.day, meeting.start, meeting.section.program, meeting.room or "")
        for meeting in query.meetings(query.sections)
    )


def reopened(campus, rooms, scope=CorrectionScope()):  # noqa: B008
    corrections = term(campus, scope)
    return done(campus, corrections.reopen(rooms)._replace(changes=moves_back_to_reopened_rooms(corrections, rooms)))


def test_closure_lists_sections_with_dates_and_unplaced_sections_first():
    campus = FallCampus(60, 40)
    campus.book("Zoology", "TU 08:00-10:00", seats=50)
    campus.book("Biology", *MO_WE)
    campus.book("Algebra", *MO_WE)
    close = term(
        campus, CorrectionScope(october(12), october(21), parse_meeting_times(["MO 09:00-09:30", "TU 09:00-09:30"]))
    )
    assert done(campus, close.close(["a-1"], move=True)._replace(allow_unplaced=True)) == [
        "Algebra: no room, October 12 and October 19",
        "Zoology: no room, October 13 to 20",
    ]


def test_a_swap_of_one_meeting_leaves_the_others():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", *MO_WE)
    swap = term(campus, CorrectionScope(october(12), october(12), parse_meeting_times(["MO 09:00-10:00"]))).swap(
        "A-1", "A-2"
    )
    assert done(campus, swap) == ["Algebra: A-2 instead of A-1, October 12", "Biology: A-1 instead of A-2, October 12"]
    assert campus.days_in("Algebra", "A-2") == campus.days_in("Biology", "A-1") == [october(12)]


def test_when_option_selects_sections_by_meeting_and_moves_all_their_meetings():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    done(campus, term(campus, CorrectionScope(hours=parse_meeting_times(MO_WE[:1]))).move("A-1", "A-2"))
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "unused_at_hours"):
        term(campus).move("A-1", "A-3", parse_meeting_times(MO_WE[:1]))
    done(campus, term(campus).move("A-1", "A-3", parse_meeting_times(["WE 09:00-09:30"])))
    assert {(day.weekday(), room) for day, _, _, room in meetings(campus)} == {(0, "A-2"), (2, "A-3")}


@pytest.mark.parametrize(
    ("scope", "message"),
    [
        (CorrectionScope(None, october(12), today=october(13)), "the end date, 2026-10-12, is over"),
        (CorrectionScope(date(2027, 10, 12)), "2027-10-12 is not within the term, 2026-08-31 to 2026-12-18"),
        (CorrectionScope(october(23), october(12)), "the end date, 2026-10-12, is before the start date, 2026-10-23"),
        (
            CorrectionScope(october(12), date(2027, 1, 5)),
            "2027-01-05 is not within the term, 2026-08-31 to 2026-12-18; did you mean",
        ),
        (
            CorrectionScope(october(13), october(13), parse_meeting_times(MO_WE[1:])),
            "do not include; did you mean 2026-10-14?",
        ),
        (
            CorrectionScope(date(2026, 9, 7), date(2026, 9, 7)),
            "room A-1 has no meeting at these times; did you mean 2026-09-09?",
        ),
    ],
)
def test_dates_that_select_nothing_are_refused_in_both_languages(scope, message):
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    with pytest.raises(InvalidCorrection) as raised:
        term(campus, scope).move("A-1", None)
    assert message in raised.value.text(EN) != raised.value.text(ES)


def test_displaced_sections_return_only_on_the_reopened_dates_unless_moved_by_hand():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    done(campus, term(campus, TWO_WEEKS).close(["A-1"], move=True))
    done(campus, term(campus, CorrectionScope(october(21), october(21))).move("A-2", "A-3"))
    assert reopened(campus, ["A-1"], CorrectionScope(october(19), october(23))) == [
        "Algebra: A-1 instead of A-2, October 19"
    ]
    assert campus.days_in("Algebra", "A-3") == [october(21)]
    assert campus.days_in("Algebra", "A-2") == [october(12), october(14)]


def test_a_meeting_does_not_return_to_a_room_that_is_partly_taken_or_still_closed():
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE, "FR 08:00-10:00")
    hours = parse_meeting_times(["MO 09:00-10:00", "WE 09:00-10:00", "FR 09:00-10:00"])
    done(campus, term(campus, CorrectionScope(hours=hours)).close(["A-1"], move=True))
    assert campus.book("Biology", "MO 08:00-09:00") == ("A-1",)
    reopened(
        campus,
        ["A-1"],
        CorrectionScope(hours=parse_meeting_times(["MO 09:00-10:00", "WE 09:00-09:30", "FR 09:00-10:00"])),
    )
    assert {day.weekday() for day in campus.days_in("Algebra", "A-1")} == {4}


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_previews_are_applied_exactly_and_reopening_restores_every_meeting(seed):
    rng, campus = random.Random(seed), FallCampus(30, 40, 50, 60)
    for number in range(12):
        start = rng.choice((8, 9, 10))
        days = rng.sample(["MO", "TU", "WE"], rng.randint(1, 2))
        hours = [f"{day} {start:02}:00-{start + 1:02}:00" for day in days]
        campus.book(f"S{number}", *hours, seats=rng.choice((20, 35)), weeks=rng.choice(((), ("1-4",))))
    original, rooms = meetings(campus), rng.sample(["A-1", "A-2", "A-3"], 2)
    first = date(2026, 9, 1) + timedelta(rng.randrange(9))
    by_date = CorrectionScope(first, first + timedelta(12))
    by_hour = CorrectionScope(hours=parse_meeting_times(["MO 08:30-09:30"]))
    scope = rng.choice((CorrectionScope(), by_date, by_hour))
    close = term(campus, scope).close(rooms, move=True)._replace(allow_unplaced=True)
    preview = tried(campus, close)
    done(campus, require_previewed_outcome(close, preview))
    previewed = {
        (occurrence.day, occurrence.start, effect.name, move.to or "")
        for effect in preview.effects
        for move in effect.moved
        for occurrence in move.when.occurrences()
    }
    assert previewed == set(meetings(campus)) - set(original)
    reopened(campus, rooms)
    assert meetings(campus) == original


def test_displaced_section_can_be_given_a_smaller_room_during_or_after_a_closure():
    campus = FallCampus(60, 20)
    campus.book("Algebra", *MO_WE, seats=50)
    before = meetings(campus)
    close = term(campus, TWO_WEEKS).close(["A-1"], move=True)._replace(allow_unplaced=True)
    for command in (close, room_search(campus.command(), (1, "Algebra"))):
        preview = tried(campus, command)
        [section], alternatives = preview.effects, preview.alternatives
        assert [room.id for room in alternatives[1, "Algebra"]] == ["A-2"]
        assert done(campus, with_alternative_room(require_previewed_outcome(command, preview), section, "A-2"))[1:] == [
            "Algebra: over capacity in A-2"
        ]
        assert campus.days_in("Algebra", "A-2") == [october(12), october(14), october(19), october(21)]
        campus.undo()
        if command is close:
            assert meetings(campus) == before
            done(campus, close._replace(transaction_id="again"))


def test_a_previewed_amendment_gets_the_room_shown_or_changes_nothing():
    campus = FallCampus(30, 70, 80)
    campus.book("Algebra", *MO_WE)
    command = campus.command(amendments=(Amendment(1, "Algebra", 62, parse_meeting_times(["TU 08:00-10:00"])),))
    exact = require_previewed_outcome(command, tried(campus, command))
    assert campus.book("Biology", "TU 08:00-10:00", seats=65) == ("A-2",)
    assert campus.do(exact).code == NOT_FREE
    assert done(campus, require_previewed_outcome(command, tried(campus, command))) == [
        "Algebra: enrollment changed from 30 to 62",
        "Algebra: no longer meets Mon Wed 8:00–10:00, August 31 to December 16 (31 meetings), in A-1",
        "Algebra: now meets Tue 8:00–10:00, September 1 to December 15 (16 meetings), in A-3",
    ]


def test_conflict_reports_the_previewed_and_the_current_state():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    campus.book("Biology", *MO_WE)
    stale, seq = term(campus).swap("A-1", "A-2"), campus.history.seq
    done(campus, term(campus, TWO_WEEKS).move("A-1", "A-3"))
    [(previewed_state, now)] = find_concurrent_changes(campus.history, stale, seq)
    assert section_state_in_words(previewed_state, EN) == "A-1 (Mon Wed 8:00–10:00, 30 students)"
    assert "; A-3, October 12 to 21 (" in section_state_in_words(now, EN)
