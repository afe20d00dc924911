"""Summarize the servers' state digests for `aulario status`."""

from collections.abc import Mapping, Sequence
from typing import Any


def compare_state_digests(servers: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Return whether the running servers have the same state, from their latest comparisons of state digests.

    agree      False if any comparison differed, None if no running servers have been compared, otherwise True
    servers    the servers in the comparisons that differed, or else in those that matched
    seq        the lowest sequence number among those comparisons
    outliers   the servers that differ from a majority
    """
    reports = {server["name"]: server["state_digest"] for server in servers if server["state_digest"]}
    comparisons = [(name, comparison) for name, report in reports.items() for comparison in report["comparisons"]]
    mismatches = [(name, comparison) for name, comparison in comparisons if not comparison["equal"]]
    decisive = mismatches or [(name, comparison) for name, comparison in comparisons if comparison["server"] in reports]
    return {
        "agree": not mismatches if decisive else None,
        "servers": sorted({server for name, comparison in decisive for server in (name, comparison["server"])}),
        "seq": min((comparison["seq"] for _, comparison in decisive), default=None),
        "outliers": sorted({name for report in reports.values() for name in report["outliers"]}),
    }
