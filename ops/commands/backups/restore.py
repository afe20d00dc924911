"""`aulario restore`: create a new cluster from a backup, and a bundle for each of its machines."""

import os
import secrets
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

import click

from es.atomic_files import copy_directory, copy_file, create_directory, write_file
from nodes.config.cluster import BASE_PORTS, ROOMS, ClusterConfig, default_min_copies
from nodes.config.file import load, render_toml
from nodes.keys.key_management import create_missing_keys
from nodes.replication.datadir import create_data_directories, restore_register
from nodes.rooms.faculty.program_registry import FILE_NAME as PROGRAMS_FILE
from ops.backups.copies import verify_copy
from ops.backups.web_files import RestoredGrants, read_web_backup, restore_grants
from ops.cluster.machines.bundle_contents import write_bundles
from ops.cluster.session_key import generate_session_key
from ops.commands.log.options import LOG_POINT
from ops.commands.log.queries import warn_if_beyond_end
from ops.commands.machines.https import config_with_certificate
from ops.commands.machines.new_cluster import print_bundles
from ops.commands.machines.options import certificate_files, certificate_option, key_option, machine_option
from ops.commands.terminal.options import DIRECTORY
from ops.commands.terminal.output import print_notes
from ops.commands.terminal.wrapping import echo
from ops.config.application_lookup import initial_principals
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.directory import (
    RESTORED_FROM_FILE,
    ROOMS_FILE,
    config_path,
    create_private_directory,
    list_directory_contents,
)
from ops.config.machines import ClusterMachine, config_with_hosts, list_machines
from ops.config.sample_faculties import sample_faculty_names
from ops.config.time_zone import set_display_zone
from ops.errors import REFUSED, USAGE, OperationError
from ops.log import backup_directory
from ops.log.backup_directory import LOG, PROGRAMS, read_completion_marker
from ops.log.copying import restore_log
from ops.log.log_point import LogPoint
from ops.log.log_source import (
    LogSource,
)
from ops.log.logged_zone import use_logged_zone
from ops.log.program_ids import create_program_registry, read_program_ids
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_count, printable_text
from projections.rooms.directory.people import Person


@click.command()
@click.argument("target", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("--dir", "directory", type=DIRECTORY, required=True, help="The new cluster's directory, new or empty.")
@click.option("--at", type=LOG_POINT, help="Restore only up to this event, or the end of this day, minute or second.")
@machine_option
@certificate_option
@key_option
def restore(
    target: Path,
    directory: Path,
    at: LogPoint | None,
    hosts: dict[str, str],
    certificate: Path | None,
    key: Path | None,
) -> None:
    """Create a new cluster from the backup in TARGET, with every allocation confirmed up to that backup.

    The new cluster gets new keys and a new cluster id, so it rejects servers of the old one. If only one server was
    lost, use `aulario replace-machine` instead: the new server copies the log from another one.

    Calendar feeds keep their URLs, whereas sign-in links, sessions and API tokens end. All are listed.
    A backup has no private key, so HTTPS needs --certificate and --key again.

    The addresses stay the same, unless --machine gives others, which also decides on a reserve as in aulario init.
    With several machines, the directory gets a bundle for each; see aulario join. To rehearse on one host, run
    `aulario up --base-port` in the directory.

    \b
    Examples:
      aulario restore /backups/aulario --dir restored
      aulario restore /backups/aulario --dir restored --at '2026-08-03 14:30'
    """
    https_files = certificate_files(certificate, key)
    directory = directory.absolute()
    if list_directory_contents(directory):
        raise OperationError(f"{directory} is not empty: restore the backup into a new directory", REFUSED)
    complete = read_completion_marker(target)
    verify_copy(target / LOG, complete.cluster_id, complete)
    web = read_web_backup(target)
    config = _build_restored_config(directory, target)
    if hosts:
        config = config_with_hosts(config, hosts)
    set_display_zone(config.time_zone)
    use_logged_zone(ClusterOptions(target, data_dir=target / LOG))
    end_seq = (
        complete.seq
        if at is None
        else call_in_child_process(target / LOG, partial(_resolve_restore_seq, at, target / LOG, complete.seq))
    )

    if https_files:
        config = config_with_certificate(config, directory, *https_files)
    elif config.web.certificate is not None:
        config = replace(config, web=replace(config.web, certificate=None, key=None))
        remedy = f"to keep it, delete {directory} and restore again with --certificate and --key"
        echo(f"warning: restoring without HTTPS, because a backup has no private key; {remedy}", err=True)
    create_private_directory(directory)
    if config.catalog is not None:
        copy_file(target / backup_directory.ROOMS, config.catalog)
    copy_directory(target / "keys", config.keys)
    config.keys.chmod(0o755)  # an older backup made with a umask of 002 has a mode that the servers refuse
    restore_log(target / LOG, config, end_seq)
    grants = restore_grants(web, target, config, directory)
    first = config.server(config.preferred)
    restore_register(config, first)
    create_data_directories(config)  # creates the other servers' empty logs; they catch up from the first server
    # Use the whole backup even with --at: a key such as `program:1/7` must keep meaning the same program.
    program_ids = read_program_ids(target / LOG)
    for faculty in config.faculties:
        if (registry := target / PROGRAMS / str(faculty.id)).exists():
            create_directory(faculty.data)
            copy_file(registry, faculty.data / PROGRAMS_FILE)
        else:
            create_program_registry(faculty.data, program_ids.get(faculty.id, {}))
    write_file(directory / RESTORED_FROM_FILE, f"{complete.cluster_id}\n")
    write_file(config_path(directory), render_toml(config, directory, for_editing=True))
    if config.web.oidc is not None:
        generate_session_key().save(directory)
    bundles: dict[Path, ClusterMachine] = {}
    if config.application == ROOMS and len(list_machines(config)) > 1:
        bundles, notes = write_bundles(config, directory, directory, program_ids)
        print_notes(notes)
    create_missing_keys(
        config.keys, initial_principals(config)
    )  # only now, so that no bundle allows this directory's keys

    click.echo(f"{directory}: cluster {config.cluster_id}, {format_count(end_seq, 'event')}")
    print_restored_grants(grants, None if bundles else directory)
    print_restored_people(grants.people)
    for account, (seq, names) in grants.dropped_erasures.items():
        options = [pasteable_option("--name", name) for name in names]
        options.append(pasteable_option("--dir", "cluster" if bundles else directory))
        click.echo(f"The pending erasure order {seq} was dropped. Once the cluster runs, order it again:")
        click.echo(f"  {pasteable_command('people erase', [account], *options)}")
    _print_missing_files(config, directory)
    if config.mail is not None:
        click.echo("Mail is turned off. Unless this is a rehearsal, set enabled = true under [mail] in aulario.toml.")
    start = pasteable_command("up", [], pasteable_option("--dir", directory))
    if bundles:
        print_bundles(bundles, " --systemd")
    else:
        click.echo(f"next: {start}", err=True)
        units = pasteable_command("init", [], "--systemd", pasteable_option("--dir", directory))
        click.echo(f"or, to run it as services with a nightly backup: {units}", err=True)
    # With a chat, the original uses two ranges of ports.
    other_port = 20_000 if abs((config.base_port or 0) - 20_000) >= 2 * BASE_PORTS else 21_000
    purpose = "to rehearse on this machine" if bundles else "while the original cluster is running"
    click.echo(f"or, {purpose}: {start} --base-port {other_port}", err=True)


def _resolve_restore_seq(point: LogPoint, data: Path, commit_seq: int) -> int:
    """Return the last event to restore. Raise OperationError unless it ends a batch, since a batch has one hash."""
    with open_log_readonly(data) as log:
        seq = point.resolve_seq(log, commit_seq)
        batch = log.batch_at(seq)
    if batch is not None and batch.last_seq != seq:
        raise OperationError(
            f"events {batch.first_seq} to {batch.last_seq} were committed together and cannot be separated; "
            f"use --at {batch.first_seq - 1} or --at {batch.last_seq}",
            USAGE,
        )
    warn_if_beyond_end(LogSource(data), point)
    return seq


def _build_restored_config(directory: Path, target: Path) -> ClusterConfig:
    """Return the backup's configuration with a new cluster id, and with all its data in `directory`."""
    config = load(target / "aulario.toml", {}, {}, root=directory, names=sample_faculty_names())
    return replace(
        config,
        cluster_id=f"aulario-{secrets.token_hex(4)}",
        keys=directory / "keys",
        catalog=directory / ROOMS_FILE if (target / backup_directory.ROOMS).exists() else None,
        servers=tuple(replace(server, data=directory / f"server-{server.name}") for server in config.servers),
        witness=replace(config.witness, data=directory / "witness"),
        min_copies=config.min_copies if config.engine is None else default_min_copies(len(config.servers)),
        engine=None,  # the JetStream stream belongs to the old cluster
        mail=config.mail and replace(config.mail, enabled=False),  # a rehearsal must not write to real people
        faculties=tuple(replace(faculty, data=directory / f"faculty-{faculty.id}") for faculty in config.faculties),
        parts=tuple(replace(part, data=directory / part.name) for part in config.parts),
    )


def _print_missing_files(config: ClusterConfig, directory: Path) -> None:
    """List the files that the configuration names and that a backup lacks."""
    files: dict[str, Path | None] = {}
    if (oidc := config.web.oidc) is not None:
        files |= {"the client secret of [web.oidc]": oidc.client_secret_file, "the CA of [web.oidc]": oidc.ca}
    if (mail := config.mail) is not None:
        files |= {"the password of [mail]": mail.password_file, "the CA of [mail]": mail.ca}
    missing = {}
    for purpose, path in files.items():
        # A file outside the directory may be on this machine, but not on the others.
        if path is not None and (not os.path.exists(path) or len(list_machines(config)) > 1):
            missing[purpose] = path.relative_to(directory) if path.is_relative_to(directory) else path
    if missing:
        click.echo(
            "A backup lacks these files. Put them beside each web interface, relative to the cluster's directory:"
        )
    for purpose, path in missing.items():
        click.echo(f"  {path}  {purpose}")


def print_restored_people(people: Sequence[Person]) -> None:
    if not people:
        return
    click.echo("People are as at the end of the backup. Repeat any later removal with `aulario people remove`.")
    staff = [person for person in people if person.is_staff]
    if staff:
        click.echo("Review the staff:")
    for person in staff:
        click.echo(f"  {person.account}  {', '.join(person.roles)}")


def print_restored_grants(grants: RestoredGrants, directory: Path | None) -> None:
    """List the feeds and the ended links, and the commands that create the tokens again.

    `directory` is None if the cluster will run in the directories that `aulario join` creates.
    """
    if not grants.is_known:
        click.echo("This backup was made by an older version, and has no calendar feeds or API tokens.")
        click.echo("Create any that you need again with `aulario web calendar new` and `aulario web token new`.")
        return
    dir_option = pasteable_option("--dir", directory or "cluster")
    click.echo(f"Restored {format_count(len(grants.feeds), 'calendar feed')}{':' if grants.feeds else '.'}")
    for feed in grants.feeds:
        click.echo(f"  {printable_text(feed.describe())}")
    if grants.feeds:
        click.echo("If a feed was revoked after this backup, its URL works again. Revoke it with:")
        click.echo(f"  {pasteable_command('web calendar revoke', ['ID'], dir_option)}")
    if grants.links:
        click.echo("These sign-in links and sessions have ended. Create new links on the page People:")
    for link in grants.links:
        click.echo(f"  {printable_text(link.describe())}")
    if grants.tokens:
        click.echo("All API tokens have ended. Start the cluster, then create those that you still need:")
    for token in grants.tokens:
        options = [pasteable_option("--as", principal) for principal in token.principals]
        click.echo(f"  {printable_text(pasteable_command('web token new', [token.name], *options, dir_option))}")
    if directory is None and (grants.feeds or grants.tokens):
        click.echo(
            "Run these commands on a machine with a web interface, with the directory that `aulario join` created."
        )
