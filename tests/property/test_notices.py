"""Notices about random histories agree with a day-by-day comparison of each booking."""

from __future__ import annotations

from collections import Counter
from datetime import timedelta

import pytest

from nodes.config.mail import MailConfig
from ops.web.mail.messages import draft_messages
from projections.rooms.queries.notices import CANCELLED, CHANGED, find_notices
from tests.property.bookings.histories import MixedHistory

CONFIG = MailConfig("", "", "", language="en", faculties=dict.fromkeys(range(10), "science@example.edu"))


def meetings_after(booking, today):
    calendar, names = booking.calendar, booking.term.catalog_at(booking.seq).ids
    days = (today + timedelta(days=offset) for offset in range(1, (calendar.last - today).days + 1))
    return {(day, names[room], *times) for day in days for room, *times in booking.meetings_on(day)}


def check_range(history, first_seq, last_seq):
    """Check the notices about one operation, and return their kinds."""
    notices = [notice for each in find_notices(history, first_seq, last_seq).values() for notice in each]
    notified_rows, today = {notice.change.after.row for notice in notices}, history.moment(last_seq).day
    steps = [step for seq in range(first_seq, last_seq + 1) for step in history.steps_at(seq)]
    by_operator = {step.after.row for step in steps if step.actor.startswith("operator")}
    for row in by_operator:
        before, after = history.booking(row, first_seq - 1), history.booking(row, last_seq)
        if before.confirmed_seq and before.calendar and meetings_after(before, today) != meetings_after(after, today):
            assert row in notified_rows
    for draft in draft_messages(history, CONFIG, first_seq, last_seq).values():
        assert "no change of room" not in draft.body.lower()
    return [notice.kind for notice in notices]


@pytest.mark.slow
def test_every_change_of_an_upcoming_meeting_by_an_operator_has_a_notice():
    kinds = Counter()
    for seed in range(2):
        operations = MixedHistory(seed)
        for _ in range(60):
            first_seq = operations.campus.history.seq + 1
            operations.step()
            kinds.update(check_range(operations.campus.history, first_seq, operations.campus.history.seq))
    assert min(kinds[CHANGED], kinds[CANCELLED]) >= 2, kinds
