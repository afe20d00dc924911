"""Summarize the servers' state digests for `aulario status`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ops.terminal.abbreviations import short_hash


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


def format_digest_lines(servers: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield a line for each distinct state digest that the servers report, then one that says whether they agree."""
    holders: dict[tuple[int, str], list[str]] = {}
    for server in servers:
        if report := server["state_digest"]:
            holders.setdefault((report["seq"], report["digest"]), []).append(server["name"])
    if not holders:
        return
    for (seq, digest), names in holders.items():
        yield f"state digest of {', '.join(names)} at event {seq}: {short_hash(digest)}"
    result = compare_state_digests(servers)
    compared = f"state digests of {', '.join(result['servers'])}"
    if result["agree"] is None:
        yield "state digests have not been compared yet"
    elif result["agree"]:
        yield f"{compared} agree at event {result['seq']}"
    elif result["outliers"]:
        yield f"{compared} DIFFER at event {result['seq']}; outlier: {', '.join(result['outliers'])}"
    else:
        yield f"{compared} DIFFER at event {result['seq']}; no majority shows which is right"
