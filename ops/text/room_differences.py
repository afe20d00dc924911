"""Describe what a room list changes in its rooms, for previews and for the log."""

from collections import Counter
from collections.abc import Iterable, Iterator

from ops.text.translations import Translations
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.room_differences import RoomDifference


def changed_values_in_words(old: Room, new: Room, translate: Translations) -> Iterator[str]:
    """Yield a phrase such as "seats 90 → 41" for each value that differs, apart from the name."""
    before = _values_by_label(old, translate)
    empty = translate("imports.no_value")
    for label, after in _values_by_label(new, translate).items():
        if after != before[label]:
            yield f"{label} {before[label] or empty} → {after or empty}"


def difference_in_words(difference: RoomDifference, translate: Translations) -> str:
    old, new = difference
    if new is None:
        assert old is not None
        return translate("log.rooms.removed", room=old.id)
    if old is None:
        values = "; ".join(f"{label} {value}" for label, value in _values_by_label(new, translate).items() if value)
        return translate("log.rooms.added", room=new.id, values=values)
    subject = new.id if old.id == new.id else translate("log.rooms.renamed", room=old.id, name=new.id)
    changes = "; ".join(changed_values_in_words(old, new, translate))
    return f"{subject}: {changes}" if changes else subject


def difference_counts_in_words(differences: Iterable[RoomDifference], translate: Translations) -> str:
    """Return a text such as "300 rooms changed, 1 room removed"."""
    counts = Counter(map(_classify_difference, differences))
    kinds = translate.table("log.room_counts")
    return ", ".join(translate(f"log.room_counts.{kind}", count=counts[kind]) for kind in kinds if counts[kind])


def _classify_difference(difference: RoomDifference) -> str:
    old, new = difference
    if old is None:
        return "added"
    if new is None:
        return "removed"
    return "changed" if old.id == new.id else "renamed"


def _values_by_label(room: Room, translate: Translations) -> dict[str, object]:
    return {
        translate("lists.holds.type"): translate(f"lists.holds.{room.kind}"),
        translate("lists.holds.building"): room.building,
        translate("lists.holds.seats"): room.seats or "?",
        translate("lists.holds.labels"): ", ".join(sorted(room.labels)),
        translate("lists.holds.kept_for"): ", ".join(owner.faculty for owner in room.kept_for),
        translate("lists.holds.departments"): ", ".join(sorted(room.departments)),
        translate("terms.parts"): ", ".join(room.parts),
    }
