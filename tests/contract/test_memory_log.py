"""The in-memory log satisfies the event log contract."""

from pathlib import Path

from es.log.base import EventLog
from es.log.memory import MemoryLog
from tests.contract.chains import IDENTITY
from tests.contract.event_log_contract import EventLogContract


class TestMemoryLog(EventLogContract):
    def create(self, path: Path) -> EventLog:
        return MemoryLog(IDENTITY)

    def reopen(self, log: EventLog) -> EventLog:
        log.close()
        return log
