"""Only recent observations raise a count between two scrapes."""

import time

import pytest

from nodes.process.labeled_latencies import LabeledLatencies


@pytest.mark.parametrize(("scraped_ago_s", "counts"), [(None, [1, 1]), (780, [1, 1]), (60, [0, 1]), (2, [0, 1])])
def test_new_series_starts_with_zero_only_after_a_recent_scrape(monkeypatch, scraped_ago_s, counts):
    latencies = LabeledLatencies("write_seconds", "", ["operation"])

    def scrape(at_s):
        with monkeypatch.context() as patch:
            patch.setattr(time, "monotonic", lambda: at_s)
            [family] = latencies.collect()
        return sum(sample.value for sample in family.samples if sample.name.endswith("_count"))

    if scraped_ago_s is not None:
        scrape(1_000 - scraped_ago_s)
    latencies.series("import").observe(310_000)
    assert [scrape(1_000), scrape(1_002)] == counts
