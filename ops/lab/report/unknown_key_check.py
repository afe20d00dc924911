"""Acceptance test: every listening socket rejects a client with an unknown key, and counts the attempt."""

import time
from http.client import HTTPConnection, HTTPException
from typing import Final

from nodes.config.cluster import http_address
from nodes.rooms.clients.key_rejection_check import probe_with_unknown_key
from nodes.transport.rejection_log import UNKNOWN_KEY
from ops.lab.report.load_driver import LoadDriver
from ops.lab.report.run_record import AcceptanceResult

METRICS_TIMEOUT_S: Final = 2.0
COUNTED_WITHIN_S: Final = 5.0
POLL_S: Final = 0.05
COUNTER: Final = "rsm_auth_refused_total"


def check_unknown_key_rejected(stage: LoadDriver) -> AcceptanceResult:
    """Check that every kind of listening socket rejects a client with an unknown key."""
    if stage.config.security == "none":
        return AcceptanceResult("CP11", None, "unencrypted")
    faculty = stage.config.faculties[0]
    server = stage.config.server(stage.primary_status()["name"])
    http_addresses = (faculty.http, server.http, stage.config.witness.http)
    refusals_before = {http_address: fetch_rejection_counts(http_address) for http_address in http_addresses}
    attempts = probe_with_unknown_key(stage.config, server, faculty, stage.sockets)

    def count_new_rejections() -> list[int]:
        refusals_after = {http_address: fetch_rejection_counts(http_address) for http_address in http_addresses}
        return [
            refusals_after[attempt.http].get(attempt.door, 0) - refusals_before[attempt.http].get(attempt.door, 0)
            for attempt in attempts
        ]

    deadline_s = time.monotonic() + COUNTED_WITHIN_S
    while not all(counts := count_new_rejections()) and time.monotonic() < deadline_s:
        time.sleep(POLL_S)
    answers = sum(attempt.is_answered for attempt in attempts)
    refused_count = sum(count > 0 for count in counts)
    return AcceptanceResult(
        "CP11",
        refused_count == len(attempts) and not answers,
        "observed_CP11",
        {"sockets": len(attempts), "refused": refused_count, "answers": answers, "counted": sum(counts)},
    )


def fetch_rejection_counts(http: str) -> dict[str, int]:
    """Return how often each socket of a process rejected an unknown key, or {} if the process does not respond."""
    connection = HTTPConnection(*http_address(http), timeout=METRICS_TIMEOUT_S)
    try:
        connection.request("GET", "/metrics")
        text = connection.getresponse().read().decode()
    except OSError, HTTPException, UnicodeDecodeError:
        return {}
    finally:
        connection.close()
    counts = {}
    for line in text.splitlines():
        if line.startswith(COUNTER) and f'reason="{UNKNOWN_KEY}"' in line:
            labels, _, count = line.rpartition(" ")
            counts[labels.partition('socket="')[2].partition('"')[0]] = int(float(count))
    return counts
