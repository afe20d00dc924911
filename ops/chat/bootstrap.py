"""Set up a chat for a rooms cluster: its configuration, initial groups and demo users (guests)."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from pathlib import Path
from shlex import quote
from typing import Final, NamedTuple

from es.atomic_files import create_directory, write_file
from nodes.chat.principals import ADVERTISER, CENSOR, LOCK, MANAGER, STORE, USER
from nodes.chat.quorum_client import COPIES
from nodes.chat.rpc_client import RequestFailed, RpcClient, open_rpc_client
from nodes.config.cluster import (
    BASE_PORTS,
    CHAT,
    HOST,
    PROFILES,
    ClusterConfig,
    ConfigError,
    ServiceConfig,
    single_host_config,
)
from nodes.config.file import render_toml
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import create_missing_keys, make_keys, rotate_keys
from nodes.keys.principals import Principal
from nodes.keys.secret_keys import has_secret
from ops.config.directory import config_in_force, config_path, is_cluster_directory
from ops.config.time_zone import set_display_zone
from projections.chat.group_membership import EXISTS, CreateGroup, CreateUser, Join

BASE_PORT: Final = 5_700
"""Base port of the chat if the rooms cluster uses the default ports. Otherwise the chat uses the next port range."""

_PARTS_OFFSET: Final = 30
"""Offset of the auxiliary services' ports. Lower offsets belong to the servers and the witness."""

OPERATOR: Final = Principal("operator", "local")
NOTICES: Final = "Avisos"
ANNOUNCER: Final = "aulario"
GUESTS: Final = (
    Principal(USER, "ana"),
    Principal(USER, "luis"),
    Principal(CENSOR, "eva"),
    Principal(ADVERTISER, "libreria"),
)
FOUNDED_WITHIN_S: Final = 60.0


class ChatLocation(NamedTuple):
    """The location of a chat: its configuration, its directory, and the directory of the rooms cluster."""

    config: ClusterConfig
    directory: Path
    rooms_directory: Path


def locate_chat(directory: Path) -> ChatLocation:
    """Locate the chat, given its own directory or that of the rooms cluster.

    Also sets the display time zone to that of the rooms cluster. Raises ConfigError.
    """
    location = _find_chat_location(directory.absolute())
    if is_cluster_directory(location.rooms_directory):
        set_display_zone(config_in_force(location.rooms_directory).time_zone)
    return location


def _find_chat_location(directory: Path) -> ChatLocation:
    chat_directory = directory / CHAT
    if is_cluster_directory(chat_directory):
        return ChatLocation(config_in_force(chat_directory), chat_directory, directory)
    if is_cluster_directory(directory) and (config := config_in_force(directory)).application == CHAT:
        return ChatLocation(config, directory, directory.parent)
    create = f"aulario up --dir {quote(str(directory))} --chat"
    raise ConfigError("", f"there is no chat in {directory}; run `{create}` to create one")


def ensure_chat_directory(rooms: ClusterConfig, campus: Path) -> Path:
    """Return the chat's directory inside the rooms cluster's directory `campus`, writing its configuration if missing.

    Raises ConfigError or OSError.
    """
    directory = campus.absolute() / CHAT
    if not config_path(directory).exists():
        base_port = BASE_PORT if rooms.base_port is None else rooms.base_port + BASE_PORTS
        create_directory(directory)
        config = new_config(directory, f"{rooms.cluster_id[:59]}-chat", base_port)
        write_file(config_path(directory), render_toml(config, directory, for_editing=True))
    return directory


def new_config(directory: Path, cluster_id: str, base_port: int) -> ClusterConfig:
    """Return the configuration of a single-host chat with ports starting at `base_port`. Raises ConfigError."""
    basis = single_host_config(
        directory, cluster_id=cluster_id, faculties=0, base_port=base_port, timing=PROFILES["slow"]
    )
    stores = [f"{STORE}-{number}" for number in range(1, COPIES + 1)]
    names = ["binder", *stores, f"{LOCK}-a", f"{LOCK}-b"]
    parts = tuple(
        ServiceConfig(
            name,
            f"tcp://{HOST}:{base_port + _PARTS_OFFSET + 2 * i}",
            f"http://{HOST}:{base_port + _PARTS_OFFSET + 2 * i + 1}",
            data=directory / name if name in stores else None,
            standby=name == f"{LOCK}-b",
        )
        for i, name in enumerate(names)
    )
    return replace(basis, application=CHAT, parts=parts)


# --- groups and guests


def initial_group_names(rooms: ClusterConfig) -> Sequence[str]:
    """Return the initial group names: one per program, one per faculty and one for notices."""
    names = [faculty.name for faculty in rooms.faculties]
    faculties = [name if "Facultad" in name else f"Facultad de {name}" for name in names]
    programs = [name for faculty in rooms.faculties for name in faculty.programs.values()]
    return [*dict.fromkeys([*programs, *faculties, NOTICES])]


async def create_initial_groups_and_users(
    chat: ClusterConfig, rooms: ClusterConfig, *, guests: bool
) -> Sequence[Principal]:
    """Create the chat's missing initial groups, its room announcement bot and, if `guests` is set, the demo users.

    Return the demo users. Raises RequestFailed, KeysError or OSError.
    """
    groups = initial_group_names(rooms)
    async with open_rpc_client(chat, OPERATOR) as caller:
        for group in groups:
            await caller.ask(MANAGER, CreateGroup(group), FOUNDED_WITHIN_S)
        await add_person(chat, caller, Principal(USER, ANNOUNCER), [NOTICES])
        if not guests:
            return ()
        program = groups[0]
        faculty = next((name for name in groups if name.startswith("Facultad")), NOTICES)
        guest_groups = [*dict.fromkeys([program, faculty, NOTICES])]
        for person in GUESTS:
            await add_person(chat, caller, person, guest_groups)
        return GUESTS


def create_and_allow_keys(directory: Path, people: Collection[Principal]) -> None:
    """Create keys for each person who has no allowed key, and add them to the allow-list.

    A person who was removed earlier gets a new key, and the old one stays revoked. Raises KeysError or OSError.
    """
    create_missing_keys(directory, people)
    for person in AllowList.load_trusted(directory).find_missing(people):
        if has_secret(directory, person):
            rotate_keys(directory, person, keep_old=False)
        else:
            make_keys(directory, person, let_in=True)


async def add_user(caller: RpcClient, name: str, groups: Sequence[str]) -> None:
    """Create a user in `groups`, or add an existing user to them. Raises RequestFailed."""
    try:
        await caller.ask(MANAGER, CreateUser(name, tuple(groups)), FOUNDED_WITHIN_S)
    except RequestFailed as error:
        if error.code != EXISTS:
            raise
        for group in groups:
            await caller.ask(MANAGER, Join(name, group), FOUNDED_WITHIN_S)


async def add_person(chat: ClusterConfig, caller: RpcClient, person: Principal, groups: Iterable[str]) -> None:
    """Create a person's keys if they have none and, for a new user, their memberships in `groups`.

    Raises RequestFailed, KeysError or OSError.
    """
    create_missing_keys(chat.keys, [person])
    if person.kind == USER:
        try:
            await caller.ask(MANAGER, CreateUser(person.name, tuple(groups)), FOUNDED_WITHIN_S)
        except RequestFailed as error:
            if error.code != EXISTS:  # an existing user keeps their current groups
                raise
