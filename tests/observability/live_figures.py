"""Read the figures of a running cluster from its processes and from a real Prometheus."""

import re
import time

from tests.observability.dashboard import RANGES_S, find_panel
from tests.observability.queries import interpolate, numbers, the_value
from tests.process.running_cluster import metrics, wait_for

TOLERANCE_S = 0.3


def failover_wait_s(http):
    """Return the wait that a process exports for the latest change of primary."""
    prefix = 'aulario_failover_wait_seconds{epoch="'
    waits_s = {int(name[len(prefix) : -2]): value for name, value in metrics(http).items() if name.startswith(prefix)}
    return waits_s[max(waits_s)]


def await_scrapes_and_rules(url):
    """Wait until every running process has been scraped again, and the rules have been evaluated after that."""
    scraped_s = time.time()
    wait_for(lambda: not numbers(url, f"timestamp(up) < {scraped_s}"), "another scrape of every process")
    # Rules are stored one after the other, and the rooms come last. Until then, panels show an earlier evaluation.
    evaluated_s = time.time()
    wait_for(lambda: numbers(url, f"timestamp(cluster:aulario_rooms:primary) > {evaluated_s}"), "newer rule results")


def count_headline_writes(url):
    """Count the observations in the histograms that the latency tile selects."""
    for _ in range(2):  # a new series is zero at its first scrape
        await_scrapes_and_rules(url)
    expression = interpolate(find_panel("cluster", "Latency, median")["targets"][0]["expr"], RANGES_S[0], 1)
    selectors = re.findall(r"rate\((aulario_[^}]+)\}", expression)
    return sum(the_value(url, f'sum({selector}, le="+Inf"}})') or 0 for selector in selectors)
