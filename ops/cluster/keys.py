"""`aulario keys`: manage the keys on this host and the list of allowed keys."""

from __future__ import annotations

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
from nodes.keys.principals import Kinds, Principal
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
from ops.cluster.grants.commands import log_key_revocations
from ops.config.application_lookup import principal_kinds
from ops.terminal.confirmation import ask_confirmation
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import FILE_THERE, config_option, directory_option, format_cluster_flag, load_configuration
from ops.terminal.output import CSV, JSON, TABLE, natural_sort_key, output_option, print_rows
from ops.terminal.streams import report_outcome_if_stdout_fails

LISTENING = ("server", "witness", "faculty", "binder", "lock", "store")
"""The kinds of principals that accept connections."""

_NO_KEY: Mapping[str, Any] = {
    "principal": None,
    "fingerprint": None,
    "created": None,
    "allowed": False,
    "secret": False,
    "file": None,
}

COLUMNS = ("principal", "fingerprint", "created", "allowed", "secret", "problem")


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
    """List each key's principal, creation time and problems, and whether it is allowed and has its secret here.

    The file to copy to other hosts is allowed/PRINCIPAL.FINGERPRINT.toml (`file` in JSON and CSV).

    \b
    Examples:
      aulario keys list --dir cluster
      aulario keys list -o json
    """
    config = load_configuration(directory, config_file)
    keys_dir = config.keys
    print_rows(_key_rows(keys_dir, principal_kinds(config)), COLUMNS if output == TABLE else (*COLUMNS, "file"), output)
    if output == TABLE:
        click.echo(f"public files to copy to other hosts: {allowed_directory(keys_dir)}")


@keys.command()
@click.argument("file", type=FILE_THERE)
@directory_option
@config_option
def allow(file: Path, directory: Path, config_file: Path | None) -> None:
    """Allow a key that was created on another host, given its public file.

    If the key was revoked on this host, you are asked to confirm. Without a terminal, a warning is printed instead.

    \b
    Example:
      aulario keys allow /media/usb/server-b.4f1c09a2b7d85e63.toml --dir cluster
    """
    config = load_configuration(directory, config_file)
    public_keys = load_public_key(file, principal_kinds(config))
    if is_key_revoked(config.keys, public_keys.fingerprint):
        problem = f"key {public_keys.fingerprint} of {public_keys.principal} was revoked on this host"
        click.echo(f"warning: {problem}; allowing it gives access to anyone who has a copy of its secret", err=True)
        ask_confirmation("Allow it again?", yes=not sys.stdin.isatty())
    other_keys = allow_key(config.keys, public_keys)
    allowed = f"allowed: {public_keys.principal} {public_keys.fingerprint}"
    with report_outcome_if_stdout_fails(allowed):
        click.echo(allowed)
        _print_still_allowed_keys(public_keys.principal, other_keys, format_cluster_flag(directory, config_file))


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
    """Revoke a principal's keys on this host. The secret keys are not deleted, but are no longer accepted here.

    Web sessions that depend on these keys end, and API tokens lose the principal.

    \b
    Examples:
      aulario keys revoke operator:ana
      aulario keys revoke server:b --key 4f1c09a2b7d85e63
    """
    config = load_configuration(directory, config_file)
    keys_dir = config.keys
    revoked_keys = revoke_keys(keys_dir, principal, fingerprint)
    if not revoked_keys:
        problem = f"no key of {principal}" if fingerprint is None else f"{principal} has no key {fingerprint} that"
        raise CommandExit(f"{problem} is allowed in {allowed_directory(keys_dir)}", REFUSED)
    with report_outcome_if_stdout_fails(f"revoked: {principal} {', '.join(revoked_keys)}"):
        log_key_revocations(config, directory, principal, revoked_keys)
        for key in revoked_keys:
            click.echo(f"revoked: {principal} {key}")
        click.echo("next, on every other host of this cluster:")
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
    keys_dir, cluster_option = config.keys, format_cluster_flag(directory, config_file)
    rotated = rotate_keys(keys_dir, principal, keep_old=keep_old)
    with report_outcome_if_stdout_fails(
        f"{principal} has the key {rotated.public.fingerprint} now; copy its public file to other hosts"
    ):
        log_key_revocations(config, directory, principal, rotated.revoked_fingerprints)
        file = _print_created_keys(keys_dir, rotated.public, allowed=True)
        for key in rotated.revoked_fingerprints:
            click.echo(f"revoked: {principal} {key}")
        click.echo("next, on every other host of this cluster, once the public file is there:")
        click.echo(f"  aulario keys allow {quote(file.name)} {cluster_option}")
        _print_revoke_commands(principal, rotated.revoked_fingerprints, cluster_option)
        _print_still_allowed_keys(principal, rotated.other_fingerprints, cluster_option)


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


def _print_still_allowed_keys(principal: Principal, other_keys: Iterable[str], cluster_option: str) -> None:
    for key in other_keys:
        click.echo(f"still allowed: {principal} {key}; once it is no longer in use, run on every host:")
        _print_revoke_commands(principal, [key], cluster_option)


def _print_revoke_commands(principal: Principal, fingerprints: Iterable[str], cluster_option: str) -> None:
    for key in fingerprints:
        click.echo(f"  {_format_revoke_command(principal, key)} {cluster_option}")


def _format_revoke_command(principal: Principal, fingerprint: str) -> str:
    return f"aulario keys revoke {quote(str(principal))} --key {fingerprint}"


def _key_rows(keys_dir: Path, kinds: Kinds) -> Iterator[dict[str, Any]]:
    """Yield a table row for each key that is allowed or whose secret is on this host, then one per invalid key file."""
    allow_list = AllowList(keys_dir)
    key_dir = allowed_directory(keys_dir)
    rows = {(item.principal, item.fingerprint): _key_row(item, key_dir, allowed=True) for item in allow_list.all()}
    problems = [*allow_list.problems]
    for stored_secret in stored_secrets(keys_dir, kinds):
        if stored_secret.public is None:
            problems.append(stored_secret.problem or "")
            continue
        key = (stored_secret.public.principal, stored_secret.public.fingerprint)
        row = rows.setdefault(key, _key_row(stored_secret.public, public_directory(keys_dir), allowed=False))
        row |= {
            "secret": True,
            "problem": stored_secret.problem or _missing_secret_warning(stored_secret.public, allow_list),
        }
    for row in sorted(rows.values(), key=lambda row: (natural_sort_key(row["principal"]), row["created"])):
        yield row | {"problem": row["problem"] or _old_key_warning(row, allow_list)}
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


def _old_key_warning(row: Mapping[str, Any], allow_list: AllowList) -> str | None:
    """Return a warning if this key is still on the allow-list although its owner has a newer one."""
    owner = principals.principal(row["principal"])
    newest = allow_list.newest(owner)
    if not row["allowed"] or newest is None or newest.fingerprint == row["fingerprint"]:
        return None
    return (
        f"still allowed despite a newer key; once it is no longer in use, run on every host: "
        f"{_format_revoke_command(owner, row['fingerprint'])}"
    )


def _missing_secret_warning(public_keys: PublicKeys, allow_list: AllowList) -> str | None:
    """Return a warning if a process that accepts connections has an older key on this host than its peers expect."""
    newest = allow_list.newest(public_keys.principal)
    if public_keys.principal.kind not in LISTENING or newest in (None, public_keys):
        return None
    return f"peers expect the newer key {newest.fingerprint}, whose secret is not here"
