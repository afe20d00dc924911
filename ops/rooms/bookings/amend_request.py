"""Build and send the amendment that the options of `aulario change` describe."""

from __future__ import annotations

import re
from typing import Final, NamedTuple
from uuid import uuid4

import click

from nodes.rooms.principals import OPERATOR
from ops.cluster.keys import parse_principal
from ops.rooms.correction_submission import (
    ENGLISH,
    CorrectionDraft,
    SubmissionOptions,
    build_draft_from_log,
    retry_options,
    submit_correction,
)
from ops.rooms.options.booking_times import parse_dates_option
from ops.rooms.options.correction_scope import ScopeOptions
from ops.rooms.options.meeting_times import parse_hours_option, parse_weeks_option
from ops.rooms.options.read_position import choose_read_seq
from ops.services.booking_editor import BookingEditor
from ops.services.correction_scope import CorrectionScope, InvalidCorrection
from ops.terminal.abbreviations import expand_abbreviated_id
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions, pasteable_command, pasteable_option, require_valid_name
from ops.terminal.output import printable_text
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.requirements import NamedTexts
from projections.rooms.history.store import CONFIRMED, RequestHistory
from projections.rooms.queries.effects import current_booking
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery

_CLOCK: Final = r"\s*\d\d?([:.h]\d\d)?\s*([ap]m)?\s*"
_TIMES_ONLY: Final = re.compile(rf"{_CLOCK}(-|\N{{EN DASH}}|to){_CLOCK}", re.IGNORECASE)
"""Times without a day, such as `10-12`. With `--on`, they mean that day."""


class NewValues(NamedTuple):
    """The options that state a change. None keeps a value."""

    seats: int | None
    when: str | None
    weeks: str | None
    details: NamedTexts
    needs: tuple[str, ...] | None
    name: str | None
    restores: bool
    accounts: tuple[str, ...] | None = None

    def retry_options(self) -> list[str]:
        values = {"--seats": self.seats, "--when": self.when, "--weeks": self.weeks, "--name": self.name}
        options = [pasteable_option(name, value) for name, value in values.items() if value is not None]
        options += [pasteable_option("--detail", f"{name}={text}") for name, text in self.details]
        options += [pasteable_option("--need", need) for need in self.needs or ()]
        if self.accounts is not None:
            options += [pasteable_option("--account", account) for account in self.accounts or ("",)]
        flags = {"--no-needs": self.needs == (), "--restore": self.restores}
        return options + [flag for flag, is_given in flags.items() if is_given]

    @property
    def default_reason(self) -> str:
        kinds = {
            "new enrollment": self.seats is not None,
            "new meeting times": self.when is not None or self.weeks is not None,
            "new details": self.details or self.name is not None or self.accounts is not None,
            "new features": self.needs is not None,
            "meeting restored": self.restores,
        }
        reasons = [reason for reason, is_changed in kinds.items() if is_changed] or ["new dates"]
        return reasons[0] if len(reasons) == 1 else "request amended"


def amend_request(
    changed: str,
    cluster: ClusterOptions,
    principal: str | None,
    output: str,
    *,
    faculty_id: int | None,
    term: str | None,
    values: NewValues,
    limits: ScopeOptions,
    transaction_id: str | None,
    read_seq: int | None,
    reason: str | None,
    is_dry_run: bool,
) -> None:
    """Amend the request with the transaction id `changed`, print the result and raise click's Exit."""
    actor = OPERATOR if principal is None else parse_principal(principal)
    sender = SubmissionOptions(actor, cluster, output, is_dry_run)
    if not values.retry_options() and (limits.first == limits.last or limits.during):
        raise click.UsageError(
            "nothing to change; give --seats, --when, --weeks, --detail, --need, --name, --restore, "
            "or a new --from or --until"
        )
    if values.restores and (len(values.retry_options()) > 1 or not limits.first or limits.first != limits.last):
        raise click.UsageError("--restore requires --on, and cannot be combined with other changes")
    parse_weeks_option(values.weeks)  # report a typing error before the log is read
    if values.name:
        require_valid_name("--name", values.name)
    if reason is not None:
        require_valid_name("--reason", reason)
    cluster.load_configuration()  # sets the time zone, on which today's date depends
    scope = limits.to_scope()

    def build_draft(history: RequestHistory) -> CorrectionDraft:
        lifecycle = _find_confirmed_request(
            history, expand_abbreviated_id(changed, history.transaction_ids(faculty_id)), faculty_id, term
        )
        base = CorrectPlacements(
            transaction_id or str(uuid4()),
            lifecycle.term,
            str(actor),
            reason or values.default_reason,
            read_seq=choose_read_seq(read_seq, history.seq),
        )
        retry_command = pasteable_command(
            "change",
            [lifecycle.transaction_id],
            *values.retry_options(),
            *limits.retry_options(),
            "" if reason is None else pasteable_option("--reason", reason),
            f"--faculty {lifecycle.faculty_id}",
            pasteable_option("--term", base.term),
            *retry_options(base, sender),
        )
        current = current_booking(history, lifecycle.faculty_id, lifecycle.transaction_id)
        assert current is not None, "the request is confirmed"
        try:
            return CorrectionDraft.from_history(
                history, build_amendment_command(base, current[1], values, scope), retry_command
            )
        except InvalidCorrection as error:
            return CorrectionDraft.from_history(history, base, retry_command, error.text(ENGLISH))

    submit_correction(
        build_draft_from_log(cluster, build_draft, is_retry=transaction_id is not None and not is_dry_run), sender
    )


def build_amendment_command(
    base: CorrectPlacements, booking: BookingState, values: NewValues, scope: CorrectionScope
) -> CorrectPlacements:
    """Raise InvalidCorrection or click.UsageError."""
    editor = BookingEditor(booking, base)
    if not values.retry_options():
        return editor.change_date_range(scope)
    if values.restores:
        assert scope.first is not None, "--restore requires --on"
        return editor.restore_meeting(scope.first, during=scope.hours)
    scope.check(base.term, booking.calendar)
    times_text, weeks = values.when, parse_weeks_option(values.weeks)
    is_one_day = scope.first is not None and scope.first == scope.last
    if times_text is not None and is_one_day and _TIMES_ONLY.fullmatch(times_text):
        times_text = f"{scope.first} {times_text}"
    dates, _ = parse_dates_option(times_text or "", weeks, lambda: booking.calendar)
    hours = () if dates else parse_hours_option(times_text, weeks or booking.requirements.weeks, is_quiet=is_one_day)
    if scope.hours and not dates:
        raise click.UsageError("--during chooses the meeting to move; give its new date and time with --when")
    return editor.build_amendment(
        scope,
        seats=values.seats,
        hours=hours or None,
        weeks=weeks or None,
        dates=dates or None,
        details=values.details or None,
        needs=values.needs,
        name=values.name,
        accounts=values.accounts,
    )


def _find_confirmed_request(
    history: RequestHistory, transaction_id: str, faculty_id: int | None, term: str | None
) -> RequestLifecycle:
    lifecycles = [
        lifecycle
        for lifecycle in RequestQuery(history).find_by_id(transaction_id)
        if faculty_id in (None, lifecycle.faculty_id) and term in (None, lifecycle.term)
    ]
    confirmed, name = (
        [lifecycle for lifecycle in lifecycles if lifecycle.result == CONFIRMED],
        printable_text(transaction_id),
    )
    if len(confirmed) > 1:
        raise CommandExit(f"several requests have the transaction id {name}; add --faculty", REFUSED)
    if confirmed:
        return confirmed[0]
    if lifecycles:
        raise CommandExit(
            f"cannot change {printable_text(lifecycles[-1].display_label)}: it has no allocation now", REFUSED
        )
    raise CommandExit(f"no request has the transaction id {name}; aulario allocations lists the ids", REFUSED)
