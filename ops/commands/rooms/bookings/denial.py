"""Give the numbers behind a denied request, and the command that explains it."""

from collections.abc import Sequence
from contextlib import suppress

from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.commands.log.command_log import local_log
from ops.commands.terminal.abbreviations import abbreviate_ids
from ops.commands.terminal.wrapping import terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.text.formatting import format_count, printable_text
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.explanations import build_explanation


def explain_denial(cluster: ClusterOptions, faculty_id: int, request: ProgramRequest, denial: Res) -> Sequence[str]:
    """Return the lines that follow a denial. The free rooms are counted only if a log on this machine has the event."""
    transaction_id = denial.transaction_id
    denied_seq = None if denial.receipt is None else denial.receipt.seq
    requested_line = f"requested    {_format_request(request.classrooms, request.labs, request.fit)}"
    reason = None
    # The result must be printed even if there is no readable log, or the user will not wait for a long one.
    with suppress(KeyboardInterrupt):
        if history := local_log(cluster).after(denial.receipt):
            short_id = abbreviate_ids([transaction_id], history.transaction_ids())[transaction_id]
            for booking in history.bookings_with_id(transaction_id, faculty_id):
                if booking.number == denied_seq:
                    reason = build_explanation(history, booking.number)
    if reason is None:
        command = pasteable_command("explain", [transaction_id])
        return requested_line, printable_text(f"details      on a server, run: {command}")
    # A retry gets the original result whatever its arguments, so the requested numbers come from the log too.
    free = _format_room_counts(reason.free_classrooms, reason.free_labs, reason.asked_labs > 0)
    if not (reason.asked_classrooms or reason.asked_labs):
        free = f"{format_count(reason.seats, 'seat')} in classrooms"
    qualifier = "" if reason.fit is None else " that meet the requirements"
    command = pasteable_command(
        "explain", [transaction_id if terminal_width() is None else short_id], cluster.cluster_flag
    )
    return (
        f"requested    {_format_request(reason.asked_classrooms, reason.asked_labs, reason.fit)}",
        f"free         {free}{qualifier}",
        printable_text(f"details      {command}"),
    )


def _format_request(classrooms: int, labs: int, fit: Requirements | None) -> str:
    if fit and not (classrooms or labs):
        return f"{format_count(fit.headcount, 'seat')} in total"
    return _format_room_counts(classrooms, labs, labs > 0)


def _format_room_counts(classrooms: int, labs: int, shows_labs: bool) -> str:
    return format_count(classrooms, "classroom") + (f" and {format_count(labs, 'lab')}" if shows_labs else "")
