"""The options `--machine`, `--certificate` and `--key` of `aulario init` and `aulario restore`."""

import re
from collections.abc import Sequence
from ipaddress import IPv4Address
from pathlib import Path
from typing import Final

import click

from ops.commands.terminal.options import FILE_THERE

_MACHINE: Final = re.compile(r"([a-z][a-z0-9-]*)=([a-z0-9](?:[a-z0-9._-]*[a-z0-9])?)")


def _parse_hosts(_context: click.Context, _parameter: click.Parameter, values: Sequence[str]) -> dict[str, str]:
    hosts: dict[str, str] = {}
    for value in values:
        match = _MACHINE.fullmatch(value.strip().lower())
        if match is None or not _is_valid_host(match[2]):
            raise click.BadParameter(f"expected a name and an IPv4 address or host name, as in a=10.0.0.11: {value!r}")
        name, host = match.groups()
        if name in hosts:
            raise click.BadParameter(f"{name} is given twice")
        hosts[name] = host
    return hosts


def _is_valid_host(host: str) -> bool:
    if not host.replace(".", "").isdigit():
        return True
    try:
        return not IPv4Address(host).is_unspecified
    except ValueError:
        return False


machine_option = click.option(
    "--machine",
    "hosts",
    multiple=True,
    metavar="NAME=HOST",
    callback=_parse_hosts,
    help="The address of a server (a, b, …) or of the witness. Repeat it for each machine.",
)
certificate_option = click.option(
    "--certificate", type=FILE_THERE, help="Serve HTTPS with this PEM certificate, which names every server's machine."
)
key_option = click.option("--key", type=FILE_THERE, help="The certificate's unencrypted private key.")


def certificate_files(certificate: Path | None, key: Path | None) -> tuple[Path, Path] | None:
    """Return the values of `--certificate` and `--key`. Raise UsageError if only one is given."""
    if certificate is not None and key is not None:
        return certificate, key
    if certificate is not None or key is not None:
        raise click.UsageError("give both --certificate and --key")
    return None
