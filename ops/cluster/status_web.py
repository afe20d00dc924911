"""Collect the state of a cluster's web interfaces for `aulario status`."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.config.web_interfaces import WebInterfaceConfig, spans_machines, web_interfaces
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import ASKING_AT_ONCE, Plain, describe_process

WEB_STARTING: Final = "the web interface is starting"
"""The `waits_for` of an interface that has not had time to connect to the primary."""

_FIELDS: Final = (
    "pid",
    "key",
    "version",
    "ready",
    "waits_for",
    "follows",
    "seq",
    "configuration_digests",
    "key_digests",
    "disk",
    "certificate",
    "jobs",
    "settings",
    "unresolved_names",
)


def fetch_web_statuses(config: ClusterConfig, *, was_started: bool, extra_fields: Sequence[str] = ()) -> list[Plain]:
    """Query the web interfaces concurrently and return their entries for the cluster status.

    An entry is `expected` if the configuration requires the interface, or if it is on this machine and `was_started` by
    the running `aulario up`. A cluster may run without the others.
    """
    observe = partial(_fetch_interface_status, config, was_started, (*_FIELDS, *extra_fields))
    with ThreadPoolExecutor(ASKING_AT_ONCE) as pool:
        return list(pool.map(observe, web_interfaces(config)))


def _fetch_interface_status(
    config: ClusterConfig, was_started: bool, fields: Sequence[str], interface: WebInterfaceConfig
) -> Plain:
    is_local = config.server(interface.name).data.exists()
    is_expected = interface.is_required or (was_started and is_local)
    answer = fetch_status(interface.http)
    foreign = None
    if answer is not None and (answer.get("kind"), answer.get("cluster_id")) != ("web", config.cluster_id):
        foreign = describe_process(answer)
        answer = None
    return {
        "kind": "web",
        "name": interface.name,
        "alive": answer is not None,
        "expected": is_expected,
        "foreign": foreign if is_expected else None,
        **{field: (answer or {}).get(field) for field in fields},
        "endpoint": interface.http if spans_machines(config) else interface.url,
        "http": interface.http,
    }
