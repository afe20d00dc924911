"""Find the change that an undo without an event number refers to."""

from itertools import takewhile
from typing import Final

from ops.text.reasons import ENROLLED_UPDATED, ROW_NOT_APPLIED
from projections.rooms.domain.attribution import Attribution
from projections.rooms.events import Corrected, Reserved
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_questions import is_list_note_event
from projections.rooms.queries.release_undo import RELEASE_EVENTS
from projections.rooms.queries.undo import UndoRefused, follows_reinstatement, is_made_by, last_correction

_REQUEST_REMEDIES: Final = {
    "Reserved": "requested rooms for {name}; reject or release the request instead",
    "Confirmed": "booked {name}; release the booking instead",
    "Denied": "requested rooms for {name} in vain; dismiss the request instead",
    "Rejected": "rejected {name}; request the rooms again instead",
}
_TERM_REMEDIES: Final = {
    "TermOpened": "opened term {name}; close it with `aulario term close` instead",
    "TermRelisted": "changed the rooms of term {name}; use `aulario room edit` or `aulario term open` instead",
    "TermDated": "changed the dates of term {name}; set the former dates with `aulario term dates` instead",
    "TermRulesSet": "changed the rules of term {name}; set the former rules with `aulario term rules` instead",
    "TermClosed": "closed term {name}; open a new term instead",
}
_CHANGE_EVENTS: Final = frozenset({Corrected.__name__, *RELEASE_EVENTS, *_REQUEST_REMEDIES, *_TERM_REMEDIES})


def find_change_to_undo(history: RequestHistory, actor: str, person: Attribution) -> int | None:
    """Return the latest change of bookings, rooms or terms that a person made with the key `actor`.

    Raises UndoRefused if that is not a correction, a release or a reinstatement of its own. An earlier event is never
    chosen instead, because the user would not expect its reversal.
    """
    seqs = history.event_seqs(types=_CHANGE_EVENTS)
    seq = next((seq for seq in seqs if _is_own_change(history, seq, actor, person)), None)
    if seq is None:
        return None
    if history.is_completion(seq) or _continues_reinstatement(history, seq):
        seq -= 1
    if remedy := _describe_other_remedy(history, seq):
        message = f"your last change cannot be undone with this command: event {seq} {remedy}"
        earlier_seq = last_correction(history, actor, person)
        if earlier_seq is not None and not _is_part_of_import(history, earlier_seq):
            message += f". To undo your last correction, give its number, {earlier_seq}"
        raise UndoRefused(message)
    if anonymous_seq := _last_anonymous_request(history, seq):
        raise UndoRefused(
            "cannot tell which change was your last: the log does not say who requested rooms for "
            f"{history.steps_at(anonymous_seq)[0].after.name} in event {anonymous_seq}; release that booking, "
            f"or give the number {seq} to undo your earlier change"
        )
    return seq


def _last_anonymous_request(history: RequestHistory, after_seq: int) -> int:
    """Return the latest request after an event that names no person, as those of `aulario request` do, or 0."""
    seqs = takewhile(lambda seq: seq > after_seq, history.event_seqs(types=[Reserved.__name__]))
    return next((seq for seq in seqs if history.person(seq) is None), 0)


def _is_own_change(history: RequestHistory, seq: int, actor: str, person: Attribution) -> bool:
    if not is_made_by(history, seq, person):
        return False
    summary = history.event_summary(seq)
    steps = history.steps_at(seq)
    # A person's requests and imports are logged under the keys of the faculties.
    is_for_faculty = history.event_type(seq) in _REQUEST_REMEDIES or _is_part_of_import(history, seq)
    if not (person.name and is_for_faculty) and (summary or steps[0]).actor != actor:
        return False
    # Unlike a person's answer, an import's question is not a user's change.
    return not (is_list_note_event(history, seq) and steps[0].reason in (ROW_NOT_APPLIED, ENROLLED_UPDATED))


def _continues_reinstatement(history: RequestHistory, seq: int) -> bool:
    return history.event_type(seq) == Corrected.__name__ and any(map(follows_reinstatement, history.steps_at(seq)))


def _is_part_of_import(history: RequestHistory, seq: int) -> bool:
    attribution = history.attribution(seq) or Attribution()
    return bool(attribution.import_id or attribution.undone_import_id)


def _describe_other_remedy(history: RequestHistory, seq: int) -> str:
    """Return what an event did and how to reverse it, or "" if an undo can."""
    attribution = history.attribution(seq) or Attribution()
    if attribution.undone_import_id:
        return "is part of the undo of an import; import the list again instead"
    if attribution.import_id:
        return f"is part of an import; run `aulario undo-import {attribution.import_id}` instead"
    event_type = history.event_type(seq)
    if event_type in _REQUEST_REMEDIES:
        return _REQUEST_REMEDIES[event_type].format(name=history.steps_at(seq)[0].after.name)
    if event_type in _TERM_REMEDIES:
        summary = history.event_summary(seq)
        assert summary is not None, "an event of a term concerns no request"
        return _TERM_REMEDIES[event_type].format(name=dict(summary.body)["term"])
    return ""
