"""Prometheus metrics of room allocation at a server (`aulario_…`).

The event loop updates plain integers. The exporter's thread only reads them, and builds the metrics at each scrape.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from heapq import nlargest
from typing import Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, HistogramMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from es.replication.replica import Replica
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.rooms.server.replica_state import rooms_machine_of
from nodes.rooms.server.write_latencies import WriteLatencies
from nodes.rooms.wire.messages import FAILED, NOT_ACTIVE, SERVER_STATUSES
from nodes.rooms.wire.request_types import REQUEST_TYPES
from projections.rooms.commands import (
    ACCEPTED,
    BUSY,
    CANCELED,
    INVALID,
    LABS_EXHAUSTED,
    LIMIT_REACHED,
    NOT_ENOUGH_ROOMS,
    UNAVAILABLE,
)
from projections.rooms.domain.meeting_times import WORKING_HOURS
from projections.rooms.history.latency import Measured
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.term import OccupancyCounts, Term

OVERLOAD: Final = "OVERLOAD"
"""Code of the alert that this server raises when it refuses too many requests."""

LEGS: Final = ("sol_prop", "ack_res", "sol_res")
"""Transaction stages: request to proposal, answer to result, and request to result if there is no proposal."""

VERBS: Final = tuple(dict.fromkeys(row.label for row in REQUEST_TYPES.values() if row.command is not None))
"""Administrative requests, which are not part of a transaction."""

PATTERNS: Final = ("async", "lbb")
ALERTS: Final = (NOT_ENOUGH_ROOMS, LABS_EXHAUSTED, OVERLOAD)
REFUSAL_CODES: Final = (BUSY, FAILED, LIMIT_REACHED, NOT_ACTIVE)
REGISTRAR_STATUSES: Final[Mapping[str, tuple[str, ...]]] = {
    verb: (CANCELED if verb == "release" else ACCEPTED, INVALID, UNAVAILABLE) for verb in VERBS
}
"""Possible statuses by administrative operation. Success is CANCELED for a release, and ACCEPTED for the others."""

OTHER: Final = "other"
"""The `faculty` label of all faculties that are not in the configuration."""

TERMS_SHOWN_MAX: Final = 8
"""Terms exported in `aulario_rooms`, to limit the number of series. Configured terms come first, then those with the
most rooms taken, then the newest."""

RELOAD_INTERVAL_S: Final = 0.05
"""Results for unknown faculties cause a check for new faculties at most this often."""

READINGS_MAX: Final = 8
"""Attempts to get two equal readings of a term's occupancy. After that, the last reading is used."""


class ServerMetrics(Collector):
    """Collect the allocation metrics of one server.

    `faculties` maps configured faculty ids to their messaging patterns. Results for other clients are labelled `other`,
    so that clients cannot create series. `terms` are the configured terms. `reload_faculties` returns the current value
    of `faculties`, which grows when faculties are added to a running cluster.
    """

    def __init__(
        self,
        replica: Replica,
        faculties: Mapping[int, str] | None = None,
        terms: Iterable[str] = (),
        reload_faculties: Callable[[], Mapping[int, str]] | None = None,
    ) -> None:
        self._replica = replica
        self._configured_terms = frozenset(terms)
        self._pattern_by_faculty = faculties or {}
        self._reload_faculties = reload_faculties
        self._next_reload_s = 0.0
        self._stage_latencies = {(leg, pattern): Histogram(LEG_BOUNDS_US) for leg in LEGS for pattern in PATTERNS}
        other_series: list[tuple[int | None, str]] = [(None, pattern) for pattern in PATTERNS]
        self._result_counts: dict[tuple[str, str, int | None], int] = {
            (status, pattern, faculty_id): 0
            for faculty_id, pattern in [*self._pattern_by_faculty.items(), *other_series]
            for status in SERVER_STATUSES
        }
        # A series must exist before its first result, or Prometheus would miss a whole import between two scrapes.
        self._direct_result_counts: dict[tuple[str, int | None], int] = {
            (status, faculty_id): 0 for faculty_id in (*self._pattern_by_faculty, None) for status in SERVER_STATUSES
        }
        self._last_direct_seq = 0
        self._admin_result_counts: Counter[tuple[str, str]] = Counter(
            {(verb, status): 0 for verb in VERBS for status in REGISTRAR_STATUSES[verb]}
        )
        self.refusals: Counter[str] = Counter(dict.fromkeys(REFUSAL_CODES, 0))
        self.alerts: Counter[str] = Counter(dict.fromkeys(ALERTS, 0))
        self.write_latencies = WriteLatencies()
        self.holds_expired = 0
        self.duplicates = 0
        self.name_mismatches = 0

    # -- recording

    def on_measured(self, samples: Iterable[Measured]) -> None:
        """Record the latency and status of the proposals and results sent to clients."""
        legs, results = self._stage_latencies, self._result_counts
        for leg, pattern, status, faculty_id, _, _, _, duration_us in samples:
            legs[leg, pattern].observe(duration_us)
            key = status, pattern, faculty_id
            if key in results:
                results[key] += 1
            elif status:
                self._count_result(*key)

    def on_late(self, leg: str, pattern: str, duration_us: int) -> None:
        """Record the latency of a reply saying that a proposal had expired.

        `on_expiry` has already counted the result.
        """
        self._stage_latencies[leg, pattern].observe(duration_us)

    def on_expiry(self, pattern: str | None, faculty_id: int) -> None:
        """Count an expired proposal as a result.

        `pattern` is the waiting client's messaging pattern, or None if none waits.
        """
        self._count_result(CANCELED, pattern or self._pattern_by_faculty.get(faculty_id, "lbb"), faculty_id)

    def on_direct_result(self, status: str, faculty_id: int | None, seq: int | None) -> None:
        """Count the result of a request that a command sent straight to this server. `seq` is its event, if any."""
        if seq is not None:
            if seq <= self._last_direct_seq:  # the command resent a request whose reply was slow
                return
            self._last_direct_seq = seq
        is_known = (status, faculty_id) in self._direct_result_counts
        self._direct_result_counts[status, faculty_id if is_known else None] += 1

    def on_registrar(self, verb: str, status: str) -> None:
        """Count the response to an administrative request: release rooms, or open, correct or close a term."""
        self._admin_result_counts[verb, status] += 1

    def on_refusal(
        self, status: str, code: str | None, pattern: str, faculty_id: int | None, leg: str | None = None
    ) -> None:
        """Count a refused request. `leg` names the operation if the request was administrative, such as `close`."""
        if code is not None and code in self.refusals:
            self.refusals[code] += 1
        if leg in VERBS:
            self.on_registrar(leg, status)
        else:
            self._count_result(status, pattern, faculty_id)

    def _count_result(self, status: str, pattern: str, faculty_id: int | None) -> None:
        """Count a result by status, messaging pattern and faculty.

        A series is added if a faculty uses a pattern other than its configured one.
        """
        key = status, pattern, faculty_id
        if key not in self._result_counts:
            if self._reload_faculties is not None and (now_s := time.monotonic()) >= self._next_reload_s:
                self._pattern_by_faculty = self._reload_faculties()
                self._next_reload_s = now_s + RELOAD_INTERVAL_S
            key = status, pattern, faculty_id if faculty_id in self._pattern_by_faculty else None
        self._result_counts[key] = self._result_counts.get(key, 0) + 1

    def committed_copies(self) -> int:
        """Return how many nodes currently hold the last committed event."""
        primary_role = self._replica.leading
        return 1 if primary_role is None else primary_role.copies_of(self._replica.node.commit_seq)

    # -- collecting

    def collect(self) -> Iterator[Metric]:
        seconds = HistogramMetricFamily(
            "aulario_request_seconds",
            "Latency by leg: sol_prop (request to proposal), ack_res (answer to result), sol_res (request to result "
            "without a proposal: accepted in advance, denied, refused or repeated).",
            labels=["leg", "pattern"],
        )
        for (leg, pattern), histogram in self._stage_latencies.items():
            seconds.add_metric([leg, pattern], histogram.buckets(), histogram.sum)
        yield seconds
        yield from self.write_latencies.collect()
        results = CounterMetricFamily(
            "aulario_results",
            "Results sent to clients. Faculties that are not in the configuration are labeled other.",
            labels=["status", "pattern", "faculty"],
        )
        for (status, pattern, faculty_id), count in list(self._result_counts.items()):
            results.add_metric([status, pattern, OTHER if faculty_id is None else str(faculty_id)], count)
        yield results
        direct_results = CounterMetricFamily(
            "aulario_direct_results",
            "Results of the requests that commands sent straight to the primary, which no faculty or web interface "
            "counts. The pattern is always command. Faculties added since the server started are labeled other.",
            labels=["status", "pattern", "faculty"],
        )
        for (status, faculty_id), count in self._direct_result_counts.items():
            direct_results.add_metric([status, "command", OTHER if faculty_id is None else str(faculty_id)], count)
        yield direct_results
        registrar = CounterMetricFamily(
            "aulario_registrar",
            "Responses to administrative requests, by verb: open, correct or close a term, or change the directory "
            "(success is ACCEPTED), or release rooms (success is CANCELED).",
            labels=["verb", "status"],
        )
        for (verb, status), count in list(self._admin_result_counts.items()):
            registrar.add_metric([verb, status], count)
        yield registrar
        yield _counter_by_code(
            "aulario_refusals",
            "Requests refused without effect, by code: BUSY (retry), FAILED (a server bug), LIMIT_REACHED (a "
            "quota is exhausted), NOT_ACTIVE (this server is not the primary).",
            self.refusals,
        )
        yield _counter_by_code(
            "aulario_alerts",
            "Alerts recorded in the log, by code: LABS_EXHAUSTED, NOT_ENOUGH_ROOMS or OVERLOAD. Every server "
            "counts them, so take the maximum.",
            self.alerts,
        )
        yield CounterMetricFamily(
            "aulario_holds_expired",
            "Proposals that expired unanswered. Every server counts them, so take the maximum.",
            value=self.holds_expired,
        )
        yield CounterMetricFamily(
            "aulario_duplicates",
            "Repeated requests that were answered with their existing result.",
            value=self.duplicates,
        )
        yield CounterMetricFamily(
            "aulario_other_names",
            "Requests with a registered program id but a different name; a client may have renumbered its programs.",
            value=self.name_mismatches,
        )
        primary_role = self._replica.leading
        waiting = 0 if primary_role is None else primary_role.unanswered_count
        yield GaugeMetricFamily("aulario_inflight", "Requests without an answer yet.", value=waiting)
        application = rooms_machine_of(self._replica)
        terms = list(application.inventory.terms.values())
        yield from self._room_gauges(terms)
        yield _quota_usage_gauge(application, terms)
        yield GaugeMetricFamily(
            "aulario_pending_requests",
            "Requesters' requests that await an answer. Every server counts them, so take the maximum.",
            value=application.inventory.holds.request_count,
        )

    def _room_gauges(self, terms: list[Term]) -> Iterator[Metric]:
        """Count rooms by state, and those that are free on average.

        Classrooms that serve as mobile labs are also counted as held or confirmed (requirement A14).
        """
        rooms = GaugeMetricFamily(
            "aulario_rooms",
            "Rooms of up to eight open terms, by kind (classroom or lab) and state. free, held, confirmed, shared "
            "(occupied only at some times) and closed add up to all rooms; mobile counts the classrooms used as labs.",
            labels=["term", "kind", "state"],
        )
        average_free = GaugeMetricFamily(
            "aulario_average_free_rooms",
            "Rooms that are free on average from Monday to Friday, 08:00 to 20:00, over a term's class days, by kind "
            "(classroom or lab).",
            labels=["term", "kind"],
        )
        for term in nlargest(TERMS_SHOWN_MAX, terms, key=self._term_priority):
            classrooms, labs = _read_occupancy(term)
            for kind, occupancy in (("classroom", classrooms), ("lab", labs)):
                for state, count in occupancy._asdict().items():
                    rooms.add_metric([term.name, kind, state], count)
                rooms_of_kind = term.catalog.labs if kind == "lab" else term.catalog.classrooms
                occupied = term.timetable.average_occupied(rooms_of_kind, WORKING_HOURS)
                average_free.add_metric([term.name, kind], occupancy.free + occupancy.shared - occupied)
        yield from (rooms, average_free)

    def _term_priority(self, term: Term) -> tuple[bool, int, int]:
        return term.name in self._configured_terms, (term.held | term.confirmed).bit_count(), term.number


def _quota_usage_gauge(application: RoomsMachine, terms: list[Term]) -> GaugeMetricFamily:
    """Build the gauge of how much of each limit on the server's state, such as open terms or transactions, is used.

    One program can use at most a third, one faculty at most half.
    """
    family = GaugeMetricFamily(
        "aulario_bound_used_ratio",
        "Used fraction of each limit, from 0 to 1: open_terms, terms_ever, transactions, "
        "transactions_per_term (of the fullest term), holds, faculties, programs (of the fullest limit on programs).",
        labels=["bound"],
    )
    state, bounds = application.inventory, application.settings.bounds
    programs = (
        (state.shares.active_programs, bounds.programs_max),
        (state.shares.most_programs_per_faculty(), bounds.programs_per_faculty_max),
        (len(state.programs), bounds.programs_ever_max),
    )
    for bound, used_amount, limit in (
        ("open_terms", len(terms), bounds.open_terms_max),
        ("terms_ever", state.opened_term_count, bounds.terms_ever_max),
        ("transactions", len(state.sessions) + len(state.holds), bounds.transactions_max),
        (
            "transactions_per_term",
            max((term.transactions for term in terms), default=0),
            bounds.transactions_per_term_max,
        ),
        ("holds", len(state.holds), bounds.holds_max),
        ("faculties", len(state.faculties), bounds.faculties_max),
        ("programs", *max(programs, key=lambda usage: usage[0] / usage[1])),
    ):
        family.add_metric([bound], used_amount / limit)
    return family


def _counter_by_code(name: str, help_: str, counts: Mapping[str, int]) -> CounterMetricFamily:
    family = CounterMetricFamily(name, help_, labels=["code"])
    for code, count in list(counts.items()):
        family.add_metric([code], count)
    return family


def _read_occupancy(term: Term) -> tuple[OccupancyCounts, OccupancyCounts]:
    """Read the occupancy of classrooms and labs, retrying if the event loop changed it between two readings."""
    room_counts = term.classrooms(), term.labs()
    for _ in range(READINGS_MAX):
        previous_reading = room_counts
        room_counts = (term.classrooms(), term.labs())
        if room_counts == previous_reading:
            break
    return room_counts
