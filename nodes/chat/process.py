"""Entry points of the chat processes: the replicated servers (nodes.replication.server) and the auxiliary services."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Final

from nodes.chat import principals
from nodes.chat.lock_service import LockService
from nodes.chat.manager_frontend import ManagerFrontend
from nodes.chat.name_service import NameService
from nodes.chat.peer_connections import PeerConnections
from nodes.chat.permissions import ROLES
from nodes.chat.request_validation import RequestValidator
from nodes.chat.service_base import ChatService, ServiceContext, ServiceRunner
from nodes.chat.store_service import StoreService
from nodes.config.cluster import ClusterConfig, ServerConfig, http_address
from nodes.process.exporter import HttpExporter, build_registry
from nodes.process.logs import logger
from nodes.process.loop import Loop, run_process
from nodes.replication import server
from nodes.replication.application import Application
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.connection_limits import connection_limits
from nodes.transport.curve import security_of
from projections.chat.group_membership import GroupRegistry

_SERVICES: Final[Mapping[str, Callable[[ServiceContext], ChatService]]] = {
    "binder": NameService,
    principals.LOCK: LockService,
    principals.STORE: StoreService,
}


def run_server(config: ClusterConfig, name: str, *, advice: str) -> None:
    """Run the named chat server until SIGTERM or SIGINT. Raises the same errors as nodes.replication.server.run."""
    server.run(config, name, application(config, config.server(name)), advice=advice)


def application(config: ClusterConfig, own: ServerConfig) -> Application:
    """Return the chat `Application` (state machine, front end and permissions) for the server configured by `own`."""
    return Application(GroupRegistry(), partial(ManagerFrontend, config, own), ROLES)


def run_service(config: ClusterConfig, name: str) -> None:
    """Run the named name service (binder), lock service or store until SIGTERM or SIGINT.

    Raises ConfigError, KeysError, TooFewDescriptors, BindFailed, StoreFailed or LockServiceReplaced.
    """
    part_config = config.service_config(name)
    principal = principals.service_principal(name)
    security = security_of(config, principal)
    loop = Loop()
    context = sockets.context()
    reception = RequestValidator(lambda: shell.doors[0])
    service_context = ServiceContext(
        config, part_config, loop, PeerConnections(config, principal, loop, context), reception
    )
    service = _SERVICES[principal.kind](service_context)
    authenticator = Authenticator(security, loop, context, ROLES, connection_limits(service.door))
    shell = ServiceRunner(service_context, service, context, authenticator)
    loop.stop_on_signals()  # before /status answers, since a stop signal may follow immediately
    host, port = http_address(part_config.http)
    exporter = HttpExporter(host, port, status=shell.status, registry=build_registry(shell, authenticator.refusals))
    logger().info(f"{principal.kind} started", endpoint=part_config.endpoint)
    run_process(
        loop,
        shell,
        exporter.close,
        service.close,
        shell.close,
        service_context.lines.close,
        authenticator.close,
        loop.close,
        context.term,
    )
    logger().info(f"{principal.kind} stopped")
