"""`aulario server`, `witness` and `faculty`: run a single cluster process in the foreground."""

import os
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import CHAT, PATTERNS, ClusterConfig
from nodes.config.file import unused_profile_warning
from nodes.process import logs
from nodes.process.service import ignore_hangup_without_terminal
from ops.commands.terminal.options import process_options
from ops.config.cluster_options import load_configuration
from ops.config.command_lines import format_cluster_flag, pasteable_option
from ops.config.directory import config_path, is_cluster_directory, is_run_by_up, missing_cluster_error
from ops.config.machines import check_reachable_address, list_machines, machine_of_directory
from ops.config.settings_watcher import SettingsWatcher
lazy from nodes.chat.process import run_server
lazy from nodes.process.exporter import report_settings
lazy from nodes.process.parent_death import die_with_parent
lazy from nodes.replication import datadir
lazy from nodes.replication import witness as witness_process
lazy from nodes.rooms.faculty import process as faculty_process
lazy from nodes.rooms.server import process as server_process
lazy from ops.commands.cluster.next_step import describe_next_step
lazy from ops.config.catalog_file import configured_catalog


def initialize_process(role: str, node: str, options: dict[str, Any]) -> ClusterConfig:
    """Set up logging, make this process exit with its parent if requested, and return its configuration."""
    ignore_hangup_without_terminal()
    if options["parent"] is not None:
        die_with_parent(options["parent"])
    directory = options["directory"].absolute()
    if options["config_file"] is None and not is_cluster_directory(directory):
        remedy = f"check --dir, or create one with `aulario init {pasteable_option('--dir', options['directory'])}`"
        raise missing_cluster_error(directory, remedy)
    config = load_configuration(options["directory"], options["config_file"])
    if options["config_file"] is None and (machine := machine_of_directory(directory, config)):
        check_reachable_address(machine)
    log_file: Path | None = options["log_file"]
    logs.configure(level=options["log_level"], log_file=log_file, as_text=options["log_text"], node=node, process=role)
    report_settings(SettingsWatcher(role, directory, options["config_file"]).status)
    is_under_up = options["config_file"] is None and is_run_by_up(directory)  # `up` has warned already
    if not is_under_up and (
        note := unused_profile_warning(options["config_file"] or config_path(directory), os.environ)
    ):
        logs.logger().warning(note)
    return config


def _next_step(config: ClusterConfig, command: str, options: dict[str, Any]) -> str:
    """Name the next command if a person started this process, and the whole cluster is on this machine."""
    is_supervised = options["parent"] is not None or "NOTIFY_SOCKET" in os.environ
    if is_supervised or len(list_machines(config)) > 1:
        return ""
    cluster_flag = format_cluster_flag(options["directory"], options["config_file"])
    return describe_next_step(config, cluster_flag, starting=command)


@click.command()
@click.argument("name")
@click.option("--rebuild", is_flag=True, help="If the log is damaged, move it aside and rebuild it from a peer.")
@process_options
def server(name: str, rebuild: bool, **options: Any) -> None:
    """Run the server NAME, as primary or backup depending on the state of the cluster.

    Its data directory must exist: see aulario init.

    \b
    Examples:
      aulario server a --dir cluster
      aulario server b --config /etc/aulario.toml --log-file server_all.txt
      aulario server b --dir cluster --rebuild
    """
    config = initialize_process("server", name, options)
    server_config = config.server(name)
    if rebuild:
        backup_path = datadir.rebuild(config, server_config)
        message = (
            "damaged log moved aside; rebuilding from a peer" if backup_path else "log is intact, nothing to rebuild"
        )
        logs.logger().warning(message, set_aside=str(backup_path) if backup_path else None)

    advice = _next_step(config, f"server {name}", options)
    if config.application == CHAT:
        run_server(config, name, advice=advice)
    else:
        server_process.run(config, name, configured_catalog(config), advice=advice)


@click.command()
@click.option(
    "--rebuild",
    is_flag=True,
    help="If the register (epoch, primary and in-sync servers) is missing, "
    "damaged or outdated, rebuild it from the servers' data. All servers must be stopped, with their "
    "directories on this machine.",
)
@process_options
def witness(rebuild: bool, **options: Any) -> None:
    """Run the witness, which decides which server may be primary when one stops responding.

    \b
    Examples:
      aulario witness --dir cluster
      aulario witness --dir cluster --rebuild
    """
    config = initialize_process("witness", "witness", options)
    if rebuild:
        is_rebuilt, absent = datadir.rebuild_witness(config)
        message = "rebuilt from the servers' data" if is_rebuilt else "unchanged: no local server has a newer one"
        logs.logger().warning(f"register {message}", not_here=", ".join(absent) or "nobody")

    witness_process.run(config, advice=_next_step(config, "witness", options))


@click.command()
@click.argument("faculty_ids", metavar="ID…", type=int, nargs=-1, required=True)
@click.option("--pattern", type=click.Choice(PATTERNS), help="Messaging pattern to use (default: as configured).")
@process_options
def faculty(faculty_ids: tuple[int, ...], pattern: str | None, **options: Any) -> None:
    """Run the faculty ID, which forwards its programs' requests to the primary.

    Given several ids, one process serves all of them, which uses fewer resources than one process each.

    \b
    Examples:
      aulario faculty 3 --dir cluster
      aulario faculty 1 2 3 --dir cluster
      aulario faculty 3 --pattern lbb --log-file faculty_requests.txt
    """
    config = initialize_process("faculty", f"faculty:{faculty_ids[0]}", options)
    for faculty_id in faculty_ids:
        config.faculty(faculty_id)
    if pattern is not None:
        faculties = (replace(item, pattern=pattern) if item.id in faculty_ids else item for item in config.faculties)
        config = replace(config, faculties=tuple(faculties))
    faculty_process.run(config, tuple(dict.fromkeys(faculty_ids)))
