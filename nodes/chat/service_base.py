"""Base class and I/O layer for the auxiliary chat services: the name service, lock services and message stores.

Each runs as a process with one listening socket.
"""

import os
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, ClassVar, NamedTuple

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from es.errors import EsError
from es.replication.clock_reading import ClockReading
from nodes.chat import principals
from nodes.chat.peer_connections import PeerConnections
from nodes.chat.request_validation import IncomingRequest, RequestValidator
from nodes.config.cluster import ClusterConfig, ServiceConfig
from nodes.keys.principals import Principal
from nodes.process.disk_space import disk_status
from nodes.process.loop import Loop
from nodes.replication.application_failures import FRONTEND, FailureReporter
from nodes.replication.metrics import ignored_messages_metric
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.listener import Listener
from nodes.transport.reopen_on_key_change import reopen


class ServiceContext(NamedTuple):
    """Dependencies of a service: cluster and service configuration, event loop, outgoing connections and clients."""

    config: ClusterConfig
    own: ServiceConfig
    """This service's configuration."""
    loop: Loop
    lines: PeerConnections
    """The connections to other services."""
    reception: RequestValidator
    """Validates the requests of clients and sends the replies."""

    @property
    def who(self) -> Principal:
        """The principal of this process."""
        return principals.service_principal(self.own.name)


class ChatService:
    """Base class of auxiliary services.

    All methods except `gauge_values` and `metrics` are called in the event loop and must not block.
    """

    FACT_HELP: ClassVar[Mapping[str, str]] = {}
    """The HELP text of each gauge that `gauge_values` returns."""

    door: str
    """Name of the service's listening socket in nodes.chat.permissions."""

    def on_request(self, asked: IncomingRequest, now: ClockReading) -> None:
        """Handle an authorized request. Reply now or later with `RequestValidator.answer`."""
        raise NotImplementedError

    def on_turn(self, now: ClockReading) -> None:
        """Run periodic work at the end of a loop iteration."""

    def deadline(self) -> int | None:
        """Return the time, in µs since boot, by which `on_turn` must be called, or None if there is no deadline."""
        return None

    def gauge_values(self) -> Mapping[str, int]:
        """Return gauge values for /status and /metrics. Called from another thread, so it must not modify state."""
        return {}

    def metrics(self) -> Iterable[Metric]:
        """Return additional Prometheus metrics. Called from another thread, so it must not modify state."""
        return ()

    def close(self) -> None:
        """Release resources before the process exits."""


class ServiceRunner(Collector):
    """Run a chat service in the event loop: own its listening socket and export its metrics."""

    def __init__(
        self, around: ServiceContext, service: ChatService, context: sockets.Context, authenticator: Authenticator
    ) -> None:
        self._service_context = around
        self._service = service
        self._context = context
        self._authenticator = authenticator
        self.doors: list[Listener] = []
        self._failure_reporter = FailureReporter([FRONTEND])
        self._open()

    def deadline(self) -> int | None:
        service_us = self._service.deadline()
        others_us = min(self._service_context.lines.deadline(), self._authenticator.deadline())
        return others_us if service_us is None else min(service_us, others_us)

    def on_turn(self, now: ClockReading) -> None:
        self._service.on_turn(now)
        self._service_context.lines.tick(now)
        if self._authenticator.tick(now):
            reopen(self._service_context.loop, self.close, self._open)

    def close(self) -> None:
        """Close the listening socket."""
        while self.doors:
            self.doors.pop().close()

    def _open(self) -> None:
        name, endpoint, loop = self._service.door, self._service_context.own.endpoint, self._service_context.loop
        router = sockets.bind_request_router(self._context, endpoint, self._authenticator.security, name)
        self.doors.append(Listener(name, router, self._authenticator, loop, self._context, self._on_ready))

    def _on_ready(self, now: ClockReading) -> None:
        try:
            for incoming_request in self._service_context.reception.requests(now):
                self._service.on_request(incoming_request, now)
        except EsError:
            raise  # the service's own reason to stop, such as a failed store
        except Exception as error:  # noqa: BLE001 - clients send a request to every store, so it could stop them all
            self._failure_reporter.report_or_raise(error, now)

    def status(self) -> dict[str, Any]:
        """Return the JSON object served at /status."""
        part_config, cluster_id = self._service_context.own, self._service_context.config.cluster_id
        identity = {"kind": "part", "name": part_config.name, "cluster_id": cluster_id, "pid": os.getpid()}
        return {
            **identity,
            "key": self._authenticator.key_fingerprint,
            "endpoint": part_config.endpoint,
            "disk": disk_status(part_config.data) if part_config.data else None,
            **self._service.gauge_values(),
        }

    def collect(self) -> Iterator[Metric]:
        """Yield the Prometheus metrics of this process."""
        for name, value in self._service.gauge_values().items():
            gauge = GaugeMetricFamily(f"chat_{name}", self._service.FACT_HELP[name], labels=["node"])
            gauge.add_metric([self._service_context.own.name], value)
            yield gauge
        yield from self._service.metrics()
        yield from self._failure_reporter.collect()
        yield ignored_messages_metric(self._service_context.reception.ignored().items())
