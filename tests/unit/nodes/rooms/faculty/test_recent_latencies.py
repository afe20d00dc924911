"""The latencies that a faculty reports in its status."""

from nodes.rooms.faculty.recent_latencies import RecentLatencies

SECOND_US = 1_000_000


def test_latencies_are_rounded_to_two_significant_digits():
    latencies = RecentLatencies()
    for latency_us in (1_234_567, 0, 7, 1_449, 1_351, 1_451, 99_600):
        latencies.observe(latency_us, now_us=0)
    assert latencies.counts(0) == [(0, 1), (7, 1), (1_400, 2), (1_500, 1), (100_000, 1), (1_200_000, 1)]


def test_latencies_expire_after_five_minutes_even_without_new_requests():
    latencies = RecentLatencies()
    latencies.observe(1_000, 0)
    latencies.observe(1_000, 60 * SECOND_US)
    assert latencies.counts(299 * SECOND_US) == [(1_000, 2)]
    assert latencies.counts(300 * SECOND_US) == [(1_000, 1)]
    assert latencies.counts(360 * SECOND_US) == []


def test_old_latencies_are_not_kept_in_memory():
    latencies = RecentLatencies()
    for second in range(3_600):
        latencies.observe(1_000, second * SECOND_US)
    assert latencies.counts(now_us=0) == [(1_000, 300)], "at time 0, nothing that is stored counts as expired"
