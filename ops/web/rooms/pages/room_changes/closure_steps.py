"""/aulas/corregir/pasos/KEY previews a closure or a reopening across terms, and sends its steps."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple
from urllib.parse import parse_qsl, urlencode, urlsplit

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Res
from ops.config.time_zone import current_moment, today
from ops.services.bookings.correct import TermCorrection
from ops.services.bookings.correction_effects import applied_effects
from ops.services.bookings.corrections import sections_in_correction
from ops.services.closures.closure_texts import closure_name, lifted_closure_in_words
from ops.services.closures.lifting import is_reopening_outdated
from ops.services.closures.step_texts import page_step_in_words
from ops.services.closures.steps import CorrectionStep, StepPlan, dry_run_steps
from ops.services.closures.undoing import plan_undo_across_terms
from ops.services.plans import Actor
from ops.text.refusals import translate_refusal
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.term_labels import term_label
from ops.text.translations import Translations
from ops.web.actions.commands import CLOSE, REOPEN, CommandSender, refusal_if_too_large
from ops.web.actions.dry_runs import run_on_state_in_child
from ops.web.actions.page_action import PageAction
from ops.web.actions.unconfirmed_corrections import (
    NO_PREVIEW,
    PATH,
    CorrectionOrigin,
    CorrectionPreviews,
    PendingCorrection,
)
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.room_changes.affected_sections import (
    AffectedSectionRow,
    affected_section_rows,
    outcome_sentences,
    with_chosen_rooms,
)
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.localization import is_outage, redirect_with_refusal, refusal_detail
from projections.rooms.commands import UNAVAILABLE, Result
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.periods import union
from projections.rooms.domain.years import first_day_in_name

STEPS_PATH: Final = f"{PATH}/pasos"


@dataclass(slots=True)
class PendingSteps:
    """A previewed plan, and how far it has been sent.

    - `corrections`: the preview of each correction, by its transaction id
    - `done`: the event of each finished step, by its index; 0 if nothing had to change
    - `is_outdated`: whether the rooms have changed since the preview, so that it can no longer be confirmed
    - `refusal`: the reply that stopped the plan. A started plan without one is waiting for an answer
    """

    origin: CorrectionOrigin
    plan: StepPlan
    corrections: dict[str, PendingCorrection]
    is_started: bool = False
    is_outdated: bool = False
    done: dict[int, int] = field(default_factory=dict)
    refusal: Res | None = None

    @property
    def is_finished(self) -> bool:
        return len(self.done) == len(self.plan.steps)

    @property
    def may_continue(self) -> bool:
        """Whether sending the same steps again can help. After a refusal, only a new preview can."""
        return self.refusal is None or self.refusal.status == UNAVAILABLE


class StepView(NamedTuple):
    """A step on the page. `state` is a key of the translations in `steps.states`, or "" before the confirmation."""

    text: str
    state: str
    seq: int = 0
    heading: str = ""
    rows: Sequence[AffectedSectionRow] = ()


class ClosureStepPages:
    def __init__(
        self, config: ClusterConfig, follower: LogFollower, previews: CorrectionPreviews, sender: CommandSender
    ) -> None:
        self._config = config
        self._history = follower.history
        self._previews = previews
        self._sender = sender
        self._pending: Uploads[PendingSteps] = Uploads()

    @property
    def routes(self) -> Sequence[PageRoute]:
        return [
            PageRoute(STEPS_PATH + "/{key}", self._show, Access.OPERATORS),
            PageRoute(STEPS_PATH + "/{key}", self._confirm, Access.OPERATORS, methods=["POST"]),
        ]

    async def preview(self, origin: CorrectionOrigin, plan: StepPlan) -> Response | Res:
        """Dry-run a plan. Return the redirect to its preview, or the refusal that a step would get."""
        before = [sections_in_correction(self._history, step.command) for step in plan.corrections]
        tried_plan = await self._dry_run(plan)
        if isinstance(tried_plan, Res):
            return tried_plan
        corrections = {}
        for step, old_sections in zip(tried_plan.corrections, before, strict=True):
            assert step.result is not None
            corrections[step.command.transaction_id] = PendingCorrection(
                origin=origin,
                command=step.command,
                replan=None,
                calendar=step.calendar,
                before=old_sections,
                sections=step.result.effects,
                alternatives=step.result.alternatives,
                rejected_requests=step.result.rejected_requests,
            )
        key = self._pending.store(PendingSteps(origin, tried_plan, corrections))
        return RedirectResponse(f"{STEPS_PATH}/{key}", 303)

    async def preview_undo(
        self, origin: CorrectionOrigin, actor: Actor, reopening: TermCorrection, reason: str
    ) -> Response | Res | None:
        """Preview the reopening that undoes a closure, or return None if it concerns only the closure's own term."""
        plan = plan_undo_across_terms(self._history, self._config, actor, reopening, reason, today())
        if plan is None:
            return None
        subject = abbreviate_room_ids(reopening.reopens) or origin.subject
        return await self.preview(CorrectionOrigin(REOPEN, subject, origin.url), plan)

    async def _dry_run(self, plan: StepPlan) -> StepPlan | Res:
        for step in plan.corrections:
            if refusal := refusal_if_too_large(step.command):
                return refusal
        now = current_moment()
        result = await run_in_threadpool(
            run_on_state_in_child, self._config, self._history.head, lambda state: dry_run_steps(state, plan, now)
        )
        if result is None:
            return Res("", UNAVAILABLE, NO_PREVIEW)
        if isinstance(result, Result):
            return Res(result.transaction_id, result.status, result.code, result.reason)
        return result

    def _require_pending(self, request: Request) -> PendingSteps:
        pending = self._pending.get(request.path_params["key"])
        if pending is None:
            raise HTTPException(404, translations_for(request)("steps.expired"))
        return pending

    async def _show(self, request: Request) -> Response:
        pending = self._require_pending(request)
        translate = translations_for(request)
        origin = pending.origin
        plan = pending.plan
        # Users need not know about years, so the steps that open them are not listed.
        numbered_steps = enumerate(plan.corrections, start=len(plan.openings))
        views = [_step_view(pending, index, step, translate) for index, step in numbered_steps]
        corrections = [pending.corrections[step.command.transaction_id] for step in plan.corrections]
        rows = [row for view in views for row in view.rows]
        sections = [section for correction in corrections for section in correction.sections]
        readers = set[str]().union(*map(self._previews.reason_readers, corrections))
        return render_template(
            request,
            "rooms/closure_steps.html",
            pending=pending,
            kind=origin.kind,
            title=translate(f"preview.titles.{origin.kind}", subject=origin.subject),
            steps=views,
            lifted=[lifted_closure_in_words(closure, translate) for closure in plan.lifted_closures],
            covering=[closure_name(closure, translate) for closure in plan.covering_closures],
            summary=list(outcome_sentences(origin.kind, rows, sections, translate, is_done=pending.is_finished)),
            stopped=_stop_key(pending),
            failure=_describe_failure(pending, translate),
            moving=sum(origin.kind == REOPEN or not row.unplaced_dates for row in rows),
            lost_meetings=sum(map(_count_lost_meetings, sections)),
            reason=corrections[0].command.reason if corrections else "",
            reason_readers=readers,
            rejected_requests=[each for correction in corrections for each in correction.rejected_requests],
            reopen_url=_reopen_url(pending),
        )

    async def _confirm(self, request: Request) -> Response:
        pending = self._require_pending(request)
        form = await read_form(request)
        url = request.url.path
        if not pending.is_started:
            if any(is_reopening_outdated(self._history, step.command) for step in pending.plan.corrections):
                pending.is_outdated = True
                return RedirectResponse(url, 303)
            plan = _with_form_choices(pending, form)
            # A step that fails leaves the earlier ones applied, so find what can be found before the first.
            if isinstance(refusal := await self._dry_run(plan), Res) and not pending.is_started:
                has_chosen_rooms = pending.origin.kind == CLOSE and plan != pending.plan
                if has_chosen_rooms and not isinstance(await self._dry_run(pending.plan), Res):
                    return redirect_with_refusal(url, refusal, translations_for(request))  # another room may be free
                pending.is_outdated = refusal.status != UNAVAILABLE
                return redirect_with_refusal(pending.origin.url, refusal, translations_for(request))
            if not pending.is_started:  # a second press may have started it meanwhile
                pending.plan = plan
                pending.is_started = True
        if pending.may_continue:
            await self._send_remaining_steps(request, pending)
        return RedirectResponse(url, 303)

    async def _send_remaining_steps(self, request: Request, pending: PendingSteps) -> None:
        """Send each step until one fails. A step that is sent again has the same id, and so is applied once."""
        origin = pending.origin
        pending.refusal = None
        for index, step in enumerate(pending.plan.steps):
            if index in pending.done:
                continue
            seq = 0
            for message in step.requests:
                action = PageAction(
                    request, f"corrected a term: {origin.kind}", term=message.term, subject=origin.subject
                )
                answer = await action.send(self._sender, message)
                if answer is None or isinstance(answer, Res):
                    pending.refusal = answer
                    return
                seq = answer.receipt.seq if answer.receipt else 0
            pending.done[index] = seq
            if isinstance(step, CorrectionStep):
                correction = pending.corrections[step.command.transaction_id]
                correction.result_seq = seq
                if seq <= self._history.seq:  # otherwise the preview stays
                    correction.sections = applied_effects(self._history, step.command, seq, today())


def _count_lost_meetings(effect: BookingEffect) -> int:
    """Count the meetings that leave a room and have no other."""
    if effect.unplaced is None:
        return 0
    vacated_times = union(move.when.stored for move in effect.moved if move.room)
    return len(effect.unplaced._replace(stored=effect.unplaced.stored & vacated_times).occurrences())


def _field_prefix(index: int) -> str:
    return f"paso-{index}-"


def _with_form_choices(pending: PendingSteps, form: FormData) -> StepPlan:
    """Return the previewed plan with the user's choices: whether sections return, and alternative rooms."""
    plan = pending.plan
    if pending.origin.kind == REOPEN:
        return plan if form.get("vuelven") else plan.without_returns()
    corrections = []
    for index, step in enumerate(plan.corrections, start=len(plan.openings)):
        command = with_chosen_rooms(pending.corrections[step.command.transaction_id], form, _field_prefix(index))
        corrections.append(step._replace(command=command))
    return plan._replace(corrections=corrections)


def _step_view(pending: PendingSteps, index: int, step: CorrectionStep, translate: Translations) -> StepView:
    command = step.command
    view = StepView(page_step_in_words(step, translate), _state_of_step(pending, index), pending.done.get(index, 0))
    if pending.is_started and index not in pending.done:
        return view
    if first_day_in_name(command.term):
        years = {each.command.term for each in pending.plan.corrections if first_day_in_name(each.command.term)}
        heading = term_label(command.term, translate, with_dates=len(years) > 1)
    else:
        heading = translate("steps.headings.term", term=command.term)
    rows = affected_section_rows(pending.corrections[command.transaction_id], translate, _field_prefix(index))
    return view._replace(heading=heading, rows=list(rows))


def _state_of_step(pending: PendingSteps, index: int) -> str:
    if not pending.is_started:
        return ""
    if index in pending.done:
        return "done"
    # If a year could not be opened, the first listed step shows the failure.
    if index > max(len(pending.done), len(pending.plan.openings)):
        return "waiting"
    return "unanswered" if pending.refusal is None else "refused"


def _describe_failure(pending: PendingSteps, translate: Translations) -> str:
    refusal = pending.refusal
    if refusal is None:
        return ""
    if is_outage(refusal):
        return f"{translate('steps.unavailable')} {refusal_detail(refusal, translate)}"
    if len(pending.done) < len(pending.plan.openings):  # the servers' reason would name the year
        return translate("steps.year_not_opened", code=refusal.code or refusal.status)
    return translate_refusal(refusal.reason, translate) or refusal.code or ""


def _stop_key(pending: PendingSteps) -> str:
    """Return the key in `steps.stopped` that describes the rooms of an unfinished plan."""
    if pending.origin.kind == REOPEN:
        return "partial"
    sent_count = len(pending.done) + (pending.refusal is None)
    sent_steps = pending.plan.steps[:sent_count]
    may_be_closed = any(isinstance(step, CorrectionStep) and step.changes_closures for step in sent_steps)
    return "partial" if may_be_closed else "still_open"


def _reopen_url(pending: PendingSteps) -> str:
    """Return the URL of the form that reverses a closure. It is the closure's own form, with its rooms and dates."""
    if pending.origin.kind != CLOSE:
        return ""
    plan = pending.plan
    fields = dict(parse_qsl(urlsplit(pending.origin.url).query)) | {"accion": REOPEN}
    holders = [step.command.term for step in plan.corrections if step.command.closes]
    holders += [closure.term for closure in plan.covering_closures]
    # A form offers the rooms that its own term or a year has closed, but not those that a later term has.
    if holders and not first_day_in_name(holders[0]):
        fields["periodo"] = holders[0]
    return f"{PATH}?{urlencode(fields)}"
