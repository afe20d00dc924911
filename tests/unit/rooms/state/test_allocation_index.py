"""A command reads only the bookings that it concerns, and the index finds what a full scan would."""

import click
import msgpack
import pytest

from projections.rooms.commands import CloseTerm, SetTermDates
from projections.rooms.decisions import corrections
from projections.rooms.decisions.room_users import collisions, collisions_in_rooms
from projections.rooms.domain.catalog import ALL_ROOMS, positions_in
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.state import outcomes
from tests.bench.pauses import Campus, admin, check_request_types
from tests.unit.rooms.dated_histories import DatedHistory, RunningTermHistory


def build_campus(sections, variant):
    campus = Campus(sections, variant)
    for command in campus.setup_commands():
        campus.execute(command)
    return campus


@pytest.fixture(scope="module")
def campus():
    return build_campus(1_500, "late")


@pytest.mark.slow
def test_commands_unpack_only_the_bookings_that_they_concern(campus, monkeypatch):
    unpack, unpacked = outcomes.unpack, set()
    monkeypatch.setattr(outcomes, "unpack", lambda data: unpacked.add(data) or unpack(data))
    snapshot = campus.machine.to_plain()
    for name, command, is_accepted in campus.cases():
        if len(getattr(command, "changes", ())) > 1 or getattr(command, "amendments", ()):
            continue
        copy = Campus(campus.sections, campus.variant)
        copy.machine.restore(snapshot)
        copy.seq = campus.seq
        unpacked.clear()
        copy.execute(command, is_accepted)
        assert len(unpacked) <= 2, name


@pytest.mark.slow
def test_oversized_correction_is_refused_before_rooms_are_sought(campus, monkeypatch):
    [case] = [case for case in campus.cases() if case.name == "1,400 amendments, refused"]
    monkeypatch.setattr(corrections, "FreeRooms", lambda _: pytest.fail("the correction was tried"))
    assert "too many changes" in campus.execute(case.command, is_accepted=False).answer.reason


@pytest.mark.slow
def test_benchmark_has_a_case_for_every_request_type(campus):
    check_request_types(campus.cases())
    with pytest.raises(click.ClickException, match="CloseRequest"):
        check_request_types([case for case in campus.cases() if type(case.command) is not CloseTerm])


@pytest.mark.slow
@pytest.mark.parametrize("history_type", [DatedHistory, RunningTermHistory])
@pytest.mark.parametrize("seed", range(4))
def test_searches_agree_with_a_full_scan(history_type, seed):
    state = history_type(seed).play(60).driver.machine.inventory
    for term in state.terms.values():
        allocations = list(state.allocations(term))
        for room in positions_in(term.catalog.every):
            expected = [each for each in allocations if term.catalog.mask(each.positions) >> room & 1]
            assert list(state.allocations(term, 1 << room)) == expected
        by_age = sorted(state.confirmed_outcomes(term), key=lambda item: item[1].seq)
        latest = {(key[0], outcome.program_id): (key, outcome) for key, outcome in by_age}
        for program in state.programs:
            assert state.latest_allocation(term, program) == latest.get(program)


def test_collisions_in_many_rooms_are_listed_as_a_full_scan_would():
    campus = build_campus(240, "weekly")
    campus.execute(admin(SetTermDates, "2027-06-07", "2027-07-30", term="summer"))
    for number in range(479, 240, -10):
        campus.execute(campus.section(number)._replace(term="summer"))
    state, calendar = campus.machine.inventory, TermCalendar.from_plain("2027-05-03", "2027-07-30")

    found = list(collisions(state, state.terms["summer"], calendar))
    assert found == list(collisions_in_rooms(state, state.terms["summer"], calendar, ALL_ROOMS))
    assert len({collision.room for collision in found}) == 12


def test_stored_outcomes_sort_by_seq_without_unpacking():
    seqs = [1, 127, 128, 255, 256, 65_535, 65_536, 2**32 - 1, 2**32, 2**32 + 1]
    stored = [
        msgpack.packb(outcomes.TransactionOutcome(outcomes.CONFIRMED, seq, 2**33 - seq, 1, 1, 0, False)) for seq in seqs
    ]
    assert sorted(stored[1::2] + stored[::2], key=outcomes.completion_order) == stored
