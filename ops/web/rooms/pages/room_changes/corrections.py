"""/aulas/corregir: the form that moves, swaps, closes and reopens rooms."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Final
from urllib.parse import urlencode
from uuid import uuid4

from starlette.datastructures import FormData, QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import principal
from nodes.rooms.wire.messages import Res, TermChangeReply
from ops.config.time_zone import current_moment, today
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import RoomMove, TermCorrection, plan_correction
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.closures.closing import plan_closure
from ops.services.closures.closure_texts import numbered_closure_names
from ops.services.closures.existing_closures import ExistingClosure
from ops.services.closures.lifting import ClosureChoice, SeveralClosures
from ops.services.closures.reopening import plan_reopening
from ops.services.closures.steps import StepPlan
from ops.services.days import DayRange
from ops.services.errors import Forbidden, InvalidInput, input_error_in_words
from ops.services.plans import CommandPlan
from ops.text.dates import date_in_words, date_with_year_in_words, dates_in_words
from ops.text.translations import Translations
from ops.web.actions.commands import (
    CHANGED,
    CLOSE,
    MOVE,
    REOPEN,
    SWAP,
    CommandSender,
    parse_displayed_seq,
)
from ops.web.actions.page_action import PageAction
from ops.web.actions.unconfirmed_corrections import PATH, CorrectionOrigin, CorrectionPreviews
from ops.web.actions.uploads import Uploads
from ops.web.forms import read_form, submission_id
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.room_changes.closure_steps import ClosureStepPages
from ops.web.rooms.pages.room_changes.correction_choices import room_choices
from ops.web.rooms.pages.room_changes.section_details import section_details_in_words
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.default_scope import WHOLE_TERM_FIELD, scope_from_form, scope_template_context
from ops.web.views.localization import redirect_with_refusal
from ops.web.views.room_map import RoomMap, RoomMapBuilder, group_rooms_by_building, room_map_for_request
from ops.web.views.time_input import parse_hours_input
from projections.rooms.commands import OVERTAKEN, CorrectPlacements
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.term_calendar import InvalidDates, parse_date
from projections.rooms.history.booking import Booking
from projections.rooms.queries.placements import Occupant
from projections.rooms.queries.years import is_year

ACTS: Final = MOVE, SWAP, CLOSE, REOPEN

LIMITS: Final = "desde", "hasta", "durante"
"""The fields that limit a correction: its first date, last date and weekly hours."""

CLOSURE_FIELD: Final = "cierre"
"""The checkboxes of the closures that a reopening lifts. Each value is the event that recorded one."""

IN_USE: Final = "IN_USE"
"""A code used only by the pages, for an attempt to close occupied rooms without moving their occupants."""

NAMED_MAX: Final = 10
TITLE_NAMES_MAX: Final = 3
_NUMBER_CHARS_MAX: Final = 15


def build_routes(
    config: ClusterConfig,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    sender: CommandSender,
    previews: CorrectionPreviews,
    step_pages: ClosureStepPages,
) -> Sequence[PageRoute]:
    """Return the routes of the correction form."""
    selections: Uploads[Sequence[str]] = Uploads()
    history = follower.history

    def plan_steps(request: Request, correction: TermCorrection, reason: str) -> StepPlan | None:
        """Return the steps of a closure or a reopening that concerns other terms. Raises InvalidInput."""
        person = signed_in_user(request)
        if correction.closes and person.operator:
            return plan_closure(history, config, person.actor, correction, reason, current_moment())
        if correction.reopens and person.operator:
            return plan_reopening(history, config, person.actor, correction, reason, today())
        return None

    def is_for_one_term(request: Request, action_name: str, term: str, rooms: Sequence[str]) -> bool:
        """Return whether the dates in a form's URL must lie within its term. Raises InvalidInput."""
        if action_name in (MOVE, SWAP):
            return True
        fields = {**request.query_params, "mudar": not request.query_params.get("quedan")}
        if not rooms:
            _parse_limits(fields, translations_for(request))
            return False
        correction = _parse_correction(fields, term, rooms, translations_for(request))
        if action_name == REOPEN:
            correction = replace(correction, lifts=ClosureChoice(is_all=True))
        return plan_steps(request, correction, "") is None

    def closures_to_choose(request: Request, term: str, rooms: Sequence[str]) -> Sequence[ExistingClosure]:
        """Return the closures that the reopening in a form's URL meets, if the user must choose among them."""
        try:
            correction = _parse_correction(request.query_params, term, rooms, translations_for(request))
            if correction.reopens and plan_steps(request, correction, "") is None:
                plan_correction(history, signed_in_user(request).actor, correction, Attempt())
        except SeveralClosures as error:
            return error.closures
        except InvalidInput:
            pass  # the form names the problem
        return ()

    def find_waiting_class(fields: Mapping[str, object]) -> Booking | None:
        """Return the class for which a move frees a room. The field `para` is its number, and never an address."""
        number = str(fields.get("para", ""))[:_NUMBER_CHARS_MAX]
        return history.find_booking(int(number)) if number.isascii() and number.isdecimal() else None

    async def show_correction_form(request: Request) -> Response:
        requested_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        fields = request.query_params
        action_name = fields.get("accion", "")
        selected_rooms = selections.get(fields.get("elegidas", "")) or fields.getlist("aula")
        if action_name not in ACTS or (action_name in (MOVE, SWAP) and not selected_rooms):
            raise HTTPException(404)
        _require_permission(request, action_name)
        room_map = map_builder.get_room_map(requested_map.term)
        base = CorrectPlacements("", requested_map.term, "", "")
        problem = ""
        meeting_at = requested_map.hours if action_name == MOVE else ()
        builder = CorrectionBuilder(history, base, scope_from_form(fields))
        try:
            if is_for_one_term(request, action_name, base.term, selected_rooms):
                builder = CorrectionBuilder(history, base, CorrectionScope.of(*_parse_limits(fields, translate)))
        except InvalidInput as error:
            problem = input_error_in_words(error, translate)
        departing_occupants = builder.occupants(selected_rooms[:1], meeting_at) if action_name in (MOVE, SWAP) else []
        if departing_occupants:
            try:
                signed_in_user(request).actor.role_for([each.section.faculty_id for each in departing_occupants])
            except Forbidden:
                raise HTTPException(403, translate("correct.not_own")) from None
        closures = closures_to_choose(request, base.term, selected_rooms) if action_name == REOPEN else ()
        if not problem:
            try:
                if action_name in (MOVE, SWAP):
                    builder.move(selected_rooms[0], None, meeting_at)
                if action_name == SWAP and fields.get("destino"):
                    builder.move(fields["destino"], None)
            except InvalidCorrection as error:
                problem = error.text(translate)
        buildings = group_rooms_by_building(room_map, translate)
        checked = frozenset(selected_rooms)
        if action_name in (CLOSE, REOPEN):  # the rest of the chosen room's building is the likeliest addition
            buildings = sorted(buildings, key=lambda each: checked.isdisjoint(view.cell.room.id for view in each.rooms))
        room_titles = [
            room_view.title
            for building in buildings
            for room_view in building.rooms
            if room_view.cell.room.id in checked
        ]
        descriptions = [(occupant.section, _describe_occupant(occupant, translate)) for occupant in departing_occupants]
        calendar = builder.calendar
        is_between_terms = is_year(history, room_map.term)
        # "Between terms" does not tell the user in which year its days lie.
        format_day = date_with_year_in_words if is_between_terms else date_in_words
        return render_template(
            request,
            "rooms/correct.html",
            plan=room_map,
            act=action_name,
            chosen=selected_rooms,
            chosen_title=_rooms_title(room_map, selected_rooms, translate),
            checked=checked,
            buildings=buildings,
            about=room_titles[0] if room_titles else "",
            choices=room_choices(action_name, room_map, map_builder, builder, departing_occupants, translate),
            swaps=builder.swaps_for(signed_in_user(request).actor, departing_occupants) if action_name == MOVE else (),
            closures=numbered_closure_names(closures, translate),
            closure_error=translate.table("correct.closure_errors").get(fields.get("mal", "")),
            chosen_closures=_parse_closure_seqs(fields),
            id=fields.get("id") or str(uuid4()),
            reason=fields.get("motivo", ""),
            wrong=fields.get("mal"),
            when=fields.get("cuando", ""),
            who=[(section, summary) for section, summary in descriptions if summary],
            waiting_class=find_waiting_class(fields),
            seq=history.seq,
            calendar=calendar,
            problem=problem,
            is_between_terms=is_between_terms,
            default_first=format_day(calendar.first, translate) if calendar and today() < calendar.first else "",
            default_last=calendar and format_day(calendar.last, translate),
            conflicts=previews.conflict_rows(request),
            limits={name: fields.get(name, "") for name in LIMITS},
            **scope_template_context(fields, calendar, translate),
        )

    def form_url(room_map: RoomMap, form: FormData, rooms: Sequence[str], reason: str) -> str:
        """Return the URL that shows the form again as it was submitted."""
        action_name = str(form["accion"])
        fields = {"periodo": room_map.term, "accion": action_name, "motivo": reason[:500]}
        if action_name in (MOVE, SWAP):
            fields |= {"aula": rooms[0], "destino": str(form.get("elegida", ""))[:500]}
        else:
            fields |= {"elegidas": selections.store(rooms)}
        fields |= {
            name: str(form.get(name, "")).strip()[:500] for name in ("cuando", "para", WHOLE_TERM_FIELD, *LIMITS)
        }
        fields |= {"quedan": "1"} if action_name == CLOSE and not form.get("mudar") else {}
        query = [(name, value) for name, value in fields.items() if value]
        query += [(CLOSURE_FIELD, str(seq)) for seq in _parse_closure_seqs(form)]
        return f"{PATH}?{urlencode(query)}"

    async def submit_correction(request: Request) -> Response:
        """Preview the correction if the form has `vista` or `intercambio`, and otherwise apply it at once."""
        form = await read_form(request)
        translate = translations_for(request)
        _require_permission(request, form.get("accion"))
        room_map = (
            map_builder.get_room_map(str(form.get("periodo", "")))
            if map_builder.has_term(str(form.get("periodo", "")))
            else None
        )
        reason = clean_text(str(form.get("motivo", "")))
        action_name = str(form.get("accion", ""))
        if room_map is None or action_name not in ACTS:
            raise HTTPException(400)
        rooms = (
            [str(form.get("aula"))]
            if action_name in (MOVE, SWAP)
            else [str(value) for value in form.getlist("elegida")]
        )
        url = form_url(room_map, form, rooms, reason)
        seq = parse_displayed_seq(form, follower)
        if form.get("actualizar"):
            return RedirectResponse(url, 303)
        if is_swap := action_name == MOVE and bool(form.get("intercambio")):
            reason = reason or translate(f"preview.reasons.{SWAP}")
        if find_name_error(reason):
            return RedirectResponse(f"{url}&mal=motivo", 303)
        if action_name != MOVE and not form.get("elegida"):
            return RedirectResponse(f"{url}&mal=elegida", 303)

        def plan(correction: TermCorrection, attempt: Attempt) -> CommandPlan[CorrectPlacements]:
            return plan_correction(history, signed_in_user(request).actor, correction, attempt)

        # A preview gets its own id, because a form that is submitted again after Back describes another correction.
        is_preview = is_swap or form.get("vista")
        transaction_id = str(uuid4()) if is_preview else submission_id(form)
        try:
            correction = _parse_correction(form, room_map.term, rooms, translate)
            if correction.reopens:
                correction = replace(correction, lifts=ClosureChoice(_parse_closure_seqs(form)))
            if steps := plan_steps(request, correction, reason):
                origin = CorrectionOrigin(action_name, _rooms_title(room_map, rooms, translate), url)
                result = await step_pages.preview(origin, steps)
                return redirect_with_refusal(url, result, translate) if isinstance(result, Res) else result
            planned = plan(replace(correction, seq=seq), Attempt(reason=reason, id=transaction_id, read_seq=seq))
        except InvalidInput as error:
            if isinstance(error, InvalidCorrection) and error.field == "closures":
                return RedirectResponse(f"{url}&mal={error.code}", 303)
            # The form finds the problem again and names it, unless the room has got an occupant since.
            is_unused = isinstance(error, InvalidCorrection) and error.code in ("unused", "unused_from_today")
            is_stale = is_swap or (is_unused and seq < history.seq)
            return RedirectResponse(f"{url}&rechazo={CHANGED}" if is_stale else url, 303)
        except Forbidden:
            raise HTTPException(403, translate("correct.not_own")) from None
        command = planned.command
        builder = CorrectionBuilder(history, command, CorrectionScope.of(correction.days, correction.during), seq)
        if not correction.move and (occupants := builder.occupants(correction.closes)):
            refusal = {
                "rechazo": IN_USE,
                "detalle": _format_program_names([occupant.section.names[0] for occupant in occupants], translate),
            }
            return RedirectResponse(f"{url}&{urlencode(refusal)}", 303)
        if not is_preview:
            return await apply_correction(request, command, action_name, rooms, url, seq, str(form.get("id", "")))
        kind, other_room = (SWAP, command.changes[0].to) if is_swap else (action_name, form.get("elegida"))
        subject = translate("reason.both", some=rooms[0], others=other_room) if kind == SWAP else None
        origin = CorrectionOrigin(kind, subject or _rooms_title(room_map, rooms, translate), url)
        origin = origin._replace(notes=tuple(note.text(translate) for note in planned.notes))
        if waiting_class := find_waiting_class(form):
            origin = origin._replace(makes_room_for=waiting_class.number)
        result = previews.redirect_if_changed_since(url, command, seq) or await previews.preview(
            origin, command, lambda: plan(correction, Attempt()).command
        )
        return redirect_with_refusal(url, result, translate) if isinstance(result, Res) else result

    async def apply_correction(
        request: Request,
        command: CorrectPlacements,
        action_name: str,
        rooms: Sequence[str],
        url: str,
        seq: int,
        form_id: str,
    ) -> Response:
        action = PageAction(
            request, f"corrected a term: {action_name}", term=command.term, rooms=rooms, reason=command.reason
        )
        answer = await action.send(sender, correction_request(command), principal(command.actor))
        if answer is None:
            return redirect_with_refusal(f"{url}&{urlencode({'id': form_id})}", None, translations_for(request))
        if isinstance(answer, Res):
            conflict = previews.redirect_if_changed_since(url, command, seq) if answer.code == OVERTAKEN else None
            return conflict or redirect_with_refusal(url, answer, translations_for(request))
        moved = answer.changes if isinstance(answer, TermChangeReply) else ()
        shows_log = action_name == CLOSE or (action_name == MOVE and len(moved) > 1)
        if shows_log and moved and answer.receipt is not None:  # the log page lists the new room of each request
            return RedirectResponse(f"/registro?evento={answer.receipt.seq}", 303)
        room = moved[0].to if moved and action_name == MOVE else rooms[0]
        return RedirectResponse(f"/aulas?{urlencode({'periodo': command.term, 'aula': room})}", 303)

    return [
        PageRoute(PATH, show_correction_form, Access.FACULTIES),
        PageRoute(PATH, submit_correction, Access.FACULTIES, methods=["POST"]),
        *step_pages.routes,
    ]


def _require_permission(request: Request, action_name: object) -> None:
    if signed_in_user(request).operator is None and action_name not in (MOVE, SWAP):
        raise HTTPException(403, translations_for(request)("correct.operators_only"))


def _parse_closure_seqs(fields: FormData | QueryParams) -> tuple[int, ...]:
    texts = (str(value)[:_NUMBER_CHARS_MAX] for value in fields.getlist(CLOSURE_FIELD))
    return tuple(int(text) for text in texts if text.isascii() and text.isdecimal())


def _parse_limits(fields: Mapping[str, object], translate: Translations) -> tuple[DayRange, Hours]:
    """Parse the fields in LIMITS. Raises InvalidInput."""
    texts = {name: str(fields.get(name, "")).strip()[:500] for name in LIMITS}
    hours = parse_hours_input(texts["durante"], translate)
    if hours.problem:
        raise InvalidCorrection("hours", {"problem": hours.problem.removesuffix(".")})
    first = _parse_optional_date(texts["desde"])
    last = _parse_optional_date(texts["hasta"])
    days = DayRange(first, last, whole_term=bool(fields.get(WHOLE_TERM_FIELD)))
    return days, hours.hours


def _parse_optional_date(text: str) -> date | None:
    try:
        return parse_date(text) if text else None
    except InvalidDates:
        raise InvalidCorrection("date", {"text": text[:20]}) from None


def _parse_correction(
    form: Mapping[str, object], term: str, rooms: Sequence[str], translate: Translations
) -> TermCorrection:
    """Return the correction that the form describes. Raises InvalidInput."""
    action_name = form["accion"]
    other = str(form.get("elegida", ""))
    is_preview = bool(form.get("vista"))
    days, during = _parse_limits(form, translate)
    # The preview lists the sections that find no room, and the user decides.
    correction = TermCorrection(
        term=term, days=days, during=during, allow_unplaced=is_preview and action_name in (MOVE, CLOSE)
    )
    if action_name == MOVE:
        meeting_at = parse_hours_input(str(form.get("cuando", "")), translate).hours
        room_move = RoomMove(rooms[0], other or None, meeting_at)
        return replace(correction, room_move=room_move, swap_key=str(form.get("intercambio", "")))
    if action_name == SWAP:
        return replace(correction, swap=(rooms[0], other))
    if action_name == REOPEN:
        return replace(correction, reopens=tuple(rooms), returns=is_preview)
    return replace(correction, closes=tuple(rooms), move=bool(form.get("mudar")))


def _describe_occupant(occupant: Occupant, translate: Translations) -> str:
    """Describe a section's meeting times and enrollment, followed by the meetings to move unless all of them do."""
    needs = section_details_in_words(occupant.section.names[0], occupant.section.fit, occupant.when.calendar, translate)
    return ": ".join(filter(None, (needs, dates_in_words(occupant.when, translate))))


def _rooms_title(room_map: RoomMap, rooms: Sequence[str], translate: Translations) -> str:
    """Name rooms for a title: by building if they are whole buildings, else by id, or by number if there are many."""
    selected_rooms = set(rooms)
    buildings = dict.fromkeys(cell.room.building for cell in room_map.cells if cell.room.id in selected_rooms)
    is_whole = len(selected_rooms) > 1 and selected_rooms == {
        cell.room.id for cell in room_map.cells if cell.room.building in buildings
    }
    names = list(buildings) if is_whole else rooms
    return ", ".join(names) if len(names) <= TITLE_NAMES_MAX else translate("request.rooms", count=len(selected_rooms))


def _format_program_names(programs: Sequence[str], translate: Translations) -> str:
    """List distinct program names, truncated after NAMED_MAX: `Danza 01, Danza 02, and 3 more`."""
    names = list(dict.fromkeys(programs))
    overflow_note = [translate("reason.more", count=len(names) - NAMED_MAX)] if len(names) > NAMED_MAX else []
    return f"{', '.join([*names[:NAMED_MAX], *overflow_note])}."
