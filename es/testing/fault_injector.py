"""Inject a seeded, numbered sequence of faults into a simulated cluster."""

import random
from collections import Counter
from collections.abc import Callable, Collection, Sequence

from es.replication.effects import WITNESS
from es.replication.role_transitions import Role
from es.testing.cluster import PEER
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import SOURCES, FaultyCluster

SWITCHOVER, ORDERLY_END = LEAVING_KINDS = "switchover", "orderly end"
"""Planned operations, scheduled by the profile's `leave_every_ms` instead of its fault weights."""

GONE = "gone signal"
"""Scheduled by the profile's `gone_every_ms`, so that it can coincide with any fault."""

WRONG_CLOCK = "takeover with a wrong clock"
"""Scheduled by the profile's `wrong_clock_every_ms`."""

DAY_US = 86_400_000_000

PROMOTING = (Role.PROMISING, Role.CLAIMING, Role.OPENING)
LOOK_EVERY_US = 700
"""Polling interval, short enough to observe a role that lasts for one fsync."""

SUPERVISED_US = 300_000
"""Delay before the simulated supervisor restarts a process that exited on a disk error."""

IN_FLIGHT_US = 700_000
"""Time after a node's crash by which all of its messages have been delivered or lost."""

LIE_MS_MAX = 400
"""Maximum time that a disk lies before its node crashes. Long enough for the node to acknowledge some writes."""

FOUND_US = 1_500_000
"""Time allowed to detect a disk that lost writes, or to drop its node from the in-sync set. No faults occur meanwhile.
"""

CALMING_US = 4_000_000
"""The mean interval between faults grows after each period of this length."""

FOREVER_US = 1 << 50
"""A duration that lasts until the fault is ended explicitly, at the latest by healing."""

READ_ONLY_US = 30_000
"""Minimum time without writes before a primary is cut off from its backup. A pending write would block all reads."""

HEIR_DEAF_US = 130_000
"""How long a claiming backup is cut off from the witness's reply while it receives beacons. Covers at least two."""

NEEDED_AFTER_US = 1_500_000
"""Interval for checking whether the cluster needs a node that is being kept down."""

AFTERMATH_US = 1_000_000
"""A fault that starts within this time after another has ended still counts as a pair with it."""

IDLE_KINDS = ("crash", "pause", "pause in a turn", "cut", "one-way cut", "isolate", "witness pause")
"""The faults that need no request to take effect."""


class FaultInjector:
    """Inject random faults from a profile, less often after each `CALMING_US`.

    Only faults that the design promises to survive are injected, so the last complete copy of the log is never
    destroyed. A disk is wiped only while the other node alone is in sync, corrupted only while the other node is in
    sync, and lies only while the primary is alive to detect it. No disk is lost while a new witness needs it.

    Faults are numbered from 1. Each has its own random generator, so skipping one (`without`) does not change the kind
    or time of the others. The numbers of the faults that took effect are appended to `struck`.
    """

    def __init__(
        self, cluster: FaultyCluster, profile: FaultProfile, seed: int, without: Collection[int], struck: list[int]
    ) -> None:
        self.cluster = cluster
        self.profile = profile
        self.without = without
        self.struck = struck
        self.left_out = 0
        """The number of faults that were skipped because they are in `without`."""
        self.stopped = False
        self.faults: Counter[str] = Counter()
        self.pairs: Counter[tuple[str, str]] = Counter()
        self._random = random.Random(f"faults {seed}")
        self._fault_random = self._random
        self._fault_number = 0
        self._no_faults_until_us = 0
        self._handover_until_us = 0
        self._recent_faults: list[tuple[str, int]] = []
        self._weighted_kinds = [kind for kind, weight in profile.weights for _ in range(weight)]
        self._injectors_by_kind: dict[str, Callable[[], int | None]] = {
            "crash": self._crash,
            "power cut": self._inject_power_cut,
            "crash in takeover": self._crash_in_takeover,
            "wipe": self._wipe_disk,
            "pause": self._pause,
            "cut": self._cut_random_link,
            "one-way cut": self._inject_one_way_cut,
            "isolate": self._isolate,
            "witness crash": self._inject_witness_crash,
            "clock jump": self._inject_clock_jump,
            "write error": self._inject_write_error,
            "damage": self._corrupt_disk,
            "lying disk": self._fake_fsync_then_crash,
            "pause in a turn": self._freeze_mid_iteration,
            "isolate with readers": self._isolate_primary_with_readers,
            "one stays down": self._keep_node_down,
            "witness pause": self._inject_witness_pause,
            SWITCHOVER: self._inject_switchover,
            ORDERLY_END: self._shut_down_gracefully,
            GONE: self._signal_primary_gone,
            WRONG_CLOCK: self._take_over_with_wrong_clock,
        }
        self._schedule_fault()
        if profile.leave_every_ms:
            self._schedule_extra(LEAVING_KINDS, profile.leave_every_ms, random.Random(f"leaving {seed}"))
        if profile.gone_every_ms:
            self._schedule_extra((GONE,), profile.gone_every_ms, random.Random(f"gone {seed}"))
        if profile.wrong_clock_every_ms:
            self._schedule_extra((WRONG_CLOCK,), profile.wrong_clock_every_ms, random.Random(f"wrong clock {seed}"))

    @property
    def fault_count(self) -> int:
        """The number of faults so far, other than signals: those injected plus those listed in `without`."""
        return len(self.struck) - self.faults[GONE] + self.left_out

    def _schedule_fault(self) -> None:
        mean_ms = self.profile.fault_every_ms * (1 + self.cluster.now_us // CALMING_US)
        self.cluster.call_later(self._random.randint(mean_ms // 4, 2 * mean_ms) * 1000, self._inject_next_fault)

    def _inject_next_fault(self) -> None:
        if not self.stopped:
            self._schedule_fault()
            self._inject(self._random.choice(self._weighted_kinds), self._random)

    def _schedule_extra(self, kinds: Sequence[str], every_ms: int, generator: random.Random) -> None:
        """Schedule the next of a series of operations or signals, which may overlap with any fault."""
        delay_us = generator.randint(every_ms // 4, 2 * every_ms) * 1000
        self.cluster.call_later(delay_us, self._inject_extra, kinds, every_ms, generator)

    def _inject_extra(self, kinds: Sequence[str], every_ms: int, generator: random.Random) -> None:
        if not self.stopped:
            self._schedule_extra(kinds, every_ms, generator)
            self._inject(generator.choice(kinds), generator)

    def _inject(self, kind: str, generator: random.Random) -> None:
        self._fault_random = random.Random(generator.getrandbits(64))
        self._fault_number += 1
        if self._fault_number in self.without:
            self.left_out += kind != GONE
            return
        if self.cluster.now_us < self._no_faults_until_us:
            return
        effect_us = self._injectors_by_kind[kind]()
        if effect_us is not None:
            self.cluster.add_trace_line(f"that was fault {self._fault_number}: {kind}")
            self.struck.append(self._fault_number)
            self._count_fault(kind, effect_us)

    def inject_into_idle_cluster(self) -> int:
        """Inject one of `IDLE_KINDS`, which is neither numbered nor counted, and return its duration in µs."""
        self._fault_random = random.Random(f"idle fault {self.cluster.seed}")
        return self._injectors_by_kind[self._fault_random.choice(IDLE_KINDS)]() or 0

    def _count_fault(self, kind: str, effect_us: int) -> None:
        now_us = self.cluster.now_us
        self.faults[kind] += 1
        if kind == GONE:
            return
        self._recent_faults = [
            (earlier_kind, until_us) for earlier_kind, until_us in self._recent_faults if until_us >= now_us
        ]
        self.pairs.update((earlier_kind, kind) for earlier_kind, _ in self._recent_faults)
        self._recent_faults.append((kind, now_us + effect_us + AFTERMATH_US))

    def _random_us(self, max_ms: int) -> int:
        return self._fault_random.randint(10, max_ms) * 1000

    def _pick_node(self) -> str:
        """Pick a random node, with a bias toward the current primary."""
        primaries = self.cluster.serving_primaries()
        return (
            primaries[0]
            if primaries and self._fault_random.random() < 0.6
            else self._fault_random.choice(sorted(self.cluster.nodes))
        )

    # -- fault kinds: each injects its fault and returns the duration in µs, or None if it does not apply now

    def _crash(self) -> int | None:
        name = self._pick_node()
        if self.cluster.nodes[name].replica is None:
            return None
        return self._crash_and_restart(name, self._random_downtime_us())

    def _crash_and_restart(self, name: str, down_us: int) -> int:
        self.cluster.crash(name)
        self.cluster.call_later(down_us, self.cluster.restart, name)
        return down_us

    def _random_downtime_us(self) -> int:
        return self._random_us(self.profile.down_ms_max)

    def _crash_in_takeover(self) -> int | None:
        """Take the primary down for long enough to fail over, and crash its successor during the promotion."""
        cluster = self.cluster
        primaries = self.cluster.serving_primaries()
        if not primaries:
            return None
        down_us = self._crash_and_restart(primaries[0], 3 * cluster.timing.grace_us + self._random_downtime_us())
        (successor,) = cluster.nodes.keys() - {primaries[0]}
        self._crash_when_promoting(successor, self._random_downtime_us(), cluster.now_us + down_us)
        return down_us

    def _crash_when_promoting(self, successor: str, down_us: int, until_us: int) -> None:
        replica = self.cluster.nodes[successor].replica
        if self.stopped or replica is None or self.cluster.now_us >= until_us:
            return
        if replica.role in PROMOTING:
            self._crash_and_restart(successor, down_us)
        else:
            self.cluster.call_later(LOOK_EVERY_US, self._crash_when_promoting, successor, down_us, until_us)

    def _inject_power_cut(self) -> int | None:
        """Crash both servers at the same instant and restart them in random order."""
        running_nodes = [name for name, node in self.cluster.nodes.items() if node.replica is not None]
        return max((self._crash_and_restart(name, self._random_downtime_us()) for name in running_nodes), default=None)

    def _wipe_disk(self) -> int | None:
        cluster = self.cluster
        out_of_sync_nodes = [
            name for name, node in cluster.nodes.items() if node.member not in cluster.register.in_sync
        ]
        if not out_of_sync_nodes or cluster.nodes[out_of_sync_nodes[0]].replica is None or cluster.is_replacing_witness:
            return None
        down_us = self._crash_and_restart(out_of_sync_nodes[0], self._random_downtime_us())
        cluster.wipe(out_of_sync_nodes[0])
        return down_us

    def _pause(self) -> int | None:
        duration_us = self._random_us(self.profile.pause_ms_max)
        self.cluster.pause(self._pick_node(), duration_us)
        return duration_us

    def _freeze_mid_iteration(self) -> int | None:
        """Freeze a process between reading its clock and draining its input."""
        duration_us = self._random_us(self.profile.pause_ms_max)
        ready_sources = self._fault_random.sample(SOURCES, self._fault_random.randint(1, len(SOURCES)))
        self.cluster.freeze(self._pick_node(), duration_us, ready_sources)
        return duration_us

    def _inject_witness_pause(self) -> int | None:
        """Pause the witness, which keeps its state and replies late."""
        duration_us = self._random_us(self.profile.pause_ms_max)
        self.cluster.pause_witness(duration_us)
        return duration_us

    def _cut_random_link(self) -> int | None:
        first, second = self._fault_random.sample(["a", "b", WITNESS], 2)
        return self._cut_links([(first, second), (second, first)])

    def _inject_one_way_cut(self) -> int | None:
        first, second = self._fault_random.sample(["a", "b", WITNESS], 2)
        return self._cut_links([(first, second)])

    def _isolate(self) -> int | None:
        name = self._pick_node()
        other_processes = [other for other in ("a", "b", WITNESS) if other != name]
        return self._cut_links([link for other in other_processes for link in ((name, other), (other, name))])

    def _cut_links(self, links: list[tuple[str, str]]) -> int:
        duration_us = self._random_us(self.profile.cut_ms_max)
        self.cluster.cut(links, duration_us)
        return duration_us

    def _inject_witness_crash(self) -> int | None:
        down_us = self._random_downtime_us()
        crash = self._fault_random.choice((self.cluster.crash_witness, self.cluster.crash_witness_during_save))
        crash(down_us)
        return down_us

    def _inject_clock_jump(self) -> int | None:
        """Move the wall clock of one machine or of all machines."""
        by_us = self._fault_random.choice((-1, 1)) * self._fault_random.randint(2_000, 3_600_000) * 1000
        self.cluster.jump_clock(by_us, self._fault_random.choice((None, "a", "b", WITNESS)))
        return 0

    def _take_over_with_wrong_clock(self) -> int | None:
        """Set the backups' wall clocks wrong by days, crash the primary, and correct them when it restarts."""
        cluster = self.cluster
        primaries = cluster.serving_primaries()
        if not primaries:
            return None
        down_us = self._crash_and_restart(primaries[0], 2 * cluster.timing.grace_us + self._random_downtime_us())
        for backup in sorted(cluster.nodes.keys() - {primaries[0]}):
            by_us = self._fault_random.choice((-1, 1)) * self._fault_random.randint(1, 30) * DAY_US
            cluster.jump_clock(by_us, backup)
            cluster.call_later(down_us, cluster.jump_clock, -by_us, backup)
        return down_us

    # -- switchover and graceful shutdown

    def _inject_switchover(self) -> int | None:
        primaries = self.cluster.serving_primaries()
        if not primaries:
            return None
        self.cluster.start_switchover(primaries[0])
        return self._start_handover_window()

    def _shut_down_gracefully(self) -> int | None:
        name = self._pick_node()
        if self.cluster.nodes[name].replica is None:
            return None
        down_us = self._random_downtime_us()
        self.cluster.shut_down(name, down_us)
        return self._start_handover_window() + down_us

    def _start_handover_window(self) -> int:
        """Return the maximum duration of a handover, and inject no false fsyncs until then: they would lose data."""
        timing = self.cluster.timing
        duration_us = timing.handover_us + timing.grace_us
        self._handover_until_us = self.cluster.now_us + duration_us
        return duration_us

    # -- deposed primaries

    def _signal_primary_gone(self) -> int | None:
        """Signal the end of the primary's process, even if it runs. Sometimes, only readers still reach it then.

        The primary may also believe that its backup has ended (R12).
        """
        cluster = self.cluster
        name = cluster.register.primary.node
        if self._fault_random.random() < 0.2:
            cluster.signal_gone(PEER[name], name)
        for observer in (WITNESS, PEER[name]):
            if self._fault_random.random() < 0.9:
                cluster.signal_gone(name, observer)
        if self._fault_random.random() < 0.75:
            return 0
        isolation_us = self._random_us(cluster.timing.grace_us // 1_000)
        self._cut_from_witness(name, isolation_us)
        self._cut_from_peer(name, isolation_us)
        self._allow_only_readers(name, isolation_us)
        return isolation_us

    def _isolate_primary_with_readers(self) -> int | None:
        """Isolate the primary from everyone but readers, so that only R7 prevents stale reads.

        Either cut it off from the witness and then from the backup, or drop its heartbeats until the backup claims the
        next epoch and then let them through.
        """
        cluster = self.cluster
        primaries = self.cluster.serving_primaries()
        if len(primaries) != 1 or not cluster.is_in_sync():
            return None
        name, successor = primaries[0], PEER[primaries[0]]
        isolation_us = cluster.timing.grace_us + self._random_us(self.profile.cut_ms_max)
        if self._fault_random.random() < 0.5:
            before_us = READ_ONLY_US + self._random_us(2 * cluster.timing.grace_us // 1_000)
            readers_us = self._fault_random.randint(READ_ONLY_US, before_us)
            self._cut_from_witness(name, before_us + isolation_us)
            cluster.call_later(before_us - readers_us, self._allow_only_readers, name, readers_us + isolation_us)
            cluster.call_later(before_us, self._cut_from_peer, name, isolation_us)
            return before_us + isolation_us
        patience_us = 2 * cluster.timing.grace_us
        self._cut_from_witness(name, patience_us + isolation_us)
        cluster.cut([(name, successor)], FOREVER_US)
        self._allow_only_readers(name, patience_us + isolation_us)
        self._let_beacons_reach_claimant(name, cluster.now_us + patience_us, isolation_us)
        return patience_us + isolation_us

    def _let_beacons_reach_claimant(self, name: str, until_us: int, isolation_us: int) -> None:
        """Wait for the backup to attempt a takeover, let the primary's heartbeats through, then partition the two.

        The backup gets no replies from the witness meanwhile.
        """
        cluster, successor = self.cluster, PEER[name]
        replica = cluster.nodes[successor].replica
        is_claiming = replica is not None and replica.role in (Role.PROMISING, Role.CLAIMING)
        if not self.stopped and not is_claiming and cluster.now_us < until_us:
            cluster.call_later(LOOK_EVERY_US, self._let_beacons_reach_claimant, name, until_us, isolation_us)
            return
        cluster.restore_links([(name, successor)])
        if is_claiming and not self.stopped:
            cluster.cut([(WITNESS, successor)], HEIR_DEAF_US)
            cluster.call_later(HEIR_DEAF_US, self._cut_from_peer, name, isolation_us)

    def _cut_from_witness(self, name: str, duration_us: int) -> None:
        self.cluster.cut([(name, WITNESS), (WITNESS, name)], duration_us)

    def _cut_from_peer(self, name: str, duration_us: int) -> None:
        if not self.stopped:
            self.cluster.cut([(name, PEER[name]), (PEER[name], name)], duration_us)

    def _allow_only_readers(self, name: str, duration_us: int) -> None:
        if not self.stopped:
            self.cluster.allow_only_readers(name, duration_us)

    # -- long outages

    def _keep_node_down(self) -> int | None:
        """Keep a node down for the rest of the fault phase, unless the other node could not be primary alone."""
        cluster = self.cluster
        if not self._is_healthy():
            return None
        name = self._pick_node()
        cluster.crash_and_keep_down(name)
        cluster.call_later(NEEDED_AFTER_US, self._bring_back_if_needed, name)
        return FOREVER_US

    def _bring_back_if_needed(self, name: str) -> None:
        """Restart a node that was meant to stay down, if `min_copies` needs it or the other server is out of sync.

        The cluster would otherwise never recover. The other server can drop out of sync through disk corruption, or
        through a delayed membership change at the witness.
        """
        cluster = self.cluster
        if cluster.min_copies > 1 or cluster.nodes[PEER[name]].member not in cluster.register.in_sync:
            cluster.bring_back(name)
        elif not self.stopped:
            cluster.call_later(NEEDED_AFTER_US, self._bring_back_if_needed, name)

    # -- disks

    def _inject_write_error(self) -> int | None:
        """Fail one write, or all writes for a while (a full disk). A server exits and is restarted repeatedly."""
        if self._fault_random.random() < 0.25:
            duration_us = self._random_downtime_us()
            self.cluster.fail_witness_disk(duration_us)
            return duration_us
        name = self._pick_node()
        if self.cluster.nodes[name].replica is None:
            return None
        duration_us = self._fault_random.choice((0, self._random_downtime_us()))
        self.cluster.fail_fsync(name, duration_us)
        self._restart_repeatedly(name, self.cluster.now_us + duration_us + 2 * SUPERVISED_US)
        return duration_us

    def _restart_repeatedly(self, name: str, until_us: int) -> None:
        if self.cluster.now_us >= until_us:
            self.cluster.mend_disk(name)
        elif not self.stopped:
            self.cluster.call_later(SUPERVISED_US, self._restart_repeatedly, name, until_us)
        self.cluster.restart(name)

    def _corrupt_disk(self) -> int | None:
        """Crash a node and flip a bit on its disk. It refuses to start until it is rebuilt."""
        name = self._pick_node()
        if self.cluster.nodes[name].replica is None or not self._is_safe_without(name):
            return None
        down_us = IN_FLIGHT_US + self._random_downtime_us()
        rebuilt_us = down_us + self._random_downtime_us()
        self.cluster.crash(name)
        self.cluster.call_later(down_us, self._corrupt_and_start, name)
        self.cluster.call_later(rebuilt_us, self.cluster.rebuild, name)
        return rebuilt_us

    def _corrupt_and_start(self, name: str) -> None:
        """Corrupt a stopped node's disk, unless that could destroy the only complete log, and try to start the node.

        The disk is left intact while the witness is saving a membership change requested by this node, because the
        change may make it the only in-sync server. A request that is still queued at a paused witness does not matter:
        it will be rejected as too old (R16).
        """
        cluster = self.cluster
        is_down = cluster.nodes[name].replica is None
        if is_down and self._is_safe_without(name) and not cluster.is_saving_swap_of(name):
            cluster.corrupt_disk(name)
        cluster.restart(name)

    def _is_safe_without(self, name: str) -> bool:
        """Return whether the other node is in sync and has an intact disk, and so holds the complete log."""
        other = self.cluster.nodes[PEER[name]]
        is_intact = not (other.disk.refused or other.disk.rotten or other.disk.has_lost_writes)
        return is_intact and other.member in self.cluster.register.in_sync and not self.cluster.is_replacing_witness

    def _fake_fsync_then_crash(self) -> int | None:
        """Make a backup's disk report cached writes as durable, then cut its power.

        The backup loses writes that it has acknowledged, so it must not become primary before the loss is detected.
        This fault therefore requires a running, reachable primary, which detects the loss.
        """
        cluster = self.cluster
        primaries = cluster.serving_primaries()
        if len(primaries) != 1 or not self._is_healthy() or not self._is_following_primary(PEER[primaries[0]]):
            return None
        if cluster.now_us < self._handover_until_us:
            return None
        name = PEER[primaries[0]]
        lie_us = self._random_us(LIE_MS_MAX)
        down_us = self._fault_random.randint(10, 200) * 1_000
        self._no_faults_until_us = cluster.now_us + lie_us + down_us + FOUND_US
        cluster.faults = cluster.faults.without_rates(["fsync_stall"])
        cluster.fake_fsync(name, lie_us + 1)
        cluster.call_later(lie_us, self._lose_cached_writes, name, self._fault_random.random(), down_us)
        return lie_us + down_us

    def _lose_cached_writes(self, name: str, share: float, down_us: int) -> None:
        if self.stopped:
            return
        cluster = self.cluster
        primary = cluster.nodes[PEER[name]].replica
        cluster.crash(name, keep=lambda unflushed_count: int(share * unflushed_count))
        if primary is not None and primary.active and cluster.is_in_sync():
            cluster.checker.counted_on[name] = primary.node.commit_seq
        cluster.call_later(down_us, cluster.restart, name)
        cluster.call_later(down_us + FOUND_US, self._resume_faults, name)

    def _resume_faults(self, name: str) -> None:
        self.cluster.checker.counted_on.pop(name, None)
        self.cluster.rebuild(name)
        if not self.stopped:
            self.cluster.faults = self.profile

    def _is_following_primary(self, name: str) -> bool:
        """Return whether a node has recently heard from its primary and is not trying to take over."""
        cluster = self.cluster
        replica = cluster.nodes[name].replica
        if replica is None or replica.following is None or replica.role is not Role.FOLLOWING:
            return False
        if replica.following.disconnected_us is not None:
            return False
        silent_us = replica.following.primary_silence_us(cluster.clock(name).boot_us)
        return silent_us < cluster.timing.grace_us // 2 and not cluster.has_swap_in_flight(name)

    def _is_healthy(self) -> bool:
        """Return whether all nodes are running and in sync, with no cut links and no disk faults."""
        cluster = self.cluster
        now_us = cluster.now_us
        are_nodes_healthy = all(
            node.replica is not None and node.paused_until_us <= now_us and node.disk.is_healthy(now_us)
            for node in cluster.nodes.values()
        )
        has_witness = cluster.witness is not None and not cluster.is_replacing_witness
        return are_nodes_healthy and cluster.is_in_sync() and not cluster.cuts and has_witness
