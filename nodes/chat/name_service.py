"""The name service (binder), which tells clients where the chat server, lock service and message stores are.

Clients only need the binder's address. Its entries are kept in memory: services re-register every second, so a
restarted binder is complete again within a second.
"""

from collections.abc import Mapping
from typing import ClassVar, Final, NamedTuple

from es.replication.clock_reading import ClockReading
from nodes.chat.permissions import BINDER
from nodes.chat.principals import LOCKS, service_name_of
from nodes.chat.request_validation import IncomingRequest
from nodes.chat.service_base import ChatService, ServiceContext
from nodes.chat.wire import OK, OVERTAKEN, Register
from nodes.keys.principals import Principal

ENTRY_US: Final = 3_000_000


class ServiceAddress(NamedTuple):
    """A registered service: its principal, addresses, epoch and expiry time."""

    who: Principal
    endpoint: str
    http: str
    epoch: int
    until_us: int


class NameService(ChatService):
    """Register services and answer address lookups."""

    FACT_HELP: ClassVar[Mapping[str, str]] = {
        "registered": "Processes registered with the binder; 7 in a healthy messenger.",
        "lock_services": "1 while a lock service is registered with the binder.",
    }

    door = BINDER

    def __init__(self, around: ServiceContext) -> None:
        self._send_reply = around.reception.answer
        self.entries: dict[str, ServiceAddress] = {}

    def on_request(self, asked: IncomingRequest, now: ClockReading) -> None:
        """Handle a Register or Lookup request.

        If two processes register under one name, the later epoch wins and the other process gets OVERTAKEN.
        """
        self.entries = {name: entry for name, entry in self.entries.items() if entry.until_us > now.boot_us}
        if not isinstance(asked.request, Register):
            services = {name: [str(entry.who), entry.endpoint, entry.http] for name, entry in self.entries.items()}
            self._send_reply(asked, OK, services=services)
            return
        endpoint, epoch, http_address = asked.request
        registered = self.entries.get(service_name_of(asked.who))
        if registered is not None and registered.epoch > epoch:
            self._send_reply(asked, OVERTAKEN)
            return
        self.entries[service_name_of(asked.who)] = ServiceAddress(
            asked.who, endpoint, http_address, epoch, now.boot_us + ENTRY_US
        )
        self._send_reply(asked, OK)

    def gauge_values(self) -> Mapping[str, int]:
        entries = self.entries
        return {"registered": len(entries), "lock_services": int(LOCKS in entries)}
