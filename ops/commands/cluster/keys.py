"""`aulario keys`: manage the keys on this host and the list of allowed keys."""

import re
import sys
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from shlex import quote
from typing import Any

import click

from nodes.chat.principals import KINDS as OF_CHAT
from nodes.config.cluster import ClusterConfig
from nodes.keys import principals
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import allow_key, make_keys, revoke_keys, rotate_keys
from nodes.keys.machine_keys import find_superseded_keys, machines_by_fingerprint, record_machine_key
from nodes.keys.principals import Principal
from nodes.keys.public_keys import (
    FINGERPRINT_CHARS,
    PublicKeys,
    allowed_directory,
    is_key_revoked,
    load_public_key,
    public_directory,
    public_key_file_name,
)
from nodes.keys.secret_keys import stored_secrets
from nodes.rooms.principals import KINDS
from ops.cluster.machines.bundle_contents import machine_principals
from ops.commands.cluster.grants import open_grant_log
from ops.commands.cluster.key_revocations import LoggedRevocation, can_log_revocation, log_key_revocations
from ops.commands.terminal.confirmation import ask_confirmation
from ops.commands.terminal.options import FILE_THERE, config_option, directory_option
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.config.application_lookup import principal_kinds
from ops.config.cluster_options import load_configuration
from ops.config.command_lines import format_cluster_flag
from ops.config.machines import find_machine, machine_of_directory
from ops.errors import REFUSED, OperationError
from ops.services.logged_settings import fetch_revoked_allowed_keys
from ops.text.formatting import natural_sort_key, printable_text
from ops.text.output_formats import CSV, JSON, TABLE

LISTENING = ("server", "witness", "faculty", "binder", "lock", "store")
"""The kinds of principals that accept connections."""

_NO_KEY: Mapping[str, Any] = {
    "principal": None,
    "fingerprint": None,
    "created": None,
    "allowed": False,
    "secret": False,
    "file": None,
    "machine": None,
}

COLUMNS = ("principal", "fingerprint", "created", "allowed", "secret", "problem", "file", "machine")
TABLE_COLUMNS = ("principal", "machine", "fingerprint", "created", "allowed", "secret", "problem")


def parse_principal(text: str) -> Principal:
    """Parse a command-line value as a key owner (principal) of the rooms or chat application, such as `server:a`."""
    with suppress(ValueError):
        return principals.principal(text, OF_CHAT)
    try:
        return principals.principal(text, KINDS)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


def parse_fingerprint(text: str) -> str:
    """Validate a command-line value as a key fingerprint."""
    if re.fullmatch(f"[0-9a-f]{{{FINGERPRINT_CHARS}}}", text):
        return text
    raise click.BadParameter(f"{text!r} is not a fingerprint: expected {FINGERPRINT_CHARS} hexadecimal digits")


@click.group()
def keys() -> None:
    """Create, list, allow, revoke and rotate the keys that authenticate processes and users.

    A PRINCIPAL is server:NAME, witness, faculty:ID, program:FACULTY/ID, program:FACULTY/* (all programs of
    a faculty), operator:NAME or auditor:NAME; in a chat also user:NAME, censor:NAME or advertiser:NAME.
    `aulario init` creates keys for every principal in the configuration.

    \b
    Examples:
      aulario keys list --dir cluster
      aulario keys new operator:ana --dir cluster
    """


@keys.command()
@click.argument("principal", type=parse_principal)
@click.option("--allow/--no-allow", default=True, help="Allow the new key on this host (default), or only create it.")
@directory_option
@config_option
def new(principal: Principal, allow: bool, directory: Path, config_file: Path | None) -> None:
    """Create keys for a principal that has none on this host, and print the public file to copy to other hosts.

    \b
    Examples:
      aulario keys new operator:ana
      aulario keys new 'program:3/*' --no-allow
    """
    config = load_configuration(directory, config_file)
    if not _is_owner_configured(principal, config):
        click.echo(f"note: {principal} does not appear in this configuration", err=True)
    public_keys = make_keys(config.keys, principal, let_in=allow)
    with report_outcome_if_stdout_fails(
        f"{principal} has the key {public_keys.fingerprint}{'' if allow else ', which is not allowed here'}"
    ):
        _print_created_keys(config.keys, public_keys, allowed=allow)


@keys.command("list")
@directory_option
@config_option
@output_option(TABLE, JSON, CSV)
def list_keys(directory: Path, config_file: Path | None, output: str) -> None:
    """List each key's principal, machine, creation time and problems, and whether it is allowed and its secret is here.

    The file to copy to other hosts is allowed/PRINCIPAL.FINGERPRINT.toml (`file` in JSON and CSV).

    \b
    Examples:
      aulario keys list --dir cluster
      aulario keys list -o json
    """
    config = load_configuration(directory, config_file)
    print_rows(_key_rows(config), TABLE_COLUMNS if output == TABLE else COLUMNS, output)
    if output == TABLE:
        click.echo(f"public files to copy to other hosts: {allowed_directory(config.keys)}")


@keys.command()
@click.argument("file", type=FILE_THERE)
@click.option("--machine", metavar="NAME", help="The cluster's machine that has the secret key, such as b.")
@directory_option
@config_option
def allow(file: Path, machine: str | None, directory: Path, config_file: Path | None) -> None:
    """Allow a key that was created on another host, given its public file.

    If the key was revoked on this host, you are asked to confirm. Without a terminal, a warning is printed instead.

    \b
    Example:
      aulario keys allow /media/usb/server-b.4f1c09a2b7d85e63.toml --dir cluster
    """
    config = load_configuration(directory, config_file)
    public_keys = load_public_key(file, principal_kinds(config))
    if machine is not None:
        find_machine(config, machine)
    if is_key_revoked(config.keys, public_keys.fingerprint):
        problem = f"key {public_keys.fingerprint} of {public_keys.principal} was revoked on this host"
        click.echo(f"warning: {problem}; allowing it gives access to anyone who has a copy of its secret", err=True)
        ask_confirmation("Allow it again?", yes=not sys.stdin.isatty())
    allow_key(config.keys, public_keys)
    if machine is not None:
        record_machine_key(config.keys, machine, public_keys)
    if public_keys.fingerprint in _keys_revoked_in_log(config):
        click.echo("warning: the log still revokes this key; replace it with `aulario keys rotate`", err=True)
    allowed = f"allowed: {public_keys.principal} {public_keys.fingerprint}"
    with report_outcome_if_stdout_fails(allowed):
        click.echo(allowed)
        _print_superseded_keys(config, public_keys, format_cluster_flag(directory, config_file))


@keys.command()
@click.argument("principal", type=parse_principal)
@click.option(
    "--key",
    "fingerprint",
    type=parse_fingerprint,
    metavar="FINGERPRINT",
    help="Revoke only this key (default: all of the principal's keys).",
)
@directory_option
@config_option
def revoke(principal: Principal, fingerprint: str | None, directory: Path, config_file: Path | None) -> None:
    """Revoke a principal's keys. The secret keys are not deleted, but are no longer accepted.

    On a server's machine, this ends an operator's or faculty's key on all servers, and --key may name a key that this
    machine does not know. Web sessions that depend on the keys end, and API tokens lose the principal. Other keys must
    be revoked on every host.

    \b
    Examples:
      aulario keys revoke operator:ana
      aulario keys revoke server:b --key 4f1c09a2b7d85e63
    """
    config = load_configuration(directory, config_file)
    keys_dir = config.keys
    revoked_keys = revoke_keys(keys_dir, principal, fingerprint)
    if not revoked_keys:
        revoked_keys = (_check_unknown_key(config, principal, fingerprint),)
    with report_outcome_if_stdout_fails(f"revoked: {principal} {', '.join(revoked_keys)}"):
        logged = log_key_revocations(config, directory, principal, revoked_keys, all_keys=fingerprint is None)
        _print_revocation(principal, revoked_keys, logged)
        purpose = "to update the allow-lists" if logged.is_enforced else "next"
        click.echo(f"{purpose}, on every other host of this cluster:")
        _print_revoke_commands(principal, revoked_keys, format_cluster_flag(directory, config_file))


@keys.command()
@click.argument("principal", type=parse_principal)
@click.option("--keep-old", is_flag=True, help="Keep allowing the old key, for other holders of a copy.")
@directory_option
@config_option
def rotate(principal: Principal, keep_old: bool, directory: Path, config_file: Path | None) -> None:
    """Replace a principal's keys on this host, and print the commands to run on the other hosts.

    A process running on this host picks up the new keys automatically. It cannot communicate with other hosts until
    they allow the new public file. Secret keys that are damaged or readable by other users are replaced too.

    \b
    Examples:
      aulario keys rotate server:b
      aulario keys rotate server:b --keep-old
    """
    config = load_configuration(directory, config_file)
    keys_dir = config.keys
    cluster_option = format_cluster_flag(directory, config_file)
    machine = machine_of_directory(directory, config)
    rotated = rotate_keys(keys_dir, principal, keep_old=keep_old)
    with report_outcome_if_stdout_fails(
        f"{principal} has the key {rotated.public.fingerprint} now; copy its public file to other hosts"
    ):
        logged = log_key_revocations(config, directory, principal, rotated.revoked_fingerprints)
        machine_option = ""
        if machine is not None and principal in machine_principals(machine, config):
            record_machine_key(keys_dir, machine.name, rotated.public)
            machine_option = f" --machine {machine.name}"
        file = _print_created_keys(keys_dir, rotated.public, allowed=True)
        _print_revocation(principal, rotated.revoked_fingerprints, logged)
        click.echo("next, on every other host of this cluster, once the public file is there:")
        click.echo(f"  aulario keys allow {quote(file.name)}{machine_option} {cluster_option}")
        _print_revoke_commands(principal, rotated.revoked_fingerprints, cluster_option)
        _print_superseded_keys(config, rotated.public, cluster_option)


def _check_unknown_key(config: ClusterConfig, owner: Principal, fingerprint: str | None) -> str:
    """Return the fingerprint of a key that is not allowed here if its revocation can be logged, or else raise."""
    allowed_dir = allowed_directory(config.keys)
    if fingerprint is None:
        remedy = "; name another host's key with --key" if can_log_revocation(config, owner) else ""
        raise OperationError(f"no key of {owner} is allowed in {allowed_dir}{remedy}", REFUSED)
    for key in AllowList(config.keys).all():
        if key.fingerprint == fingerprint:
            raise OperationError(f"key {fingerprint} belongs to {key.principal}, not {owner}", REFUSED)
    if not can_log_revocation(config, owner) or not open_grant_log(config, asks_primary=False).is_active:
        raise OperationError(f"{owner} has no key {fingerprint} that is allowed in {allowed_dir}", REFUSED)
    if not is_key_revoked(config.keys, fingerprint):
        click.echo(f"warning: this machine does not know the key; check that {owner} has {fingerprint}", err=True)
    return fingerprint


def _print_revocation(owner: Principal, fingerprints: Iterable[str], logged: LoggedRevocation) -> None:
    for key in fingerprints:
        click.echo(f"revoked: {owner} {key}{', on all servers' if logged.is_enforced else ''}")
    if logged.tokens:
        click.echo(f"these API tokens can no longer act as {owner}; replace them with `aulario web token new`:")
    for token in logged.tokens:
        click.echo(f"  {printable_text(token.describe())}")


def _is_owner_configured(owner: Principal, config: ClusterConfig) -> bool:
    """Return whether a key's owner is in the configuration. For a program, its faculty is looked up.

    Other owners, such as operators, are never listed in the configuration and always pass.
    """
    if owner.kind == "server":
        return owner.name in {item.name for item in config.servers}
    if owner.kind in ("faculty", "program"):
        return owner.name.partition("/")[0] in {str(item.id) for item in config.faculties}
    return True


def _print_created_keys(keys_dir: Path, public_keys: PublicKeys, *, allowed: bool) -> Path:
    file = (allowed_directory(keys_dir) if allowed else public_directory(keys_dir)) / public_key_file_name(public_keys)
    click.echo(
        f"created: {public_keys.principal} {public_keys.fingerprint}{'' if allowed else ', which is not allowed here'}"
    )
    click.echo(f"public file to copy to other hosts: {file}")
    return file


def _print_superseded_keys(config: ClusterConfig, new_key: PublicKeys, cluster_option: str) -> None:
    owner = new_key.principal
    for key in _superseded_keys(config):
        if key.principal == owner and key != new_key:
            click.echo(f"still allowed: {owner} {key.fingerprint}; once it is no longer in use, run on every host:")
            _print_revoke_commands(owner, [key.fingerprint], cluster_option)


def _print_revoke_commands(principal: Principal, fingerprints: Iterable[str], cluster_option: str) -> None:
    for key in fingerprints:
        click.echo(f"  {_format_revoke_command(principal, key)} {cluster_option}")


def _format_revoke_command(principal: Principal, fingerprint: str) -> str:
    return f"aulario keys revoke {quote(str(principal))} --key {fingerprint}"


def _key_rows(config: ClusterConfig) -> Iterator[dict[str, Any]]:
    """Yield a table row for each key that is allowed or whose secret is on this host, then one per invalid key file."""
    keys_dir = config.keys
    allow_list = AllowList(keys_dir)
    key_dir = allowed_directory(keys_dir)
    rows = {(item.principal, item.fingerprint): _key_row(item, key_dir, allowed=True) for item in allow_list.all()}
    problems = [*allow_list.problems]
    for stored_secret in stored_secrets(keys_dir, principal_kinds(config)):
        if stored_secret.public is None:
            problems.append(stored_secret.problem or "")
            continue
        key = (stored_secret.public.principal, stored_secret.public.fingerprint)
        row = rows.setdefault(key, _key_row(stored_secret.public, public_directory(keys_dir), allowed=False))
        row |= {
            "secret": True,
            "problem": stored_secret.problem or _missing_secret_warning(stored_secret.public, allow_list),
        }
    machines = machines_by_fingerprint(keys_dir)
    advice = _revocation_advice(config)
    for row in sorted(rows.values(), key=lambda row: (natural_sort_key(row["principal"]), row["created"])):
        fingerprint = row["fingerprint"]
        yield row | {"problem": row["problem"] or advice.get(fingerprint), "machine": machines.get(fingerprint)}
    yield from ({**_NO_KEY, "problem": problem} for problem in problems)


def _key_row(public_keys: PublicKeys, key_dir: Path, *, allowed: bool) -> dict[str, Any]:
    file = key_dir / public_key_file_name(public_keys)
    return {
        "principal": str(public_keys.principal),
        "fingerprint": public_keys.fingerprint,
        "created": public_keys.created,
        "allowed": allowed,
        "secret": False,
        "problem": None,
        "file": str(file) if file.exists() else None,
    }


def _superseded_keys(config: ClusterConfig) -> list[PublicKeys]:
    secrets = stored_secrets(config.keys, principal_kinds(config))
    local = {secret.public.fingerprint for secret in secrets if secret.public is not None}
    return find_superseded_keys(AllowList(config.keys), machines_by_fingerprint(config.keys), local)


def _keys_revoked_in_log(config: ClusterConfig) -> Mapping[str, str]:
    """Return the owners of the allowed keys that the log revokes, by fingerprint, if a server runs on this machine."""
    return fetch_revoked_allowed_keys(server for server in config.servers if server.data.exists())


def _revocation_advice(config: ClusterConfig) -> dict[str, str]:
    """Return a warning, by fingerprint, for each allowed key that should be revoked."""
    advice = {}
    for key in _superseded_keys(config):
        problem = "still allowed despite a newer key; once it is no longer in use, run on every host"
        advice[key.fingerprint] = f"{problem}: {_format_revoke_command(key.principal, key.fingerprint)}"
    for fingerprint, owner in _keys_revoked_in_log(config).items():
        problem = "revoked in the log; to remove it from this host too, run"
        advice[fingerprint] = f"{problem}: {_format_revoke_command(principals.principal(owner), fingerprint)}"
    return advice


def _missing_secret_warning(public_keys: PublicKeys, allow_list: AllowList) -> str | None:
    """Return a warning if a process that accepts connections has an older key on this host than its peers expect."""
    newest = allow_list.newest(public_keys.principal)
    if public_keys.principal.kind not in LISTENING or newest in (None, public_keys):
        return None
    return f"peers expect the newer key {newest.fingerprint}, whose secret is not here"
