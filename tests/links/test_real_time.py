"""What ended before something else began stands before it; whatever does not is found."""

from __future__ import annotations

from es.testing.checker import RequestSpan, stale


def test_requests_in_the_order_of_the_log_are_fine() -> None:
    assert stale([RequestSpan(0, 10, 1), RequestSpan(11, 20, 2), RequestSpan(21, 30, 3)]) == []


def test_requests_at_the_same_time_may_stand_in_any_order() -> None:
    assert stale([RequestSpan(0, 10, 3), RequestSpan(5, 20, 2), RequestSpan(10, 30, 1)]) == []


def test_an_answer_from_before_what_had_ended_is_stale() -> None:
    late = RequestSpan(30, 40, 2)
    assert stale([RequestSpan(5, 9, 1), RequestSpan(0, 10, 3), late]) == [late]


def test_one_long_request_does_not_hide_what_ended_meanwhile() -> None:
    late = RequestSpan(20, 25, 1)
    assert stale([RequestSpan(0, 100, 4), RequestSpan(1, 10, 3), late]) == [late]
