"""List the allocations that `aulario term open` released by replacing a term's sample rooms."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

from nodes.rooms.wire.schema import Receipt
from ops.log.committed_history import read_once_committed
from ops.rooms.operator_requests import ReplyDetails
from ops.terminal.options import ClusterOptions, pasteable_command, pasteable_option
from ops.terminal.output import printable_text
from ops.terminal.wrapping import echo
from ops.text.room_ranges import room_list
from projections.rooms.decisions.open_term import SAMPLES_REPLACED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery


def describe_released_allocations(cluster: ClusterOptions, term: str, receipt: Receipt | None) -> ReplyDetails:
    """Describe the allocations that a successful command released. In JSON, `released` is null if they are unknown."""
    released_requests = (
        ()
        if receipt is None
        else read_once_committed(cluster, receipt.seq, partial(_allocations_released_by, receipt.seq))
    )
    if released_requests is None:
        list_command = pasteable_command("allocations", (), pasteable_option("--term", term), "--all")
        echo(
            "note: if the term had sample rooms, their allocations were released; this machine has no up-to-date log, "
            f"so list them on a server with `{list_command}`",
            err=True,
        )
        return ReplyDetails({"released": None}, ())
    lines = [f"released     {describe_allocation(lifecycle)}" for lifecycle in released_requests]
    return ReplyDetails({"released": list(map(_allocation_json_fields, released_requests))}, lines)


def describe_allocation(lifecycle: RequestLifecycle) -> str:
    """Return an allocation's program, rooms and transaction on one line."""
    transaction = f"transaction {lifecycle.transaction_id} of faculty {lifecycle.faculty_id}"
    return printable_text(f"{lifecycle.display_label}: {room_list(lifecycle.rooms)} ({transaction})")


def _allocation_json_fields(lifecycle: RequestLifecycle) -> dict[str, Any]:
    return {
        "transaction_id": lifecycle.transaction_id,
        "faculty_id": lifecycle.faculty_id,
        "program": lifecycle.program,
        "group": lifecycle.group or None,
        "rooms": list(lifecycle.rooms),
    }


def _allocations_released_by(seq: int, history: RequestHistory) -> Sequence[RequestLifecycle]:
    """Return the allocations released by the command that ended with event `seq`.

    The releases directly precede the events that store the catalog and assign it to the term.
    """
    log, requests, released_requests = EventLogReader(history), RequestQuery(history), []
    for event in map(log.event, range(seq - 1, 0, -1)):
        assert event is not None, "the log has no gaps"
        if event.type == "CatalogAdopted":
            continue
        lifecycle = requests.lifecycle_of(event.request) if event.type == "Released" and event.request else None
        if lifecycle is None or lifecycle.ended is None or lifecycle.ended.reason != SAMPLES_REPLACED:
            break
        released_requests.append(lifecycle)
    return released_requests[::-1]
