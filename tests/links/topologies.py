"""The fault scenarios ("topologies") to test, with their expected behavior (docs/internals/replication.md)."""

from collections.abc import Iterator
from itertools import permutations
from typing import Final

from ops.lab.drills.fault_trial import ExpectedBehavior, FaultScenario
from ops.lab.drills.faults import CutLinks, FaultTarget, KillProcess, PauseProcess, bidirectional_links
from tests.links.faults import ClockJump, Flap, Impair, KillAtCall, NoDescriptors, Throttle
from tests.links.packets import Impairment

PRIMARY, BACKUP, WITNESS, CLIENTS = FaultTarget.PRIMARY, FaultTarget.BACKUP, FaultTarget.WITNESS, FaultTarget.CLIENTS
FACULTY, EVERYONE = FaultTarget.FACULTY, FaultTarget.EVERYONE

HOUR_S: Final = 3_600
FLAP_MS: Final = 350
LONG_MS: Final = 40_000
"""Long enough for the kernel's TCP retries to back off to twice a minute."""


def _topologies() -> Iterator[FaultScenario]:
    yield from _links_between_two()
    yield from _hosts_cut_off()
    yield from _bad_links()
    yield from _processes()
    yield from _clocks()


def _links_between_two() -> Iterator[FaultScenario]:
    yield FaultScenario(
        "primary-backup", (CutLinks(bidirectional_links(PRIMARY, BACKUP)),), ExpectedBehavior.ALONE, BACKUP
    )
    for source, target in permutations((PRIMARY, BACKUP)):
        yield FaultScenario(f"{source}-to-{target}", (CutLinks(((source, target),)),), ExpectedBehavior.ALONE, BACKUP)
    for server in (PRIMARY, BACKUP):
        yield FaultScenario(
            f"{server}-witness", (CutLinks(bidirectional_links(server, WITNESS)),), ExpectedBehavior.UNDISTURBED
        )
        for source, target in permutations((server, WITNESS)):
            yield FaultScenario(f"{source}-to-{target}", (CutLinks(((source, target),)),), ExpectedBehavior.UNDISTURBED)
    yield FaultScenario("primary-clients", (CutLinks(bidirectional_links(PRIMARY, CLIENTS)),), ExpectedBehavior.WAITS)
    for source, target in permutations((PRIMARY, CLIENTS)):
        yield FaultScenario(f"{source}-to-{target}", (CutLinks(((source, target),)),), ExpectedBehavior.WAITS)
    yield FaultScenario(
        "backup-clients", (CutLinks(bidirectional_links(BACKUP, CLIENTS)),), ExpectedBehavior.UNDISTURBED
    )


def _hosts_cut_off() -> Iterator[FaultScenario]:
    expected_by_role = {
        PRIMARY: ExpectedBehavior.TAKEOVER,
        BACKUP: ExpectedBehavior.ALONE,
        WITNESS: ExpectedBehavior.UNDISTURBED,
    }
    for role, expected in expected_by_role.items():
        minority = None if role is WITNESS else role
        yield FaultScenario(f"{role}-cut-off", (CutLinks(bidirectional_links(role, EVERYONE)),), expected, minority)
        yield FaultScenario(f"{role}-mute", (CutLinks(((role, EVERYONE),)),), expected, minority)
    yield FaultScenario("backup-deaf", (CutLinks(((EVERYONE, BACKUP),)),), ExpectedBehavior.ALONE, BACKUP)
    yield FaultScenario("witness-deaf", (CutLinks(((EVERYONE, WITNESS),)),), ExpectedBehavior.UNDISTURBED)
    yield FaultScenario(
        "backup-cut-off-long",
        (CutLinks(bidirectional_links(BACKUP, EVERYONE)),),
        ExpectedBehavior.ALONE,
        BACKUP,
        LONG_MS,
    )
    # Whether the primary's shrink request reaches the witness depends on what TCP sends without acknowledgements.
    yield FaultScenario("primary-deaf", (CutLinks(((EVERYONE, PRIMARY),)),), ExpectedBehavior.SAFE, PRIMARY)
    yield FaultScenario(
        "primary-with-clients",
        (CutLinks((*bidirectional_links(PRIMARY, BACKUP), *bidirectional_links(PRIMARY, WITNESS))),),
        ExpectedBehavior.TAKEOVER,
        PRIMARY,
    )
    servers_apart = (
        *bidirectional_links(PRIMARY, BACKUP),
        *bidirectional_links(PRIMARY, WITNESS),
        *bidirectional_links(BACKUP, WITNESS),
    )
    yield FaultScenario("all-apart", (CutLinks(servers_apart),), ExpectedBehavior.WAITS, PRIMARY)


def _bad_links() -> Iterator[FaultScenario]:
    yield FaultScenario(
        "flapping-primary-backup",
        (Flap(CutLinks(bidirectional_links(PRIMARY, BACKUP)), FLAP_MS),),
        ExpectedBehavior.SAFE,
    )
    yield FaultScenario(
        "flapping-primary", (Flap(CutLinks(bidirectional_links(PRIMARY, EVERYONE)), FLAP_MS),), ExpectedBehavior.SAFE
    )
    yield FaultScenario("loss", (Impair(Impairment(loss=0.1)),), ExpectedBehavior.SAFE)
    yield FaultScenario("delay", (Impair(Impairment(delay_ms=200)),), ExpectedBehavior.SAFE)
    yield FaultScenario("jitter", (Impair(Impairment(jitter_ms=200)),), ExpectedBehavior.SAFE)
    yield FaultScenario("duplicates", (Impair(Impairment(duplicates=0.2)),), ExpectedBehavior.SAFE)
    all_impairments = Impairment(loss=0.05, duplicates=0.05, delay_ms=20, jitter_ms=100)
    yield FaultScenario("loss-duplicates-jitter", (Impair(all_impairments),), ExpectedBehavior.SAFE)


def _processes() -> Iterator[FaultScenario]:
    yield FaultScenario("primary-paused-briefly", (PauseProcess(PRIMARY, 100, 1_000),), ExpectedBehavior.SAFE)
    yield FaultScenario("primary-paused", (PauseProcess(PRIMARY, 4_000, 30_000),), ExpectedBehavior.TAKEOVER)
    yield FaultScenario("backup-paused", (PauseProcess(BACKUP, 4_000, 30_000),), ExpectedBehavior.ALONE)
    yield FaultScenario("witness-paused", (PauseProcess(WITNESS, 100, 30_000),), ExpectedBehavior.UNDISTURBED)
    yield FaultScenario("faculty-paused", (PauseProcess(FACULTY, 100, 30_000),), ExpectedBehavior.UNDISTURBED)
    yield FaultScenario("primary-killed", (KillProcess(PRIMARY),), ExpectedBehavior.TAKEOVER)
    for call in ("fdatasync", "pwrite64", "sendto"):
        yield FaultScenario(f"primary-killed-at-{call}", (KillAtCall(PRIMARY, call),), ExpectedBehavior.TAKEOVER)
        yield FaultScenario(f"backup-killed-at-{call}", (KillAtCall(BACKUP, call),), ExpectedBehavior.ALONE)
    yield FaultScenario("witness-killed-at-sendto", (KillAtCall(WITNESS, "sendto"),), ExpectedBehavior.UNDISTURBED)
    for role in (PRIMARY, BACKUP, WITNESS, FACULTY):
        yield FaultScenario(f"{role}-throttled", (Throttle(role),), ExpectedBehavior.DEGRADED)
        yield FaultScenario(f"{role}-without-descriptors", (NoDescriptors(role),), ExpectedBehavior.DEGRADED)


def _clocks() -> Iterator[FaultScenario]:
    for role in (PRIMARY, BACKUP, WITNESS):
        for ahead_s, direction in ((HOUR_S, "ahead"), (-HOUR_S, "back")):
            yield FaultScenario(f"{role}-clock-{direction}", (ClockJump(role, ahead_s),), ExpectedBehavior.UNDISTURBED)
    for ahead_s, direction in ((HOUR_S, "ahead"), (-HOUR_S, "back")):
        faults = (ClockJump(BACKUP, ahead_s), KillProcess(PRIMARY))
        yield FaultScenario(f"backup-clock-{direction}-takeover", faults, ExpectedBehavior.TAKEOVER)


TOPOLOGIES: Final = {topology.name: topology for topology in _topologies()}
