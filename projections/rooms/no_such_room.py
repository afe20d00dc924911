"""Detect requests that no room in the catalog could ever satisfy."""

from __future__ import annotations

from itertools import accumulate

from projections.rooms.commands import DetailedReason, ReasonCode, ReasonValues
from projections.rooms.decisions.validation import cut, term_reason
from projections.rooms.domain.catalog import CLASSROOM, LAB, Catalog, positions_in
from projections.rooms.domain.limits import TEXT_CHARS_MAX
from projections.rooms.domain.name_matching import spelling
from projections.rooms.domain.requirements import Requirements
from projections.rooms.policies.best_fit import index_of, suited


def no_such_room(catalog: Catalog, classrooms: int, labs: int, fit: Requirements) -> str | None:
    """Return the reason why no room, free or not, meets the requirements, or None if one does.

    The reason names the closest match. A classroom may serve as a lab (A7).
    """
    index = index_of(catalog)
    for label in (*fit.needs, *fit.wishes):
        if spelling(label) not in index.labelled:
            return _unknown_label(catalog, label)
    found = suited(catalog, fit)
    if classrooms and not found & ~index.labs:
        return _nearest(catalog, CLASSROOM, index.everywhere.rooms & ~index.labs, fit)
    return _nearest(catalog, LAB, index.everywhere.rooms, fit) if labs and not found else None


def _unknown_label(catalog: Catalog, label: str) -> str:
    labels = sorted({spelling(name): name for room in catalog.offered for name in room.labels}.values())
    if not labels:
        return term_reason("no room has the label", label, "in this term; its rooms have no labels")
    # A catalog can have thousands of labels, so the reply lists only the first ones.
    listed = sum(chars <= TEXT_CHARS_MAX for chars in accumulate(map(len, labels)))
    values: ReasonValues = {"label": label, "labels": labels[:listed], "more": len(labels) - listed}
    text = term_reason("no room has the label", label, "in this term; there are", labels)
    return DetailedReason.of(text, ReasonCode.UNKNOWN_LABEL, values)


def _nearest(catalog: Catalog, kind: str, rooms: int, fit: Requirements) -> str:
    labelled = suited(catalog, fit._replace(seats=0)) & rooms
    if not labelled:
        return cut(f"no {kind} has {fit._replace(seats=0)}")
    largest = max(catalog.rooms[position].seats for position in positions_in(labelled))
    which = f"{kind} with {fit._replace(seats=0)}" if fit.needs else kind
    if not largest:
        return cut(f"no {which} has {fit.seats} seats; the room list gives no capacities")
    text = cut(f"no {which} has {fit.seats} seats; the largest has {largest}")
    return DetailedReason.of(text, ReasonCode.TOO_FEW_SEATS, {"seats": fit.seats, "largest": largest})
