"""The options that the commands for room corrections share, and the correction that they describe."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import click

from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import (
    CorrectionDraft,
    SubmissionOptions,
    dry_run_option,
    retry_options,
)
from ops.commands.rooms.operator_requests import as_option
from ops.commands.rooms.options.correction_scope import ScopeOptions, option_group
from ops.commands.rooms.options.read_position import read_position_option
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import TermCorrection, plan_correction
from ops.services.logged_settings import current_configuration
from ops.text.output_formats import JSON, TABLE


class CorrectionOptions(NamedTuple):
    """The options shared by all correction commands."""

    reason: str
    transaction_id: str | None
    read_seq: int | None
    is_dry_run: bool
    principal: Principal
    cluster: ClusterOptions
    output: str

    @property
    def submission_options(self) -> SubmissionOptions:
        return SubmissionOptions(self.principal, self.cluster, self.output, self.is_dry_run)

    def attempt(self) -> Attempt:
        return self.submission_options.attempt(self.reason, self.transaction_id, self.read_seq)


correction_options = option_group(
    "options",
    CorrectionOptions,
    click.option("--reason", type=NAME, required=True, help="The reason, which is recorded in the log."),
    click.option("--transaction-id", type=NAME, metavar="TX", help="Retry an earlier correction with this id."),
    read_position_option,
    dry_run_option,
    as_option,
    cluster_options,
    output_option(TABLE, JSON),
)
corrected_term_option = click.option("--term", type=NAME, help="The term (default: the current one).")
allow_unplaced_option = click.option(
    "--allow-unplaced", is_flag=True, help="Proceed even if some meetings find no other room."
)


def parse_room_correction(
    term: str | None, limits: ScopeOptions, options: CorrectionOptions, **changes: Any
) -> TermCorrection:
    """Return the correction with these fields of `TermCorrection`, by default in the current term."""
    config = current_configuration(options.cluster, local_log(options.cluster))
    days, during = limits.parse()
    return TermCorrection(term=config.current_term if term is None else term, days=days, during=during, **changes)


def draft_room_correction(
    verb: str,
    rooms: Sequence[str],
    correction: TermCorrection,
    limits: ScopeOptions,
    options: CorrectionOptions,
    flags: Sequence[str] = (),
) -> CorrectionDraft:
    """Plan a correction of some rooms. Raise OperationError."""
    sender = options.submission_options
    attempt = options.attempt()
    history = local_log(options.cluster).current()
    plan = plan_correction(history, sender.actor, correction, attempt)
    retry_command = pasteable_command(
        verb,
        rooms,
        *flags,
        *limits.retry_options(),
        pasteable_option("--reason", options.reason),
        pasteable_option("--term", correction.term),
        *retry_options(plan.command, sender),
    )
    return CorrectionDraft.from_plan(history, plan, retry_command)
