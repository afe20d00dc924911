"""`aulario request --change`: amend the enrollment or meeting times of a confirmed request."""

from __future__ import annotations

from datetime import date
from typing import Final
from uuid import uuid4

import click
from click.core import ParameterSource

from ops.cluster.keys import named_principal
from ops.rooms.correction_submission import CorrectionDraft, SubmissionOptions, read_draft, retry_options, submit
from ops.rooms.operator_requests import OPERATOR
from ops.rooms.options.booking_times import date_times_typed
from ops.rooms.options.meeting_times import hours_typed, weeks_typed
from ops.rooms.services.term_dates import calendar_of
from ops.terminal.abbreviations import full_id
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions, pasteable_command, pasteable_option
from ops.terminal.output import printable
from ops.terminal.time_zone import today
from projections.rooms.commands import Amendment, CorrectPlacements
from projections.rooms.domain.meeting_times import Hours, Weeks, weeks_in, without_weeks
from projections.rooms.domain.requirements import ANY, NamedTexts
from projections.rooms.history.store import CONFIRMED, RequestHistory
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery

_OPTIONS: Final = frozenset((
    "--change", "--seats", "--when", "--weeks", "--faculty", "--term", "--transaction-id", "--as", "--dir", "--config",
    "--output",
))  # fmt: skip


def amend(
    changed: str, cluster: ClusterOptions, principal: str | None, output: str, *, faculty_id: int | None,
    term: str | None, seats: int | None, when: str | None, weeks: str | None, transaction_id: str | None,
    first: date | None, last: date | None, whole_term: bool, details: NamedTexts,
) -> None:  # fmt: skip
    """Amend the request with the transaction id `changed`, print the result and raise click's Exit."""
    _reject_other_options()
    sender = SubmissionOptions(OPERATOR if principal is None else named_principal(principal), cluster, output)
    values = {"--seats": seats, "--when": when, "--weeks": weeks}
    options = [pasteable_option(name, value) for name, value in values.items() if value is not None]
    if not options:
        raise click.UsageError("--change requires --seats, --when or --weeks")
    new_weeks = weeks_typed(weeks)
    reason = "new meeting times" if seats is None else "new enrollment" if len(options) == 1 else "request amended"

    def build(history: RequestHistory) -> CorrectionDraft:
        lifecycle = _confirmed_request(history, full_id(changed, history.transaction_ids(faculty_id)), faculty_id, term)
        amendment = Amendment(
            lifecycle.faculty_id, lifecycle.transaction_id, seats, *_times(history, lifecycle, when, new_weeks)
        )
        command = CorrectPlacements(
            transaction_id or str(uuid4()), lifecycle.term, str(sender.principal), reason, amendments=(amendment,)
        )
        command = command._replace(
            amendments=(amendment._replace(details=details or None),), since="" if whole_term else str(today()),
            first=str(first or ""), last=str(last or ""),
        )  # fmt: skip
        retry_command = pasteable_command(
            "request",
            (),
            pasteable_option("--change", lifecycle.transaction_id),
            *options,
            f"--faculty {lifecycle.faculty_id}",
            pasteable_option("--term", lifecycle.term),
            *retry_options(command, sender),
        )
        return CorrectionDraft.of(history, command, retry_command)

    submit(read_draft(sender.cluster, build, is_retry=False), sender)


def _times(
    history: RequestHistory, lifecycle: RequestLifecycle, when: str | None, weeks: Weeks
) -> tuple[Hours | None, Weeks | None]:
    """Return an amendment's hours and weeks. A date sets both, whereas weekly times keep the request's weeks."""
    if when is not None and (times := date_times_typed(when, weeks, lambda: calendar_of(history, lifecycle.term, {}))):
        return without_weeks(times), weeks_in(times)
    return hours_typed(when, weeks or (lifecycle.fit or ANY).weeks) or None, weeks or None


def _reject_other_options() -> None:
    context = click.get_current_context()
    for parameter in context.command.params:
        is_given = context.get_parameter_source(parameter.name or "") is ParameterSource.COMMANDLINE
        if is_given and _OPTIONS.isdisjoint(parameter.opts):
            name = parameter.opts[0] if isinstance(parameter, click.Option) else parameter.human_readable_name
            raise click.UsageError(f"--change cannot be combined with {name}")


def _confirmed_request(
    history: RequestHistory, transaction_id: str, faculty_id: int | None, term: str | None
) -> RequestLifecycle:
    lifecycles = [
        lifecycle for lifecycle in RequestQuery(history).with_id(transaction_id)
        if faculty_id in (None, lifecycle.faculty_id) and term in (None, lifecycle.term)
    ]  # fmt: skip
    confirmed, name = (
        [lifecycle for lifecycle in lifecycles if lifecycle.result == CONFIRMED],
        printable(transaction_id),
    )
    if len(confirmed) > 1:
        raise CommandExit(f"several requests have the transaction id {name}; add --faculty", REFUSED)
    if confirmed:
        return confirmed[0]
    if lifecycles:
        raise CommandExit(f"cannot change {printable(lifecycles[-1].called)}: it has no allocation now", REFUSED)
    raise CommandExit(f"no request has the transaction id {name}; aulario allocations lists the ids", REFUSED)
