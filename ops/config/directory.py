"""The directory of a cluster on one host.

D/aulario.toml        the configuration; generated if missing
D/aulario-rooms.csv   the initial rooms, from `up --rooms`
D/machine             this machine's name, if `join` created the directory (ops.config.machines)
D/restored-from       the id of the cluster whose backup was restored, if any
D/server-a …          data directories (nodes.replication.datadir)
D/keys                keys and the allow-list (nodes.keys.public_keys)
D/tls                 the certificate and key for HTTPS, from `--certificate` and `--key`
D/logs/NAME.log       each process's log
D/run/cluster.toml    the effective configuration, including the options of `up`
D/run/settings.json   digests of aulario.toml when `up` started (ops.config.settings_watcher)
D/run/processes.json  the processes that `up` started
D/run/tour.csv        a course list to try importing; exists only while `aulario tour` runs
D/run/holder.lock     locked by the running `up`
"""

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import UTC, date, datetime
from pathlib import Path
from stat import S_ISVTX
from typing import Any

from es.atomic_files import create_directory, write_file
from es.log.directory_lock import is_unlocked, try_lock
from nodes.config.cluster import (
    ASYNC,
    BOTH,
    SERVERS_MIN,
    ClusterConfig,
    ConfigError,
    FacultyConfig,
    FacultyName,
    check_base_port,
    connection_pattern_of,
    default_faculty,
    default_min_copies,
    default_server,
    default_witness,
    single_host_config,
)
from nodes.config.file import load, render_toml
from nodes.config.jetstream import JetStreamConfig
from ops.config.command_lines import pasteable_option
from ops.config.machine_zone import machine_zone
from ops.config.sample_faculties import sample_faculty_names
lazy from nodes.rooms.faculty import program_registry

FACULTIES = 10
ROOMS_FILE = "aulario-rooms.csv"
RESTORED_FROM_FILE = "restored-from"
ALONE_WITHIN_S = 10.0


def config_path(directory: Path) -> Path:
    """Return the path of the user-editable configuration file."""
    return directory / "aulario.toml"


def run_directory(directory: Path) -> Path:
    """Return the directory for the runtime files of `aulario up`."""
    return directory / "run"


def running_config_path(directory: Path) -> Path:
    """Return the path of the effective configuration of a running cluster."""
    return run_directory(directory) / "cluster.toml"


def tour_list_path(directory: Path) -> Path:
    """Return the path of the changed course list that a running tour offers."""
    return run_directory(directory) / "tour.csv"


def log_directory(directory: Path) -> Path:
    """Return the directory for the processes' log files."""
    return directory / "logs"


def config_in_force(directory: Path) -> ClusterConfig:
    """Return the running cluster's configuration or, if it is stopped, that of its next start. Raise ConfigError."""
    return load_running_config(directory) or load_next_start_config(directory)


def is_cluster_directory(directory: Path) -> bool:
    """Return whether `directory` holds a cluster, running or not. Raise ConfigError."""
    return _path_exists(config_path(directory)) or load_running_config(directory) is not None


def is_run_by_up(directory: Path) -> bool:
    # A killed `up` leaves the file behind, but not the lock.
    return _path_exists(running_config_path(directory)) and not is_unlocked(run_directory(directory))


def load_running_config(directory: Path) -> ClusterConfig | None:
    """Return the configuration of the cluster that `up` is running in `directory`, or None. Raise ConfigError."""
    if not is_run_by_up(directory):
        return None
    path = running_config_path(directory)
    return load(path, {}, {}, root=directory, names=sample_faculty_names())  # already includes the environment


def load_next_start_config(directory: Path) -> ClusterConfig:
    """Return the configuration for the next start: the file, overridden by the environment. Raise ConfigError."""
    path = config_path(directory)
    if not _path_exists(path):
        raise missing_cluster_error(directory)
    return load(path, os.environ, {}, names=sample_faculty_names())


def find_enclosing_cluster() -> Path | None:
    """Return the cluster directory that is or contains the working directory, or None."""
    with suppress(OSError):  # the working directory may be deleted, or a parent unreadable
        return next((path for path in (Path.cwd(), *Path.cwd().parents) if config_path(path).exists()), None)
    return None


def missing_cluster_error(directory: Path, remedy: str = "") -> ConfigError:
    """Return the error for a directory without a cluster. It also names the cluster of the working directory."""
    parts = [f"there is no cluster in {directory}: aulario.toml is missing", remedy]
    if enclosing := find_enclosing_cluster():
        parts.append(f"the working directory is in a cluster ({pasteable_option('--dir', enclosing)})")
    return ConfigError("", "; ".join(filter(None, parts)))


def _path_exists(path: Path) -> bool:
    try:
        path.stat()  # `exists` would also return False if access is denied
    except FileNotFoundError, NotADirectoryError:
        return False
    except OSError as error:
        raise ConfigError("", f"{path}: {error.strerror or error}") from None
    return True


def prepare_cluster(
    directory: Path,
    *,
    servers: int | None = None,
    min_copies: int | None = None,
    base_port: int | None = None,
    faculties: int | None = None,
    pattern: str | None = None,
    rooms: str | None = None,
    engine: bool = False,
    one_round_trip: bool = True,
    sample_rooms: bool = True,
    overrides: Mapping[str, object],
) -> ClusterConfig:
    """Return the configuration for `directory` with this run's options applied, creating the cluster if needed.

    If `aulario.toml` is missing, write one for a single-host cluster with a new cluster id, the term of today's date,
    this machine's time zone and all these options. Otherwise the options apply to this run only, and `rooms` is
    ignored.

    servers          the number of servers; must match an existing `aulario.toml`
    pattern          one of PATTERNS or BOTH; a new cluster's faculties default to async
    rooms            the text of a new cluster's catalog
    engine           store a new cluster's log in a NATS server on this host
    one_round_trip   False turns the setting off; True turns it on only in a new cluster
    sample_rooms     whether a new cluster may book the sample rooms, and has the sample faculties

    Raise OSError or ConfigError, the latter also if the directory holds cluster data but no configuration.
    """
    directory = directory.absolute()
    path = config_path(directory)
    if not path.exists():
        names = sample_faculty_names() if sample_rooms else {}
        local_config = single_host_config(
            directory,
            cluster_id=f"aulario-{os.urandom(4).hex()}",
            faculties=FACULTIES if faculties is None else faculties,
            base_port=base_port,
            pattern=pattern or ASYNC,
            names=names,
            servers=SERVERS_MIN if servers is None else servers,
            one_round_trip=one_round_trip,
        )
        defaults = load(None, {}, overrides, root=directory, names=names)
        default_copies = default_min_copies(len(local_config.servers), uses_nats=engine)
        new_config = replace(
            defaults,
            time_zone=defaults.time_zone or machine_zone(),
            cluster_id=local_config.cluster_id,
            term=term_name_for_date(datetime.now(UTC).astimezone().date()),
            catalog=None if rooms is None else directory / ROOMS_FILE,
            sample_rooms=sample_rooms,
            servers=local_config.servers,
            min_copies=min_copies or default_copies,
            witness=local_config.witness,
            faculties=local_config.faculties,
            base_port=local_config.base_port,
            engine=local_nats_engine_config(local_config) if engine else None,
        )
        create_private_directory(directory)
        with lock_cluster_directory(directory):
            _create_cluster(new_config, directory, rooms)
    config = load(path, os.environ, overrides, names=sample_faculty_names())
    if servers not in (None, len(config.servers)):
        reason = f"the cluster has {len(config.servers)} servers, not {servers}: see its [[servers]] tables"
        raise ConfigError("", f"{path}: {reason}")
    if min_copies not in (None, config.min_copies):
        raise ConfigError("", f"{path}: min_copies is {config.min_copies}, not {min_copies}; edit that setting instead")
    config = _apply_command_options(config, directory, base_port, faculties, pattern)
    if one_round_trip:
        return config
    return replace(config, faculties=tuple(replace(faculty, one_round_trip=False) for faculty in config.faculties))


def term_name_for_date(day: date) -> str:
    """Return the name of the term that contains `day`: 2026-1 from January to June, then 2026-2."""
    return f"{day.year}-{1 if day.month <= 6 else 2}"


def _create_cluster(new_config: ClusterConfig, directory: Path, rooms: str | None) -> None:
    """Create a cluster, writing its configuration last. Do nothing if another command created one meanwhile."""
    if config_path(directory).exists():
        return
    _reject_orphaned_data(directory)
    for faculty in new_config.faculties:
        program_registry.create(faculty.data)  # new clusters only: an existing one may already have assigned ids
    if rooms is not None:
        write_file(directory / ROOMS_FILE, rooms)
    write_file(config_path(directory), render_toml(new_config, directory, for_editing=True))


@contextmanager
def lock_cluster_directory(directory: Path) -> Iterator[None]:
    """Lock a directory so that no other command creates a cluster, or missing parts of one, in it.

    Raise OSError, or ConfigError if another command holds the lock for longer than `ALONE_WITHIN_S`.
    """
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        if not try_lock(descriptor, ALONE_WITHIN_S):
            raise ConfigError("", f"another command is creating a cluster in {directory}: try again when it is done")
        yield
    finally:
        os.close(descriptor)


def _reject_orphaned_data(directory: Path) -> None:
    """Raise ConfigError if the directory holds server or witness data, which would not match a new cluster id."""
    for name in ("data.mdb", "register"):
        for key_path in sorted(directory.glob(f"*/{name}")):
            data = f"{directory} has data of a cluster ({key_path.parent.name})"
            raise ConfigError("", f"{data}, and its aulario.toml is missing: restore that file")


def local_nats_engine_config(config: ClusterConfig) -> JetStreamConfig:
    """Return the `[engine]` settings for a single test NATS server on this host, using the witness's port."""
    url = config.witness.endpoint.replace("tcp:", "nats:")
    return JetStreamConfig((url,), config.cluster_id.replace(".", "-"), replicas=1)


def uses_local_nats_engine(config: ClusterConfig) -> bool:
    """Return whether the log is stored in a test NATS server that `aulario up` starts itself."""
    return config.engine is not None and config.engine.urls == local_nats_engine_config(config).urls


def _apply_command_options(
    config: ClusterConfig, directory: Path, base_port: int | None, faculties: int | None, pattern: str | None
) -> ClusterConfig:
    selected_faculties = config.faculties if faculties is None else _faculty_configs(config, directory, faculties)
    if pattern is not None:
        selected_faculties = tuple(
            replace(faculty, pattern=connection_pattern_of(faculty.id, pattern)) for faculty in selected_faculties
        )
    if base_port is None:
        return replace(config, faculties=selected_faculties)
    return _renumber_ports(replace(config, faculties=selected_faculties), directory, base_port)


def build_new_faculty_config(
    config: ClusterConfig, directory: Path, faculty_id: int, name: FacultyName | None
) -> FacultyConfig:
    """Return the configuration of a faculty to add to a cluster, modeled on the existing faculties.

    It gets their pattern, or that of its id if they differ, and `one_round_trip` if any of them has it. The first
    faculty gets the settings of a new cluster. Raise ConfigError if the id has no default ports.
    """
    patterns = {faculty.pattern for faculty in config.faculties} or {ASYNC}
    pattern = BOTH if len(patterns) > 1 else patterns.pop()
    one_round_trip = not config.faculties or any(faculty.one_round_trip for faculty in config.faculties)
    return default_faculty(faculty_id, directory, config.base_port, pattern, name, one_round_trip=one_round_trip)


def _faculty_configs(config: ClusterConfig, directory: Path, count: int) -> tuple[FacultyConfig, ...]:
    faculties_by_id = {faculty.id: faculty for faculty in config.faculties}
    names = sample_faculty_names() if config.sample_rooms else {}
    return tuple(
        faculties_by_id.get(i) or build_new_faculty_config(config, directory, i, names.get(i))
        for i in range(1, count + 1)
    )


def _renumber_ports(config: ClusterConfig, directory: Path, base_port: int) -> ClusterConfig:
    """Return the configuration with all ports renumbered from `base_port`."""
    check_base_port(base_port)
    servers = tuple(
        replace(default_server(i, server.name, directory, base_port), data=server.data, reserve=server.reserve)
        for i, server in enumerate(config.servers)
    )
    faculties = []
    for faculty in config.faculties:
        default = default_faculty(faculty.id, directory, base_port)
        faculties.append(replace(faculty, endpoint=default.endpoint, http=default.http))
    witness = replace(default_witness(directory, base_port), data=config.witness.data)
    moved_config = replace(config, servers=servers, witness=witness, faculties=tuple(faculties), base_port=base_port)
    return (
        replace(moved_config, engine=local_nats_engine_config(moved_config))
        if uses_local_nats_engine(config)
        else moved_config
    )


def write_running_config(directory: Path, config: ClusterConfig) -> None:
    """Record the configuration with which `up` runs the cluster."""
    # NATS URLs may contain passwords, so this copy must not be more widely readable than aulario.toml.
    mode = 0o666 if config.engine is None else config_path(directory).stat().st_mode & 0o666 | 0o600
    write_file(running_config_path(directory), render_toml(config, directory), mode)


def write_process_ids(directory: Path, processes: Mapping[str, Any]) -> None:
    """Record the processes that `up` started."""
    write_file(run_directory(directory) / "processes.json", json.dumps(processes))


def read_process_ids(directory: Path) -> Mapping[str, Any]:
    """Return the last recorded process ids by process name; empty if `up` never ran."""
    try:
        processes = json.loads((run_directory(directory) / "processes.json").read_text(encoding="utf-8"))
    except FileNotFoundError, ValueError:
        return {}
    return processes if isinstance(processes, dict) else {}


def create_private_directory(directory: Path) -> None:
    """Create a directory that only its owner can enter, or restrict an existing one if it is empty.

    A directory with other files, or a shared one such as /tmp, keeps the mode that its owner chose.
    """
    create_directory(directory, 0o700)
    if not list_directory_contents(directory) and not directory.stat().st_mode & S_ISVTX:
        with suppress(PermissionError):  # it belongs to another user, or its file system has no modes
            directory.chmod(0o700)


def list_directory_contents(directory: Path) -> list[Path]:
    """Return the entries of a directory, if it exists, except the `lost+found` of a newly mounted disk."""
    if not directory.is_dir():
        return []
    return sorted(path for path in directory.iterdir() if path.name != "lost+found")
