"""The checker, on histories that are small enough to judge by eye."""

import pytest

from tests.links.history.checker import VALID, Operation, check, revocation_id


def facts(*weeks):
    return {("talk", week) for week in weeks}


def amended(reason, weeks):
    amendment = {"transaction_id": "talk", "schedule": [f"MO 08:00-09:00 {weeks}"]}
    return "Corrected", {"reason": reason, "amendments": [amendment]}


def broken_rules(operations, *later_events):
    """Check a history in which a talk is booked for week 1 by event 2, and extended to week 3 by event 3."""
    events = (
        ("Reserved", {"transaction_id": "talk", "schedule": ["MO 08:00-09:00 1"]}),
        ("Confirmed", {"transaction_id": "talk"}),
        amended("extend", "1-3"),
        *later_events,
    )
    log = [{"seq": seq, "hash": f"h{seq}", "type": kind, "body": body} for seq, (kind, body) in enumerate(events, 1)]
    return [fault.rule for fault in check(operations, log)]


def read(called, returned, *weeks, **fields):
    answer = {"is_answered": True, "present": facts(*weeks), "absent": facts(1, 2, 3) - facts(*weeks)}
    return Operation(f"read at {called}", "read", called, returned, **answer | fields)


EXTENSION = Operation("extend", "change", 10, 20, is_answered=True, receipt=(3, "h3"))
UNANSWERED_EXTENSION = Operation("extend", "change", 10, 20)


@pytest.mark.parametrize(
    ("operations", "rules"),
    [
        pytest.param([EXTENSION, read(21, 22, 1, 2, 3)], [], id="current"),
        pytest.param([EXTENSION, read(21, 22, 1)], ["stale answer"], id="stale"),
        pytest.param([EXTENSION, read(21, 22, 1, is_answered=False)], [], id="stale with a warning"),
        pytest.param([EXTENSION, read(11, 13, 1, 2, 3), read(12, 30, 1)], [], id="concurrent"),
        pytest.param([EXTENSION, read(11, 12, 1, 2, 3), read(13, 14, 1)], ["stale answer"], id="going back"),
        pytest.param([EXTENSION, read(24, 30, 1, lag=5)], [], id="poller within its lag"),
        pytest.param([EXTENSION, read(26, 30, 1, lag=5)], ["stale answer"], id="poller beyond its lag"),
        pytest.param([EXTENSION, read(1, 2, 1, 2, 3)], ["impossible answer"], id="from the future"),
        pytest.param([EXTENSION, read(11, 12, 1, 2)], ["impossible answer"], id="half a write"),
        pytest.param([UNANSWERED_EXTENSION, read(30, 31, 1), read(40, 41, 1, 2, 3)], [], id="applied after a timeout"),
        pytest.param([EXTENSION, Operation("talk", "book", 30, 31)], ["impossible answer"], id="writes out of order"),
        pytest.param([Operation("extend", "change", 1, 2, receipt=(3, "other"))], ["lost write"], id="lost"),
        pytest.param([Operation("extend", "change", 1, 2, is_refused=True)], ["refused but applied"], id="refused"),
    ],
)
def test_answers(operations, rules):
    assert broken_rules(operations) == rules


@pytest.mark.parametrize(
    ("event", "rules"),
    [
        (amended("cancel", "1,3"), []),
        (amended("cancel", "1"), ["removed too much"]),
        (amended("nobody", "1,3"), ["removed too much"]),
        (("Released", {"transaction_id": "talk", "reason": "cancel"}), ["removed too much"]),
    ],
)
def test_cancellation_removes_only_its_meeting(event, rules):
    assert broken_rules([Operation("cancel", "cancel", 30, 31, may_remove=facts(2))], event) == rules


@pytest.mark.parametrize(("called", "rules"), [(1.5, []), (3, ["stale answer"])])
def test_token_works_only_until_its_revocation_returns(called, rules):
    token = {("door", VALID)}
    operations = [
        Operation("door", "create", 0, 0.5, is_answered=True, present=token),
        Operation(revocation_id("door"), "revoke", 1, 2, is_answered=True, absent=token, may_remove=token),
        Operation("use", "use", called, 4, is_answered=True, present=token),
    ]
    events = ("GrantCreated", {"grant_id": "g", "name": "door"}), ("GrantsRevoked", {"grant_ids": ["g"]})
    assert broken_rules(operations, *events) == rules
