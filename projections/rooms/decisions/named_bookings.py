"""Name the bookings that prevent a change of a term's dates."""

from collections.abc import Mapping
from datetime import date
from itertools import islice
from typing import Any, Final

from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.scratch_occupancy import section_name
from projections.rooms.state.term import TransactionKey
from projections.rooms.state.write_model import WriteModel

_NAMED_MAX: Final = 20
"""Maximum number of bookings that a refusal names."""


def describe_bookings(state: WriteModel, days: Mapping[TransactionKey, date]) -> tuple[dict[str, Any], str]:
    """Return the values of a refusal that names bookings, each with its first affected day, and the same as text."""
    section_days = [
        (truncate_reason(section_name(state, transaction)), str(day))
        for transaction, day in islice(days.items(), _NAMED_MAX)
    ]
    values = {
        "section": section_days[0][0],
        "date": section_days[0][1],
        "sections": [name for name, _ in section_days],
        "dates": [day for _, day in section_days],
        "more": len(days) - len(section_days),
    }
    holds = (state.holds.find(*transaction) for transaction in days)
    if request := next((hold for hold in holds if hold is not None and hold.is_request), None):
        values["request"] = request.seq
    return values, ", ".join(f"{name} on {day}" for name, day in section_days)
