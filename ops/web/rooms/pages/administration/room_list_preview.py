"""Render the preview of a room list, with its effects on the term and on other terms."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from hashlib import sha256
from typing import Final, NamedTuple

from starlette.datastructures import FormData
from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.services.errors import InvalidInput
from ops.services.terms.concurrent_lists import changes_any_room, find_overlaps
from ops.services.terms.joined_rooms import describe_joined_change, find_outdated_joined_rooms
from ops.services.terms.later_terms import find_compared_term
from ops.services.terms.lifecycle import should_become_current
from ops.services.terms.opening import (
    TermRoomList,
    ends_import_undo,
    find_source_term,
    preview_room_list,
)
from ops.services.terms.removed_rooms import find_removed_rooms
from ops.services.terms.renames import RoomListChange
from ops.services.terms.term_lists import plan_later_changes
from ops.services.terms.years import find_year_additions
from ops.text.diagnostics import diagnostics_in_words
from ops.text.room_differences import changed_values_in_words
from ops.text.room_ranges import TO
from ops.text.term_labels import term_in_sentence, term_label
from ops.text.translations import Translations
from ops.web.actions.commands import operator_principal
from ops.web.rooms.pages.administration.overlapping_terms import (
    preview_other_terms,
)
from ops.web.rooms.pages.administration.pending_lists import CatalogUpload, PendingEdit, PendingList
from ops.web.rooms.pages.administration.removed_rooms import closure_offers
from ops.web.rooms.pages.uploads.import_columns import ROOM_FILES
from ops.web.rooms.pages.uploads.import_values import build_column_form
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from projections.rooms.domain.catalog import Room
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.years import is_year

LATER_TERMS_FIELD: Final = "posteriores"
USE_TERM_FIELD: Final = "usar"
_EFFECTS_FIELD: Final = "efectos"


class LaterTermEffects(NamedTuple):
    """The changed rooms of another term, and the classes that they no longer suit."""

    label: str
    changed: Sequence[str]
    unsuited: Sequence[str]
    ends_undo: bool


class LaterTermsPreview(NamedTuple):
    """`compared_term` is set if the list is compared with that of another term."""

    effects: Sequence[LaterTermEffects] = ()
    compared_term: str = ""
    problem: str = ""


def offers_current_term(history: RequestHistory, config: ClusterConfig, pending: PendingList) -> bool:
    is_first_list = isinstance(pending, CatalogUpload) and pending.is_first_list
    return is_first_list and should_become_current(history, config, pending.term)


def render_preview(
    request: Request,
    history: RequestHistory,
    config: ClusterConfig,
    pending: PendingList,
    error: str = "",
    form: FormData | None = None,
    *,
    is_revised: bool = False,
) -> Response:
    """Render the preview. After a confirmation that failed or revised it, `form` has the user's choices."""
    translate = translations_for(request)
    context: dict[str, object] = {"upload": None, "edit": None, "earlier_form": {}, "answers": None}
    if isinstance(pending, CatalogUpload):
        if form is None:
            form = FormData([(name, value) for name, values in pending.earlier_form.items() for value in values])
        context |= _describe_upload(pending, translate)
        context["answers"] = pending.rename_answers(history, form)
    form = form or FormData()
    context["earlier_form"] = {name: form.getlist(name) for name in form}
    try:
        rooms = pending.room_list(history, form)
    except InvalidInput as refusal:  # a colleague has changed the list since the edit was checked
        rooms = None
        error = refusal.text(translate)
    if isinstance(pending, PendingEdit):
        context["edit"] = pending
    if rooms is not None:
        effects = _describe_effects(history, config, rooms, pending.since, translate)
        context |= {**effects, "effects_digest": _digest_of(effects)}
        context |= _describe_questions(history, pending, rooms, translate)
    return render_template(
        request,
        "rooms/room_list.html",
        400 if error else 200,
        error=error,
        key=request.path_params["key"],
        term=pending.term,
        is_year=is_year(history, pending.term),
        has_list=rooms is not None,
        is_revised=is_revised,
        offers_current_term=offers_current_term(history, config, pending),
        seq=history.seq,
        is_operator=operator_principal(current_user(request)) is not None,
        **context,
    )


def describe_outdated_preview(
    history: RequestHistory,
    config: ClusterConfig,
    pending: PendingList,
    lists: Sequence[TermRoomList],
    form: FormData,
    displayed_seq: int,
    translate: Translations,
) -> str:
    """Return why the user must confirm again, or "" if saving these lists does what the preview showed."""
    if displayed_seq == history.seq or not changes_any_room(history, lists):  # or the form was sent twice
        return ""
    reasons = []
    for note in find_overlaps(history, lists, displayed_seq):
        term = term_in_sentence(str(note.values["term"]), translate)
        reasons.append(translate(note.key, **{**note.values, "term": term}))
    if not reasons and _EFFECTS_FIELD in form:
        rooms = pending.room_list(history, form) or lists[0]
        if form[_EFFECTS_FIELD] != _digest_of(_describe_effects(history, config, rooms, pending.since, translate)):
            reasons.append(translate("room_lists.preview_changed"))
    return " ".join([*reasons, translate("room_lists.confirm_again")]) if reasons else ""


def _digest_of(effects: Mapping[str, object]) -> str:
    shown = effects["changes"], effects["other_terms"], effects["later_terms"]
    return sha256(repr(shown).encode()).hexdigest()


def _describe_upload(upload: CatalogUpload, translate: Translations) -> dict[str, object]:
    room_import = upload.room_import
    return {
        "upload": upload,
        "column_form": build_column_form(room_import.column_table.by_priority, ROOM_FILES, translate),
        "buildings": _building_rows(room_import.rooms),
        "notes": diagnostics_in_words(room_import.notes, translate),
        "problems": diagnostics_in_words(room_import.problems, translate),
    }


def _describe_questions(
    history: RequestHistory, pending: PendingList, rooms: TermRoomList, translate: Translations
) -> dict[str, object]:
    overwritten = []
    if isinstance(pending, CatalogUpload):
        joined_changes = find_outdated_joined_rooms(history, rooms)
    else:
        joined_changes = pending.edit.joined_changes(history)
        if change := pending.edit.overwritten_change(history):
            overwritten = [f"{change.old.id} → {change.new.id}"] if change.old.id != change.new.id else []
            overwritten += changed_values_in_words(*change, translate)
    return {
        "joined": [describe_joined_change(change, translate) for change in joined_changes],
        "overwritten": overwritten,
    }


def _describe_effects(
    history: RequestHistory, config: ClusterConfig, rooms: TermRoomList, since: date | None, translate: Translations
) -> dict[str, object]:
    other_terms = preview_other_terms(history, config, rooms, translate)
    rooms = RoomListChange(history, config, rooms).own_rooms(all_terms=False)
    effects, losing, changes = preview_room_list(history, rooms, translate)
    source = "" if rooms.term in history.terms else find_source_term(history)
    rules = history.rules(source or rooms.term)
    if rules and effects:
        rules = rules.with_room_list(history.terms[rooms.term].catalog, rooms.catalog, effects.renamed)
    return {
        "effects": effects,
        "losing": losing,
        "changes": changes,
        "ends_undo": ends_import_undo(history, rooms),
        "ends_undo_in_year": any(ends_import_undo(history, each) for each in find_year_additions(history, rooms)),
        "other_terms": other_terms,
        "later_terms": _preview_later_terms(history, config, rooms, since, translate),
        "offers": closure_offers(history, config, rooms.term, find_removed_rooms(history, rooms), translate),
        "rules_source": source if rules else "",
        "unmatched_names": rules.unmatched_names(rooms.catalog) if rules else (),
    }


def _preview_later_terms(
    history: RequestHistory, config: ClusterConfig, rooms: TermRoomList, since: date | None, translate: Translations
) -> LaterTermsPreview:
    try:
        steps = plan_later_changes(history, config, rooms, since=since)
    except InvalidInput as error:
        return LaterTermsPreview(problem=error.text(translate))
    has_several_years = sum(is_year(history, step.term) for step in steps) > 1
    effects = []
    for step in steps:
        lines = preview_room_list(history, step, translate).lines_by_kind
        label = term_label(step.term, translate, with_dates=has_several_years)
        ends_undo = ends_import_undo(history, step)
        effects.append(LaterTermEffects(label, lines.get("changed", ()), lines.get("unsuited", ()), ends_undo))
    compared_term = find_compared_term(history, rooms.term)
    return LaterTermsPreview(effects, "" if compared_term == rooms.term else compared_term)


def _building_rows(rooms: Iterable[Room]) -> Sequence[tuple[str, int, int, int, str]]:
    """Return one row per building: its name, its classrooms, labs and joined rooms, and its capacity range."""
    counts: dict[str, Counter[str]] = {}
    seats: dict[str, set[int]] = {}
    for room in rooms:
        counts.setdefault(room.building, Counter())["joined" if room.parts else room.kind] += 1
        seats.setdefault(room.building, set()).add(room.seats)
    return [
        (name, count["classroom"], count["lab"], count["joined"], TO.join(map(str, sorted({min(sizes), max(sizes)}))))
        for (name, count), sizes in zip(counts.items(), seats.values(), strict=True)
    ]
