"""Preview or send the steps of `aulario room close` and `room reopen` across terms."""

import time
from collections.abc import Sequence
from typing import Any, NoReturn

import click

from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import UNKNOWN, RegistrarAnswer, Res, TermChangeReply
from nodes.rooms.wire.schema import fields_of
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import (
    ENGLISH,
    SubmissionOptions,
    add_lifted_closures,
    add_rejected_requests,
    build_effect_details,
    describe_missing_rooms,
    print_dry_run,
)
from ops.commands.rooms.operator_requests import ReplyDetails
from ops.commands.terminal.exit_codes import INTERRUPTED, OK
from ops.commands.terminal.output import print_json
from ops.commands.terminal.wrapping import echo
from ops.config.time_zone import current_moment
from ops.errors import REFUSED, OperationError
from ops.services.closures.existing_closures import ExistingClosure
from ops.services.closures.step_texts import step_in_words
from ops.services.closures.steps import CorrectionStep, OpeningStep, StepPlan, dry_run_steps
from ops.services.server_requests import exit_status_of, is_unanswered
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON
from projections.rooms.commands import Result
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.planning.correction_preview import RejectedRequest


def dry_run_plan(plan: StepPlan, options: SubmissionOptions) -> StepPlan:
    """Return the plan with each step's result. Raise OperationError if a step would be refused."""
    now = current_moment()
    [result] = local_log(options.cluster).query_state(lambda state: [dry_run_steps(state, plan, now)])
    if isinstance(result, Result):
        problem = f"this would be refused ({result.code}): {result.reason}"
        advice = list(describe_missing_rooms(result.reason, may_leave_unplaced=True)) or ["Nothing was changed."]
        raise OperationError("\n".join((printable_text(problem), *advice)), REFUSED)
    return result


def submit_steps(plan: StepPlan, term: str, options: SubmissionOptions) -> NoReturn:
    """Send the steps of a plan from `dry_run_plan` until one fails, print them, and raise click's Exit."""
    if options.is_dry_run:
        print_dry_run({"semester": term}, _describe_steps(plan.steps, [], options.output), options.output)
    start_s = time.monotonic()
    answers, exit_code = _send_steps(plan, options)
    details = _describe_steps(plan.steps, answers, options.output)
    if options.output == JSON:
        last_answer = answers[-1] if answers else TermChangeReply("", term, None)
        elapsed_ms = round((time.monotonic() - start_s) * 1_000, 1)
        print_json({"semester": term, **fields_of(last_answer), **details.fields, "elapsed_ms": elapsed_ms})
    elif exit_code == OK:
        echo("\n".join(("DONE" if answers else f"DONE: {ENGLISH('steps.already_closed')}", *details.lines)))
    else:
        advice = "The steps marked as done stay applied. Repeat the command to finish the rest."
        echo("\n".join((f"STOPPED at step {len(answers)} of {len(plan.steps)}", *details.lines, advice)))
    raise click.exceptions.Exit(exit_code)


def _send_steps(plan: StepPlan, options: SubmissionOptions) -> tuple[list[RegistrarAnswer], int]:
    """Return the last reply of each step that was sent, and the exit status."""
    interrupt_on_signals()
    sender = Sender(options.cluster.load_configuration())
    answers: list[RegistrarAnswer] = []
    for step in plan.steps:
        for request in step.requests:
            try:
                answer = sender.send(request, plan.role)
            except KeyboardInterrupt:
                interruption = Res(request.transaction_id, UNKNOWN, None, "interrupted while waiting for the servers")
                return [*answers, interruption], INTERRUPTED
            if isinstance(answer, Res):
                return [*answers, answer], exit_status_of(answer)
        answers.append(answer)
    return answers, OK


def _describe_steps(
    steps: Sequence[OpeningStep | CorrectionStep], answers: Sequence[RegistrarAnswer], output: str
) -> ReplyDetails:
    """Describe each step, and the effects of those that were applied. A dry run has no answers."""
    lines = []
    records: list[dict[str, Any]] = []
    effects: list[BookingEffect] = []
    rejected_requests: list[RejectedRequest] = []
    lifted_closures: list[ExistingClosure] = []
    for index, step in enumerate(steps):
        answer = answers[index] if index < len(answers) else None
        status = _status_of(answer) if answers else "planned"
        text = step_in_words(step, ENGLISH)
        seq = answer.receipt.seq if answer and answer.receipt else None
        records.append({"semester": step.requests[0].term, "description": text, "status": status, "seq": seq})
        lines.append(printable_text(f"{status:<13}{text}{f' (event {seq})' if seq else ''}"))
        if isinstance(answer, Res):
            lines.append(printable_text(f"reason       {answer.reason or answer.code}"))
        if isinstance(step, CorrectionStep) and step.result and status in ("planned", "done"):
            effects += step.result.effects
            rejected_requests += step.result.rejected_requests
            lifted_closures += step.lifted_closures
    details = add_lifted_closures(build_effect_details(effects, output), lifted_closures)
    details = add_rejected_requests(details, rejected_requests)
    return ReplyDetails({**details.fields, "steps": records}, [*lines, *details.lines])


def _status_of(answer: RegistrarAnswer | None) -> str:
    if answer is None:
        return "waiting"
    if is_unanswered(answer):
        return "unanswered"
    return "refused" if isinstance(answer, Res) else "done"
