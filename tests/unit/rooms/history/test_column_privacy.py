"""Nothing outside `history/` reads its storage."""

import ast
import re
from pathlib import Path

from projections.rooms.history.store import RequestHistory

ROOT = Path(__file__).parents[4]
SHARED_ATTRIBUTES = {"seq", "faculties", "programs", "terms", "directory", "epochs", "zone"}
"""The attributes of the history that hold no request. A new attribute counts as a column unless it is listed here."""
ROW_METHODS = {
    "parameters_of", "parameters_at", "requester_of", "term_of", "result_of", "cancelled_seq",
    "placements", "past_placements", "placed_times", "ending_seq_at", "dated_release_at", "proposed_rooms", "hours",
    "release_record", "transaction_id", "deadline_us", "is_undone", "row_of", "row_count_until",
    "rows_with_id", "occupant_marks", "occupant_of_mark", "conflict_predicate",
}  # fmt: skip
PRIVATE_BY_OWNER = {
    "history|past|chronicle": (vars(RequestHistory()).keys() - SHARED_ATTRIBUTES) | ROW_METHODS,
    r"term|term_history|terms\[.*\]": {"given", "moved", "shared", "reassignment_marks"},
}
"""The private attributes, by the names under which code refers to their owner."""


def column_uses(source):
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Attribute):
            for owner, attributes in PRIVATE_BY_OWNER.items():
                if node.attr in attributes and re.search(rf"(^|[._])({owner})$", ast.unparse(node.value)):
                    yield f"{node.lineno}: {ast.unparse(node)}"


def test_only_the_history_reads_its_columns():
    folders = ("ops", "nodes", "projections/rooms/queries")
    sources = {path: path.read_text() for folder in folders for path in (ROOT / folder).rglob("*.py")}
    uses = [
        f"{path.relative_to(ROOT)}:{use}"
        for path, source in sources.items()
        if "history" in source
        for use in column_uses(source)
    ]
    assert uses == [], "read a Booking instead, or add a lookup to the history"


def test_a_use_of_a_column_is_found():
    source = "self._history.ended[row], history.terms[name].given, api.history.term_of(row), booking.hours"
    assert len(list(column_uses(source))) == 3
