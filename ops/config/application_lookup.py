"""Look up the details of a cluster's application (rooms or chat), importing its modules lazily."""

from collections.abc import Sequence
from types import ModuleType

from nodes.config.cluster import CHAT, ClusterConfig
from nodes.keys.principals import Kinds, Principal
from nodes.process.preloading import import_and_freeze
lazy from es.log.snapshot import Projection
lazy from nodes.chat import initial_principals as chat_keys
lazy from nodes.chat.permissions import ROLES as CHAT_ROLES
lazy from nodes.chat.principals import KINDS as CHAT_KINDS
lazy from nodes.chat.process import application as chat_application
lazy from nodes.rooms import key_provisioning as rooms_keys
lazy from nodes.rooms.permissions import ROLES
lazy from nodes.rooms.principals import KINDS
lazy from nodes.rooms.server.process import application
lazy from nodes.transport.authorization import RolePermissions
lazy from ops.config.catalog_file import configured_catalog

_ROOMS_MODULES = ("nodes.rooms.server.process", "nodes.rooms.faculty.process", "ops.config.catalog_file")


def principal_kinds(config: ClusterConfig) -> Kinds:
    """Return the kinds of key owners (principals), such as server or operator, in the cluster's application."""
    if config.application == CHAT:
        return CHAT_KINDS
    return KINDS


def initial_principals(config: ClusterConfig) -> Sequence[Principal]:
    """Return the key owners (principals) for which `aulario init` creates keys."""
    owners: Sequence[Principal] = _key_provisioning_module(config).cluster_principals(config)
    return owners


def process_principals(config: ClusterConfig) -> Sequence[Principal]:
    """Return the key owners (principals) that are processes of the cluster, such as its servers."""
    processes: Sequence[Principal] = _key_provisioning_module(config).process_principals(config)
    return processes


def create_empty_projections(config: ClusterConfig) -> Sequence[Projection]:
    """Return an empty instance of each projection (state derived from the log) that the servers save in snapshots."""
    if config.application == CHAT:
        return chat_application(config, config.servers[0]).projections()
    return application(config, config.servers[0], configured_catalog(config)).projections()


def listener_access_rules(config: ClusterConfig) -> RolePermissions:
    """Return the access rules that define which principals may connect to each listener."""
    return CHAT_ROLES if config.application == CHAT else ROLES


def preload_process_modules(config: ClusterConfig) -> None:
    """Preload the modules of the cluster's processes, so that forked children do not have to import them."""
    modules = ("nodes.chat.process",) if config.application == CHAT else _ROOMS_MODULES
    for module in ("structlog", "ops.commands.cluster.process_commands", "nodes.replication.witness", *modules):
        import_and_freeze(module)


def _key_provisioning_module(config: ClusterConfig) -> ModuleType:
    if config.application == CHAT:
        return chat_keys
    return rooms_keys
