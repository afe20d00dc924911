"""Name what a `term` command did besides what it was asked to do."""

from nodes.rooms.wire.messages import Receipt
from ops.commands.rooms.operator_requests import ReplyDetails
from ops.config.time_zone import today
from ops.services.terms.name_conflicts import room_name_warnings
from ops.services.terms.term_warnings import covered_booking_warnings, term_warnings
from ops.text.formatting import format_count, printable_text
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory


def with_side_effects(
    details: ReplyDetails, history: RequestHistory, name: str, receipt: Receipt | None
) -> ReplyDetails:
    """Add `opened` and `warnings` to the details of a successful command."""
    term = history.terms.get(name)
    rules = history.rules(name)
    notes = []
    is_new = False
    if term is not None and receipt is not None:
        # The events of one command are in one batch, and share its time.
        is_new = history.ts_us(term.opened_seq) == history.ts_us(receipt.seq)
        if is_new:
            rooms = format_count(len(term.catalog.current_rooms), "sample room" if term.catalog.is_sample else "room")
            notes.append(f"note: opened the new term {name} with {rooms}{'' if rules else ' and no rules'}")
        if history.is_published(name, receipt.seq - 1) != (is_published := history.is_published(name, receipt.seq)):
            effect = "now see the term" if is_published else "do not see the term; to show it, use --publish"
            notes.append(f"note: lecturers, visitors and calendar feeds {effect}")
    translate = get_translations("en")
    name_warnings = room_name_warnings(history, translate, name, for_command=True)
    warnings = [*term_warnings(history, name, translate), *name_warnings]
    if term is not None and receipt is not None:
        warnings += covered_booking_warnings(history, name, receipt.seq, today(), translate)
    notes += [f"warning: {warning}" for warning in warnings]
    fields = {**details.fields, "opened": is_new, "warnings": warnings}
    return ReplyDetails(fields, [*details.lines, *map(printable_text, notes)])
