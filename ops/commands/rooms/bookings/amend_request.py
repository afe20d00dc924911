"""Find the booking that `aulario change` names, and send the change."""

from collections.abc import Mapping
from typing import Any

import click

from nodes.rooms.principals import OPERATOR
from ops.commands.cluster.keys import parse_principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import (
    CorrectionDraft,
    SubmissionOptions,
    retry_options,
    submit_correction,
)
from ops.commands.rooms.options.booking_fields import field_retry_options, parse_day_options, parse_field_options
from ops.commands.rooms.options.correction_scope import ScopeOptions
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.rooms.options.meeting_times import print_notes
from ops.commands.terminal.abbreviations import expand_abbreviated_id
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.errors import REFUSED, OperationError
from ops.services.bookings.change import BookingChange, plan_change
from ops.services.outside_accounts import outside_account_notes
from ops.text.formatting import printable_text
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory


def amend_request(
    command: click.Command, typed_id: str, options: Mapping[str, Any], cluster: ClusterOptions, output: str
) -> None:
    """Amend a booking, print the result and raise click's Exit. `command` has the options for a retry."""
    principal = OPERATOR if options["principal"] is None else parse_principal(options["principal"])
    sender = SubmissionOptions(principal, cluster, output, options["is_dry_run"])
    days = parse_day_options(options)
    limits = ScopeOptions(days.first, days.last, days.on, days.whole_term, options["during"])
    change = BookingChange(
        fields=parse_field_options(options),
        days=days,
        during=limits.parse()[1],
        restore=options["restores"],
        instead_of=options["instead_of"],
    )
    attempt = sender.attempt(options["reason"], options["transaction_id"], options["read_seq"])
    print_notes(outside_account_notes(cluster.load_configuration(), change.fields.accounts or ()))
    history = local_log(cluster).current()
    require_known_faculty(options["faculty_id"], cluster, history, REFUSED)
    booking = _find_confirmed_booking(
        history, typed_id, options["faculty_id"], options["term"], restores=change.restore
    )
    plan = plan_change(history, sender.actor, booking.key, change, attempt)
    retry_command = pasteable_command(
        "change",
        [booking.transaction_id],
        *field_retry_options(command, change.fields),
        change.instead_of and pasteable_option("--instead-of", change.instead_of),
        "--restore" if change.restore else "",
        *limits.retry_options(),
        "" if attempt.reason is None else pasteable_option("--reason", attempt.reason),
        f"--faculty {booking.faculty_id}",
        pasteable_option("--term", booking.term.name),
        *retry_options(plan.command, sender),
    )
    submit_correction(CorrectionDraft.from_plan(history, plan, retry_command), sender)


def _find_confirmed_booking(
    history: RequestHistory, typed_id: str, faculty_id: int | None, term: str | None, *, restores: bool
) -> Booking:
    transaction_id = expand_abbreviated_id(typed_id, history.transaction_ids(faculty_id))
    bookings = [each for each in history.bookings_with_id(transaction_id, faculty_id) if term in (None, each.term.name)]
    confirmed = [each for each in bookings if each.reported_state == CONFIRMED or (restores and each.is_restorable)]
    name = printable_text(transaction_id)
    if len(confirmed) > 1:
        raise OperationError(f"several requests have the transaction id {name}; add --faculty", REFUSED)
    if confirmed:
        return confirmed[0]
    if bookings:
        remedy = "restore its meeting with --on DATE --restore" if bookings[-1].is_restorable else "request it again"
        raise OperationError(
            f"cannot change {printable_text(bookings[-1].name)}: it has no allocation now; {remedy}", REFUSED
        )
    raise OperationError(f"no request has the transaction id {name}; aulario allocations lists the ids", REFUSED)
