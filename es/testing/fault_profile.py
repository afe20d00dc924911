"""Fault profiles: which faults a schedule injects, and how often."""

import random
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any

RATES = ("loss", "duplication", "slow", "fsync_stall")
"""Names of the profile's probability fields, which `FaultProfile.without_rates` can set to zero."""


@dataclass(slots=True, frozen=True)
class FaultProfile:
    """Fault rates and durations. Probabilities are per message or per write; `*_every_ms` are mean intervals."""

    loss: float = 0.02
    duplication: float = 0.02
    slow: float = 0.04
    """The probability that a message is delayed."""
    slow_ms_max: int = 400
    fsync_stall: float = 0.004
    fsync_stall_ms_max: int = 1_500
    fault_every_ms: int = 500
    pause_ms_max: int = 2_000
    down_ms_max: int = 1_500
    cut_ms_max: int = 1_500
    leave_every_ms: int = 0
    """Mean interval between planned switchovers or graceful shutdowns. 0 disables them."""

    weights: tuple[tuple[str, int], ...] = (
        ("crash", 4),
        ("pause", 3),
        ("pause in a turn", 2),
        ("cut", 4),
        ("one-way cut", 3),
        ("isolate", 3),
        ("power cut", 3),
        ("crash in takeover", 1),
        ("witness crash", 1),
        ("clock jump", 1),
        ("wipe", 3),
        ("write error", 2),
        ("damage", 2),
        ("lying disk", 3),
        ("isolate with readers", 3),
        ("one stays down", 2),
        ("witness pause", 2),
    )
    gone_every_ms: int = 0
    """Mean interval between signals, mostly false, that the primary's process has ended (R5). 0 disables them."""
    min_copies: int = field(default=1, compare=False)
    """The servers' setting (R20). It is no fault, so a profile can equal `CALM` with any value."""
    reserve: str | None = field(default=None, compare=False)
    """The name of the reserve (R22), which is a setting like `min_copies`."""
    wrong_clock_every_ms: int = 0
    """Mean interval between takeovers by a backup whose wall clock is wrong by days (R13). 0 disables them."""

    @property
    def kinds(self) -> tuple[str, ...]:
        """The names of all fault kinds in this profile."""
        return tuple(kind for kind, _ in self.weights)

    def without_rates(self, names: Iterable[str]) -> FaultProfile:
        """Return a copy of the profile with the named fault rates (see `RATES`) set to zero."""
        zeros: dict[str, Any] = dict.fromkeys(names, 0.0)
        assert zeros.keys() <= set(RATES)
        return replace(self, **zeros)

    @staticmethod
    def randomized(seed: int) -> FaultProfile:
        """Return a random profile for `seed`.

        Varying the profile makes rare faults frequent in some schedules, which produces combinations that one average
        profile would seldom reach (swarm testing, Groce et al., ISSTA 2012).
        """
        rng = random.Random(f"profile {seed}")
        return replace(
            DEFAULT,
            loss=rng.choice((0.0, 0.02, 0.1)),
            duplication=rng.choice((0.0, 0.02, 0.1)),
            slow=rng.choice((0.0, 0.04, 0.15)),
            fsync_stall=rng.choice((0.0, 0.004, 0.02)),
            fault_every_ms=rng.choice((250, 500)),
            pause_ms_max=rng.choice((700, 2_000)),
            down_ms_max=rng.choice((100, 500, 1_500)),
            cut_ms_max=rng.choice((700, 1_500)),
            leave_every_ms=0 if seed % 8 != 6 else 700,  # not random: an extra draw would change existing schedules
            gone_every_ms=rng.choice((0, 300, 1_000)),
            wrong_clock_every_ms=1_500 if seed % 16 == 7 else 0,
        )


DEFAULT = FaultProfile()
CALM = FaultProfile(loss=0, duplication=0, slow=0, fsync_stall=0, fault_every_ms=1 << 40)
"""A profile without faults, used after healing."""
