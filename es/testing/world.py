"""Virtual time, per-machine clocks and the network that connects simulated processes.

Simulated clocks advance at the same rate but agree on nothing else.
"""

import random
from collections import Counter
from collections.abc import Callable, Sequence
from heapq import heappop, heappush
from typing import Any

from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS
from es.testing.checker import InvariantViolation
from es.testing.fault_profile import CALM, FaultProfile

WALL_START_US = 1_700_000_000_000_000
WALL_SKEW_US_MAX = 3_600_000_000
BOOTED_US_MAX_LOG10 = 12
NEVER_US = -1

LINK_US = (100, 1_500)


class SimulatedClock:
    """A machine's boot clock and wall clock, derived from the simulation's time in µs.

    The boot clock starts at a random uptime of up to several days. If `skewed`, the wall clock is off by up to
    `WALL_SKEW_US_MAX`.
    """

    __slots__ = ("_boot_offset_us", "_random", "_read_at_us", "_reading", "_wall_offset_us")

    def __init__(self, seed: int, machine: str, skewed: bool) -> None:
        self._random = random.Random(f"clock {seed} {machine}")
        skew_us = self._random.randint(-WALL_SKEW_US_MAX, WALL_SKEW_US_MAX)
        self._wall_offset_us = WALL_START_US + (skew_us if skewed else 0)
        self._boot_offset_us = 0
        self._read_at_us = NEVER_US
        self._reading = ClockReading(0, 0)
        self.reboot(0)

    def read(self, now_us: int) -> ClockReading:
        """Return the reading of both clocks at simulation time `now_us`."""
        if now_us != self._read_at_us:
            self._read_at_us = now_us
            self._reading = ClockReading(now_us + self._boot_offset_us, now_us + self._wall_offset_us)
        return self._reading

    def jump(self, by_us: int) -> None:
        """Move the wall clock by `by_us`, leaving the boot clock unchanged."""
        self._wall_offset_us += by_us
        self._read_at_us = NEVER_US

    def reboot(self, now_us: int) -> None:
        """Reset the boot clock to a new random uptime."""
        booted_us = self._random.randrange(10 ** self._random.randint(1, BOOTED_US_MAX_LOG10))
        self._boot_offset_us = booted_us - now_us
        self._read_at_us = NEVER_US


class SimulatedWorld:
    """A discrete-event simulation of time and the network.

    Time is in microseconds since the start, and all randomness comes from `seed`. `faults` sets the rates of lost,
    duplicated and delayed messages. Wall clocks are skewed unless the profile is `CALM`.
    """

    def __init__(self, seed: int, faults: FaultProfile) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.faults = faults
        self._are_clocks_skewed = faults != CALM
        self.now_us = 0
        self._clocks: dict[str, SimulatedClock] = {}
        self.counts: Counter[str] = Counter()
        self.trace: list[str] | None = None
        self.cuts: Counter[tuple[str, str]] = Counter()
        """The number of active partitions of each link, by sender and receiver."""
        self._scheduled_calls: list[tuple[int, int, Callable[..., None], tuple[Any, ...]]] = []
        self._event_counter = 0

    # -- time

    def call_later(self, delay_us: int, call: Callable[..., None], *arguments: Any) -> None:
        """Schedule `call(*arguments)` to run after `delay_us`."""
        self._event_counter += 1
        heappush(self._scheduled_calls, (self.now_us + delay_us, self._event_counter, call, arguments))

    def run_for(self, duration_us: int) -> None:
        """Advance virtual time by `duration_us`, running the events that fall due."""
        until_us = self.now_us + duration_us
        events = self._scheduled_calls
        while events and events[0][0] <= until_us:
            self.now_us, _, call, arguments = heappop(events)
            call(*arguments)
        self.now_us = until_us

    def run_until(self, fact: Callable[[], bool], within_us: int, what: str) -> None:
        """Advance time until `fact()` is true. Raise a liveness `InvariantViolation` if that takes longer than
        `within_us`.
        """
        until_us = self.now_us + within_us
        while not fact():
            if self.now_us >= until_us:
                raise InvariantViolation("liveness", f"{what} did not happen within {within_us // 1000} ms")
            self.run_for(10_000)

    def clock(self, process: str) -> ClockReading:
        """Return the current clock reading of a process: a node, the witness or a workload's client."""
        clock = self._clocks.get(process) or self._clock_of(process)
        return clock.read(self.now_us)

    def clock_read_at_us(self, process: str) -> int:
        """Return the simulation time at which the process took the reading that `clock` returns."""
        return self.now_us

    def _clock_of(self, process: str) -> SimulatedClock:
        clock = self._clocks.get(process)
        if clock is None:
            clock = self._clocks[process] = SimulatedClock(self.seed, process, skewed=self._are_clocks_skewed)
        return clock

    def jump_clock(self, by_us: int, name: str | None = None) -> None:
        """Move the wall clock of the named machine, or of all machines."""
        clocks = self._clocks.values() if name is None else [self._clock_of(name)]
        for clock in clocks:
            clock.jump(by_us)
        clock_name = "wall clock" if name is None else f"{name}'s wall clock"
        self.add_trace_line(f"{clock_name} moved by {by_us // 1000} ms")

    def add_trace_line(self, what: str) -> None:
        """Append a line to the trace, if tracing is enabled."""
        if self.trace is not None:
            self.trace.append(f"{self.now_us / 1000:10.3f} {what}")

    def random_between(self, low: int, high: int) -> int:
        """Return a seeded random integer from `low` to `high`, inclusive."""
        return random_between(self.random, low, high)

    # -- network

    def send(self, sender: str, receiver: str, deliver: Callable[..., None], *arguments: Any) -> None:
        """Send a message over the virtual network, which may lose, delay, duplicate or reorder it."""
        if self.cuts and (sender, receiver) in self.cuts:
            self.counts["cut off"] += 1
            return
        next_random, faults = self.random.random, self.faults
        if next_random() < faults.loss:
            self.counts["lost"] += 1
            return
        low_us, high_us = LINK_US
        delay_us = low_us + int(next_random() * (high_us - low_us + 1))
        if next_random() < faults.slow:
            delay_us += self.random_between(1, faults.slow_ms_max) * 1000
        self._event_counter += 1
        heappush(self._scheduled_calls, (self.now_us + delay_us, self._event_counter, deliver, (receiver, *arguments)))
        if next_random() < faults.duplication:
            self.counts["duplicated"] += 1
            self.call_later(delay_us + self.random_between(0, 50_000), deliver, receiver, *arguments)

    def cut(self, links: Sequence[tuple[str, str]], duration_us: int) -> None:
        """Cut the directed (sender, receiver) links for `duration_us`."""
        for link in links:
            self.cuts[link] += 1
        self.add_trace_line(
            "cut " + ", ".join(f"{sender} -> {receiver}" for sender, receiver in links).replace(WITNESS, "w")
        )
        self.call_later(duration_us, self.restore_links, links)

    def restore_links(self, links: Sequence[tuple[str, str]]) -> None:
        """Undo one `cut` of each link. A link stays down until all its overlapping cuts are undone."""
        for link in links:
            self.cuts[link] -= 1
            if self.cuts[link] <= 0:
                del self.cuts[link]


def random_between(draw: random.Random, low: int, high: int) -> int:
    """Return a random integer from `low` to `high`, inclusive."""
    return low + int(draw.random() * (high - low + 1))
