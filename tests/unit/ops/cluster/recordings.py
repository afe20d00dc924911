"""The statuses that tests/links/test_diagnosis.py recorded from real faults."""

import json
from pathlib import Path

from ops.cluster.diagnosis.verdict import diagnose
from ops.cluster.status_polling import process_entries, process_label

RECORDINGS = Path(__file__).with_name("observations")


def recorded(name):
    """Return a recording, and its processes by label."""
    status = json.loads((RECORDINGS / f"{name}.json").read_text())
    return status, {process_label(process): process for process in process_entries(status)}


def codes(status):
    return [cause.code for cause in diagnose(status).causes]
