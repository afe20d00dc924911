"""Offer and add the faculties that an import names but the cluster does not have. Used by the command and the page."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from es.errors import EsError
from nodes.config.cluster import CURVE, ClusterConfig, FacultyConfig
from nodes.config.file import render_faculties
from nodes.imports.faculty_lookup import FacultyResolver
from nodes.keys.allow_list import AllowList
from nodes.keys.secret_keys import load_secret
from nodes.rooms.principals import Principal, faculty, program
from ops.cluster.faculties.control_socket import request_faculties, socket_path
from ops.cluster.faculties.planning import FacultiesNotAdded, check_host, plan_faculties
from ops.config.directory import next_config, running_config
from ops.terminal.options import ClusterOptions, pasteable_command


class ManualSteps(NamedTuple):
    """How to add faculties by hand: the tables for `aulario.toml`, and the commands that create keys and processes."""

    tables: str
    key_commands: Sequence[str]
    start_command: str


class FacultyOffer(NamedTuple):
    """What can be done about the unknown faculties of an import.

    names: The faculties to add.
    typos: Names that are not offered, each with the faculty that was probably meant.
    planned: The configuration that the new faculties would have; empty if there is an `error`.
    error: Why the faculties cannot be added.
    steps: Set if `aulario up` does not run the cluster here, so that the faculties must be added by hand.
    """

    names: Sequence[str]
    typos: Mapping[str, str]
    planned: Sequence[FacultyConfig] = ()
    error: str | None = None
    steps: ManualSteps | None = None

    @property
    def can_add(self) -> bool:
        return bool(self.planned) and self.steps is None


def offer_faculties(
    cluster: ClusterOptions,
    config: ClusterConfig,
    unknown_names: Mapping[str, int],
    confirmed_names: Collection[str] = (),
) -> FacultyOffer:
    """Plan the faculties that an import lacks, without changing anything.

    `unknown_names` counts the rows of each unknown name. The names in `confirmed_names` are never treated as typos.
    """
    names, typos = FacultyResolver(config.faculty_names()).split_unknown(unknown_names, confirmed_names)
    if not names:
        return FacultyOffer(names, typos)
    directory = cluster.directory.absolute()
    try:
        is_local = cluster.config_file is None
        if is_local and running_config(directory) is not None and socket_path(directory).exists():
            new_faculties = plan_faculties(names, config, next_config(directory), directory).added
            check_host(new_faculties)
            return FacultyOffer(names, typos, new_faculties)
        root = directory if cluster.config_file is None else cluster.config_file.absolute().parent
        new_faculties = plan_faculties(names, config, config, root).added
    except EsError as error:
        return FacultyOffer(names, typos, error=str(error))
    owners = (
        [owner(added_faculty.id) for added_faculty in new_faculties for owner in (faculty, program)]
        if config.security == CURVE
        else []
    )
    steps = ManualSteps(
        render_faculties(new_faculties, root).strip(),
        [pasteable_command("keys new", [owner], cluster.where) for owner in owners],
        pasteable_command("faculty", [added_faculty.id for added_faculty in new_faculties], cluster.where),
    )
    return FacultyOffer(names, typos, new_faculties, steps=steps)


def add_faculties(cluster: ClusterOptions, config: ClusterConfig, offer: FacultyOffer, operator: Principal) -> None:
    """Add the faculties of an offer to the running cluster, and return when they accept requests.

    Raise FacultiesNotAdded, in which case nothing was changed, or OutcomeUnknown.
    """
    if not offer.can_add:
        raise FacultiesNotAdded(offer.error or "faculties can be added only to a cluster that `aulario up` runs here")
    if not is_operator(config, operator):
        raise FacultiesNotAdded(f"only an operator may add faculties, and {operator} has no allowed operator key here")
    request_faculties(
        cluster.directory.absolute(), {added_faculty.id: added_faculty.name for added_faculty in offer.planned}
    )


def is_operator(config: ClusterConfig, principal: Principal) -> bool:
    """Return whether `principal` is an operator whose secret key is on this host and is allowed."""
    if principal.kind != "operator" or config.security != CURVE:
        return principal.kind == "operator"
    try:
        return AllowList(config.keys).principal_of(load_secret(config.keys, principal).public.curve) == principal
    except EsError:
        return False
