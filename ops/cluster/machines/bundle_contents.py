"""Collect the configuration, keys and program ids that belong in each machine's bundle."""

import json
import shutil
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from es.atomic_files import copy_directory, copy_file, create_directory, write_file
from es.log.lmdb_log import DATA_FILE
from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import LOCAL
from nodes.keys.keys_lock import LOCK_FILE
from nodes.keys.machine_keys import create_machine_keys, replace_machine_keys
from nodes.keys.principals import Principal
from nodes.rooms import principals
from ops.cluster.machines import bundle
from ops.cluster.session_key import SESSION_KEY_FILE
from ops.config.directory import RESTORED_FROM_FILE, config_path
from ops.config.machines import MACHINE_FILE, ClusterMachine, list_machines
from ops.log.program_ids import ProgramIds


def machine_principals(machine: ClusterMachine, config: ClusterConfig) -> list[Principal]:
    """Return the principals for which a machine has secret keys: its processes, and the users of its commands."""
    owners = [principals.WITNESS] if machine.has_witness else []
    for server in machine.servers:
        owners.append(principals.server(server.name))
        if server.has_web_interface:
            owners.append(principals.web(server.name))
    owners += [principals.faculty(faculty.id) for faculty in machine.faculties]
    if machine.has_web_interface:
        owners += LOCAL
    usable_faculties = config.faculties if machine.has_web_interface else machine.faculties
    return owners + [principals.program(faculty.id) for faculty in usable_faculties]


def copy_public_keys(keys: Path, target: Path) -> None:
    """Copy the parts of a key directory that are the same on every machine. Raises KeysUntrusted."""
    AllowList.load_trusted(keys)  # here the message names the original, and not a temporary copy
    create_directory(target, 0o700)
    for name in ("allowed", "revoked", "machines"):
        if (keys / name).exists():
            copy_directory(keys / name, target / name)


def copy_settings(config: ClusterConfig, directory: Path, machine: ClusterMachine, target: Path) -> list[str]:
    """Copy the configuration, and the files that it names, to the cluster directory `target` of another machine.

    Return a note for each file that the operator must copy.
    """
    files = [config.catalog]
    if config.engine is not None and machine.servers:
        files += config.engine.credentials, config.engine.ca
    if config.mail is not None and config.mail.enabled and machine.has_web_interface:
        files += config.mail.password_file, config.mail.ca
    if machine.has_web_interface:
        files += config.web.certificate, config.web.key
    if config.web.oidc is not None and machine.has_web_interface:
        # A restored cluster lacks these files, and runs without this sign-in until it has them.
        oidc_files = config.web.oidc.client_secret_file, config.web.oidc.ca, directory / SESSION_KEY_FILE
        files += [path for path in oidc_files if path is not None and path.exists()]
    if (directory / RESTORED_FROM_FILE).exists():
        files.append(directory / RESTORED_FROM_FILE)

    create_directory(target, 0o700)
    write_file(target / MACHINE_FILE, f"{machine.name}\n")
    notes = []
    for path in filter(None, [*files, config_path(directory)]):
        if path.is_relative_to(directory) and ".." not in path.relative_to(directory).parts:
            copy = target / path.relative_to(directory)
            create_directory(copy.parent)
            copy_file(path, copy)
        else:
            notes.append(f"{path} is outside {directory}; copy it to machine {machine.name} yourself")
    return notes


def add_program_ids(contents: Path, machine: ClusterMachine, program_ids: Mapping[int, ProgramIds]) -> None:
    (contents / bundle.PROGRAMS).mkdir()
    for faculty in machine.faculties:
        text = json.dumps(program_ids.get(faculty.id, {}))
        (contents / bundle.PROGRAMS / str(faculty.id)).write_text(text, encoding="utf-8")


def write_bundles(
    config: ClusterConfig, directory: Path, output: Path, program_ids: Mapping[int, ProgramIds]
) -> tuple[dict[Path, ClusterMachine], list[str]]:
    """Write a bundle with new keys for each machine of the new or restored cluster in `directory`.

    If the preferred server has a log there, it goes into that server's bundle, with the web interface's files.
    Return the bundles, and the notes of `copy_settings`.
    """
    machines = list_machines(config)
    notes = []
    with TemporaryDirectory() as temporary:
        shared_keys = Path(temporary, "keys")
        copy_public_keys(config.keys, shared_keys)
        contents = {machine.name: Path(temporary, f"machine-{machine.name}") for machine in machines}
        for machine in machines:
            keys = contents[machine.name] / bundle.KEYS
            public_keys = create_machine_keys(keys, machine_principals(machine, config), AllowList(shared_keys))
            replace_machine_keys(shared_keys, machine.name, public_keys)
        (shared_keys / LOCK_FILE).unlink()

        bundles = {output / f"{machine.name}{bundle.SUFFIX}": machine for machine in machines}
        for path, machine in bundles.items():
            root = contents[machine.name]
            shutil.copytree(shared_keys, root / bundle.KEYS, dirs_exist_ok=True)  # temporary, so not worth flushing
            notes += copy_settings(config, directory, machine, root / bundle.CLUSTER)
            add_program_ids(root, machine, program_ids)
            preferred = config.server(config.preferred)
            if preferred in machine.servers and preferred.data.exists():
                (root / bundle.LOG).mkdir()
                (root / bundle.LOG / DATA_FILE).symlink_to(preferred.data / DATA_FILE)
                if (directory / "web").exists():
                    shutil.copytree(directory / "web", root / bundle.CLUSTER / "web")
            bundle.pack_bundle(root, path, config)
    return bundles, notes
