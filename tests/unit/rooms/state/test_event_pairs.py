"""Applying a proposal and its confirmation in one step gives the same log and state as applying them one by one."""

from random import Random
from types import SimpleNamespace

import pytest

from es.codec import GENESIS_HASH, BatchBuilder
from es.machine import EventNotApplicable
from es.replication.application_runner import ApplicationRunner
from es.replication.fold import Fold
from projections.rooms import events
from projections.rooms.commands import Answer, Release, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import DIRECTORY_LEVEL, MOMENTS_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import ATTRIBUTED, STAMPED
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.holds import Holds


class EventByEvent(RoomsMachine):
    """A subclass, which does not inherit the shortcut."""


def commands(seed):
    random = Random(seed)
    for number in range(200):
        start = random.randrange(8, 12)
        hours = parse_meeting_times(
            [f"MO {start:02}:{random.choice(['00', '30'])}-{start + random.randint(1, 3):02}:00"]
        )
        requirements = random.choice(
            [
                None,
                Requirements(hours=hours),
                Requirements(hours=hours, weeks=random.randint(1, 7)),
                Requirements(hours=hours, details=(("title", "Cálculo"),), origin=(("key", str(number)),)),
            ]
        )
        faculty_id, counts = random.randint(1, 2), (random.randint(1, 9), random.randint(0, 3))
        yield Reserve(
            f"t{number // 2}", faculty_id, "F", 1, "P", "T", *counts, fit=requirements, accept=random.random() < 0.7
        )
        earlier_id = f"t{random.randint(0, number // 2)}"
        yield random.choice([Answer(earlier_id, faculty_id, True), Release(earlier_id, faculty_id, "operator", "x")])


def at_level(level, all_commands):
    """Return the commands as an import sends them, so that their events get an attribution or a stamp."""
    if level is None:
        return list(all_commands)
    attribution = Attribution("ana", COMMAND, import_id="import-1")
    attributed_commands = [command._replace(attribution=attribution) for command in all_commands]
    return [ChangeDirectory("raise", FormatLevelRaised(level), "operator"), *attributed_commands]


def decide_all(machine_type, all_commands):
    node = SimpleNamespace(fold=Fold([machine_type(default_catalog())]), out=[])
    runner, builder = ApplicationRunner(node), BatchBuilder(1, 1, GENESIS_HASH, 1)
    for command in all_commands:
        runner.decide(builder, None, NAME, command, 1)
    assert not node.out
    return node.fold, builder


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("level", [None, DIRECTORY_LEVEL, MOMENTS_LEVEL])
def test_primary_and_backup_match_a_machine_without_the_shortcut(seed, level):
    all_commands = at_level(level, commands(seed))
    expected, expected_builder = decide_all(EventByEvent, all_commands)
    primary, builder = decide_all(RoomsMachine, all_commands)
    assert builder.seal() == expected_builder.seal()
    backup = primary.fresh()
    backup.apply(builder.seal())
    for fold in (primary, backup):
        assert (fold.seq, fold.to_plain()) == (expected.seq, expected.to_plain())
        assert fold.machines[NAME].inventory.to_plain() == expected.machines[NAME].inventory.to_plain()


@pytest.mark.parametrize(
    ("level", "version"), [(None, 1), (DIRECTORY_LEVEL, ATTRIBUTED + 1), (MOMENTS_LEVEL, STAMPED + 1)]
)
def test_request_accepted_in_advance_creates_no_hold(monkeypatch, level, version):
    monkeypatch.delattr(Holds, "add_hold")
    request = Reserve("t", 1, "F", 1, "P", "T", 2, 1, accept=True)
    primary, builder = decide_all(RoomsMachine, at_level(level, [request]))
    assert builder.entries[-1].version == version
    primary.fresh().apply(builder.seal())
    assert primary.machines[NAME].inventory.terms["T"].confirmed.bit_count() == 3


def test_pair_that_takes_an_allocated_room_halts_at_its_first_event():
    primary, builder = decide_all(RoomsMachine, [Reserve("t", 1, "F", 1, "P", "T", 2, 1, accept=True)])
    reserved, confirmed = builder.entries[-2:]
    assert reserved.type == events.Reserved.__name__
    for entry in (reserved, confirmed):
        builder.add(NAME, entry._replace(request_id="other")[2:])
    with pytest.raises(EventNotApplicable, match=rf"event {primary.seq + 1} .*'Reserved'.*not conserved"):
        primary.fresh().apply(builder.seal())
