"""Start the chat for `aulario up --chat`. It is a separate cluster, supervised by a separate `aulario up` process."""

import asyncio
from collections.abc import Coroutine, Mapping
from pathlib import Path
from typing import Any

from es.errors import EsError
from nodes.chat.rpc_client import RequestFailed
from nodes.config.cluster import CHAT
from nodes.config.file import load
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import create_missing_keys
from ops.chat.bootstrap import (
    GUESTS,
    ChatLocation,
    create_initial_groups_and_users,
    ensure_chat_directory,
    initial_group_names,
)
from ops.chat.sign_in_links import create_sign_in_link
from ops.cluster.launcher import RunningCluster
from ops.cluster.supervisor import READY_POLL_S, Supervisor
from ops.config.application_lookup import initial_principals
from ops.config.directory import config_path
from ops.errors import OperationError


def start_chat(cluster: RunningCluster, campus: Path, *, restart: bool) -> None:
    """Start the chat cluster in the background.

    The rooms cluster does not wait for it and keeps running if it exits. Raises ConfigError or OSError.
    """
    directory = ensure_chat_directory(cluster.config, campus)
    options = ["--restart"] if restart else []
    cluster.supervisor.start_auxiliary(CHAT, ["up", "--dir", str(directory), *options])


def initialize_chat(cluster: RunningCluster, campus: Path, *, guests: bool) -> Mapping[str, Any]:
    """Create the chat's initial groups, and return the details that `aulario up` prints once the cluster is ready.

    These are the number of groups and the guests' sign-in links, or `trouble` with an error message.
    """
    directory = campus.absolute() / CHAT
    config = load(config_path(directory), {}, {})
    try:
        create_missing_keys(config.keys, initial_principals(config))  # the chat's `up` may not have created them yet
        guests = guests or not AllowList(config.keys).find_missing(GUESTS)
        people = asyncio.run(
            _await_unless_chat_exits(
                cluster.supervisor, create_initial_groups_and_users(config, cluster.config, guests=guests)
            )
        )
        location = ChatLocation(config, directory, campus.absolute())
        links = {f"{person.kind} {person.name}": create_sign_in_link(location, person) for person in people}
    except OperationError as error:
        cause = str(error).removeprefix(f"{CHAT}: ")
        return {"trouble": f"{cause}; fix this and restart `aulario up`, which then creates any missing groups"}
    except (RequestFailed, EsError, OSError) as error:
        return {"trouble": f"{error}; see {directory / 'logs'}"}
    return {"groups": len(initial_group_names(cluster.config)), "links": links}


async def _await_unless_chat_exits[T](supervisor: Supervisor, work: Coroutine[Any, Any, T]) -> T:
    """Return the result of `work`, or raise OperationError with the chat's error as soon as the chat exits."""
    task = asyncio.create_task(work)
    while not task.done():
        if not supervisor.is_process_running(CHAT):
            raise supervisor.exit_error(CHAT)  # asyncio.run cancels the task
        await asyncio.wait([task], timeout=READY_POLL_S)
    return task.result()
