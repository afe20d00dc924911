"""Choose the ids, ports and directories of new faculties, and check that they fit. Nothing is changed here."""

from __future__ import annotations

import os
import socket
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Final, NamedTuple

from es.errors import EsError
from es.name_validation import name_fault
from nodes.config.cluster import (
    ClusterConfig,
    ConfigError,
    FacultyConfig,
    FacultyName,
    default_faculty,
    http_address,
)
from nodes.imports.faculty_lookup import FacultyResolver
from nodes.rooms.key_provisioning import key_files
from ops.cluster.launcher import faculties_per_process
from ops.config.directory import additional_faculty

NEW_FACULTIES_MAX: Final = 60
"""The most faculties that can be added at once. A column with more names probably lists teachers or courses."""


class FacultiesNotAdded(EsError):
    """Faculties could not be added to a cluster. Nothing was changed."""

    code = "FACULTIES_NOT_ADDED"


class FacultyPlan(NamedTuple):
    """The faculties to start, and the configurations that include them.

    `running` and `stored` differ if `aulario up` was given options such as `--base-port` or `--faculties`.
    """

    added: tuple[FacultyConfig, ...]
    running: ClusterConfig
    stored: ClusterConfig


def plan_faculties(
    names: Sequence[str], running_config: ClusterConfig, stored_config: ClusterConfig, root: Path
) -> FacultyPlan:
    """Plan a faculty for each name that the running cluster does not know. Raise FacultiesNotAdded.

    `stored_config` is read from `aulario.toml`. A faculty that it lists but that is not running keeps its id.
    """
    if len(names) > NEW_FACULTIES_MAX:
        raise FacultiesNotAdded(
            f"cannot add {len(names)} faculties at once (the limit is {NEW_FACULTIES_MAX}); "
            "check that the column lists faculties, not teachers or courses"
        )
    existing_count, free_ids = len(running_config.faculties), _free_ids(running_config, stored_config, root)
    try:
        for name in names:
            if fault := name_fault(name):
                raise FacultiesNotAdded(f"invalid faculty name {name!r}: {fault}")
            if _id_of(name, running_config) is not None:
                continue
            faculty_id = _id_of(name, stored_config)
            if faculty_id is None:
                faculty_id = next(free_ids)
                stored_config = _with_faculty(
                    stored_config, additional_faculty(stored_config, root, faculty_id, FacultyName(name, {}))
                )
            faculty = stored_config.faculty(faculty_id)
            if running_config.base_port != stored_config.base_port:
                moved_faculty = default_faculty(faculty_id, root, running_config.base_port)
                faculty = replace(faculty, endpoint=moved_faculty.endpoint, http=moved_faculty.http)
            running_config = _with_faculty(running_config, faculty)
    except ConfigError as error:
        raise FacultiesNotAdded(f"the cluster has no ports left for the new faculties: {error.why}") from None
    return FacultyPlan(running_config.faculties[existing_count:], running_config, stored_config)


def check_host(faculties: Sequence[FacultyConfig]) -> None:
    """Raise FacultiesNotAdded if a port of these faculties is in use, or the open file limit is too low for them."""
    if faculties_per_process() < 1:
        raise FacultiesNotAdded(
            "the open file limit is too low for a faculty; raise the hard limit (`ulimit -Hn`, or LimitNOFILE in "
            "systemd) and restart `aulario up`"
        )
    for faculty in faculties:
        for host, port in map(http_address, (faculty.endpoint, faculty.http)):
            try:
                socket.create_server((host, port)).close()
            except OSError as error:
                reason = os.strerror(error.errno or 0)
                raise FacultiesNotAdded(f"faculty {faculty.name} cannot listen on {host}:{port}: {reason}") from None


def _id_of(name: str, config: ClusterConfig) -> int | None:
    return FacultyResolver(config.faculty_names()).number(name)


def _with_faculty(config: ClusterConfig, faculty: FacultyConfig) -> ClusterConfig:
    return replace(config, faculties=(*config.faculties, faculty))


def _free_ids(running_config: ClusterConfig, stored_config: ClusterConfig, root: Path) -> Iterator[int]:
    """Yield the ids that no faculty has had, in ascending order.

    The log keeps the first name of each id, so the id of a removed faculty, whose keys or data remain, is not reused.
    """
    used_ids = {faculty.id for faculty in (*running_config.faculties, *stored_config.faculties)}
    for faculty_id in count(1):
        if not (
            faculty_id in used_ids or (root / f"faculty-{faculty_id}").exists() or key_files(running_config, faculty_id)
        ):
            yield faculty_id
