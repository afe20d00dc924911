"""Give the numbers behind a denied request, and the command that explains it."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from nodes.rooms.wire.schema import ProgramRequest, Res
from ops.commands.terminal.abbreviations import abbreviate_ids
from ops.commands.terminal.wrapping import terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.log.committed_history import read_once_committed
from ops.text.formatting import format_count, printable_text
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.explanations import ResultExplanation, build_explanation


def explain_denial(cluster: ClusterOptions, faculty_id: int, request: ProgramRequest, denial: Res) -> Sequence[str]:
    """Return the lines that follow a denial. The free rooms are counted only if a log on this machine has the event."""
    transaction_id = denial.transaction_id
    denied_seq = None if denial.receipt is None else denial.receipt.seq
    requested_line = f"requested    {_format_room_counts(request.classrooms, request.labs, request.labs > 0)}"

    def read_explanation(history: RequestHistory) -> tuple[ResultExplanation, str] | None:
        for booking in history.bookings_with_id(transaction_id, faculty_id):
            if booking.number == denied_seq:
                abbreviations = abbreviate_ids([transaction_id], history.transaction_ids())
                return build_explanation(history, booking.number), abbreviations[transaction_id]
        return None

    explanation = None
    # The result must be printed even if there is no readable log, or the user will not wait for a long one.
    with suppress(KeyboardInterrupt):
        explanation = read_once_committed(cluster, denial.receipt, read_explanation)
    if explanation is None:
        command = pasteable_command("explain", [transaction_id])
        return requested_line, printable_text(f"details      on a server, run: {command}")
    reason, short_id = explanation
    # A retry gets the original result whatever its arguments, so the requested numbers come from the log too.
    has_labs = reason.asked_labs > 0
    qualifier = "" if reason.fit is None else " that meet the requirements"
    command = pasteable_command(
        "explain", [transaction_id if terminal_width() is None else short_id], cluster.cluster_flag
    )
    return (
        f"requested    {_format_room_counts(reason.asked_classrooms, reason.asked_labs, has_labs)}",
        f"free         {_format_room_counts(reason.free_classrooms, reason.free_labs, has_labs)}{qualifier}",
        printable_text(f"details      {command}"),
    )


def _format_room_counts(classrooms: int, labs: int, shows_labs: bool) -> str:
    return format_count(classrooms, "classroom") + (f" and {format_count(labs, 'lab')}" if shows_labs else "")
