"""Deliberate bugs (mutants) in the rule that replaces a stuck primary (R21)."""

from es.replication.backup import BackupRole
from es.replication.stuck_primary import StuckPrimaryDetector
from es.testing.mutants import Mutant

STUCK_PRIMARY_MUTANTS: dict[str, Mutant] = {
    "stuck primary kept": Mutant(
        "R21",
        "the witness refuses every takeover while it receives the primary's heartbeats",
        ((StuckPrimaryDetector, "permits_takeover", lambda *_: False),),
    ),
    "wait not doubled": Mutant(
        "R21",
        "useless takeovers follow each other at the initial wait",
        ((StuckPrimaryDetector, "on_takeover", lambda _self: None),),
    ),
    "blocked commit ignored": Mutant(
        "R21",
        "a backup never suspects a primary whose beacons arrive",
        ((BackupRole, "is_primary_stuck", False),),
    ),
}
