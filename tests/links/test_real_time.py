"""The real-time order check: a request that finished before another started must precede it in the log."""

from es.testing.checker import RequestSpan, find_stale_requests


def test_sequential_requests_in_log_order_are_not_stale() -> None:
    assert find_stale_requests([RequestSpan(0, 10, 1), RequestSpan(11, 20, 2), RequestSpan(21, 30, 3)]) == []


def test_concurrent_requests_may_be_logged_in_any_order() -> None:
    assert find_stale_requests([RequestSpan(0, 10, 3), RequestSpan(5, 20, 2), RequestSpan(10, 30, 1)]) == []


def test_result_logged_before_that_of_an_earlier_finished_request_is_stale() -> None:
    stale_span = RequestSpan(30, 40, 2)
    assert find_stale_requests([RequestSpan(5, 9, 1), RequestSpan(0, 10, 3), stale_span]) == [stale_span]


def test_long_concurrent_request_does_not_hide_a_stale_result() -> None:
    stale_span = RequestSpan(20, 25, 1)
    assert find_stale_requests([RequestSpan(0, 100, 4), RequestSpan(1, 10, 3), stale_span]) == [stale_span]
