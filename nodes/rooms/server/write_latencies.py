"""Internal: the primary's time for each write, by operation and by kind of client."""

from __future__ import annotations

from typing import Any

from nodes.keys.principals import Principal
from nodes.process.labeled_latencies import LabeledLatencies
from nodes.rooms.wire.request_types import RequestType
from projections.rooms.domain.attribution import COMMAND
from projections.rooms.domain.term_rules import REQUESTER_ROLE


def build_write_latencies() -> LabeledLatencies:
    return LabeledLatencies(
        "aulario_write_seconds",
        "Time at the primary from receiving a write to answering it, without retries of logged writes. Operations: "
        "book, import (a new row of a list), request (by a lecturer), answer (to a proposal or request), release, "
        "reinstate, correct, open, close, dates, rules and directory. The client is a command, faculty or web.",
        ("operation", "client"),
    )


def write_labels(request_type: RequestType, message: Any, peer: Principal | None) -> tuple[str, str]:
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
    # A faculty process sends only the steps of transactions, and numbers its programs itself.
    is_relayed = key_kind == "faculty" and request_type.command is None and not getattr(message, "by_name", False)
    return operation, "faculty" if is_relayed else "command"
