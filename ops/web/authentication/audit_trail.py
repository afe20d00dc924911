"""`web/acts.jsonl`, which records people's actions on this machine."""

import errno
import json
import logging
import os
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from es.durable_files import DISK_REFUSES
from ops.cluster.grants.log import GrantLog
from ops.cluster.sign_in_codes import (
    web_directory,
)
from ops.web.authentication.user import SignedInUser
from ops.web.response_times import mark_request_as_write


class AuditTrail:
    def __init__(self, directory: Path, log: GrantLog) -> None:
        self._directory = directory
        self._log = log

    def record(self, person: SignedInUser, act: str, **details: Any) -> None:
        """Append an action to the audit trail. Raises OSError, unless the cluster's log records who acted."""
        mark_request_as_write()  # every change passes through here, and no read or preview does
        entry = {
            "at": datetime.now(UTC).isoformat(timespec="milliseconds"),
            "who": person.audit_name,
        }
        line = json.dumps(entry | {"key": person.fingerprint, "act": act} | details, ensure_ascii=False)
        path = web_directory(self._directory) / "acts.jsonl"
        try:
            _append_line(path, line)
        except OSError as error:
            # A full disk on this machine must not stop bookings. Before the activation, this is the only record.
            if error.errno not in DISK_REFUSES or not self._log.is_active:
                raise
            logging.getLogger(__name__).warning("could not append to %s: %s: %s", path, error.strerror, line)


def _append_line(path: Path, line: str) -> None:
    """Append a whole line to a private file, or nothing. Raises OSError."""
    data = f"{line}\n".encode()
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
    try:
        written = os.write(descriptor, data)
        if written < len(data):
            os.ftruncate(descriptor, os.fstat(descriptor).st_size - written)
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(path))
    finally:
        os.close(descriptor)
