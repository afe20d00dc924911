"""The primary's time for each write, by operation and by kind of client."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from prometheus_client.metrics_core import Metric

from nodes.keys.principals import Principal
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.process.labeled_latencies import LabeledLatencies
from nodes.rooms.client_metrics import interactive_writes_metric, is_part_of_import
from nodes.rooms.wire.request_types import RequestType
from projections.rooms.domain.attribution import COMMAND
from projections.rooms.domain.term_rules import REQUESTER_ROLE


class WriteKind(NamedTuple):
    operation: str
    client: str
    is_imported: bool


class WriteLatencies:
    def __init__(self) -> None:
        self._by_kind = LabeledLatencies(
            "aulario_write_seconds",
            "Time at the primary from receiving a write to answering it, without retries of logged writes. Operations: "
            "book, import (a new row of a list), request (by a lecturer), answer (to a proposal or request), release, "
            "reinstate, correct, open, close, dates, rules and directory. The client is a command, faculty or web.",
            ("operation", "client"),
        )
        self._interactive = Histogram(LEG_BOUNDS_US)

    def observe(self, kind: WriteKind, latency_us: int) -> None:
        self._by_kind.series(kind.operation, kind.client).observe(latency_us)
        # Faculties and web interfaces measure their own writes, nearer to the client.
        if kind.client == "command" and not kind.is_imported:
            self._interactive.observe(latency_us)

    def collect(self) -> Iterator[Metric]:
        yield from self._by_kind.collect()
        yield interactive_writes_metric(self._interactive)


def classify_write(request_type: RequestType, message: Any, peer: Principal | None) -> WriteKind:
    operation, client = _write_labels(request_type, message, peer)
    return WriteKind(operation, client, is_part_of_import(message.attribution))


def _write_labels(request_type: RequestType, message: Any, peer: Principal | None) -> tuple[str, str]:
    operation, attribution = request_type.operation or request_type.label, message.attribution
    if operation == "book" and attribution is not None:
        if attribution.import_id:
            operation = "import"
        elif attribution.role == REQUESTER_ROLE:
            operation = "request"
    # Commands also use the keys of faculties and web interfaces, so the attribution comes first.
    if attribution is not None and attribution.via:
        return operation, "command" if attribution.via == COMMAND else "web"
    key_kind = "faculty" if peer is None else peer.kind
    if key_kind == "web":
        return operation, "web"
    # A faculty process sends only the steps of transactions, numbers its programs itself, and attributes no answer.
    is_direct = getattr(message, "by_name", False) or (operation == "answer" and attribution is not None)
    is_relayed = key_kind == "faculty" and request_type.command is None and not is_direct
    return operation, "faculty" if is_relayed else "command"
