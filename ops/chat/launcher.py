"""Start the chat for `aulario up --chat`. It is a separate cluster, supervised by a separate `aulario up` process."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from es.errors import EsError
from nodes.chat.rpc_client import RequestFailed
from nodes.config.cluster import CHAT
from nodes.config.file import load
from nodes.keys.key_management import make_missing, not_let_in
from ops.chat.bootstrap import GUESTS, ChatLocation, ensure_config, found, groups_of
from ops.chat.sign_in_links import link_of
from ops.cluster.application_lookup import principals_of
from ops.cluster.directory import config_path
from ops.cluster.launcher import RunningCluster


def start_chat(cluster: RunningCluster, campus: Path, *, restart: bool) -> None:
    """Start the chat cluster in the background.

    The rooms cluster does not wait for it and keeps running if it exits. Raises ConfigError or OSError.
    """
    directory = ensure_config(cluster.config, campus)
    options = ["--restart"] if restart else []
    cluster.supervisor.start_beside(CHAT, ["up", "--dir", str(directory), *options])


def found_chat(cluster: RunningCluster, campus: Path, *, guests: bool) -> Mapping[str, Any]:
    """Create the chat's initial groups, and return the details that `aulario up` prints once the cluster is ready.

    These are the number of groups and the guests' sign-in links, or `trouble` with an error message.
    """
    directory = campus.absolute() / CHAT
    config = load(config_path(directory), {}, {})
    try:
        make_missing(config.keys, principals_of(config))  # the chat's `up` may not have created them yet
        guests = guests or not not_let_in(config.keys, GUESTS)
        people = asyncio.run(found(config, cluster.config, guests=guests))
        place = ChatLocation(config, directory, campus.absolute())
        links = {f"{person.kind} {person.name}": link_of(place, person) for person in people}
    except (RequestFailed, EsError, OSError) as error:
        return {"trouble": f"{error}; see {directory / 'logs'}"}
    return {"groups": len(groups_of(cluster.config)), "links": links}
