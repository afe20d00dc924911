"""The options that choose the address on which an HTTP server listens."""

from collections.abc import Callable
from ipaddress import ip_address
from typing import Any

import click

from ops.cluster.listen_address import IpAddress


def _parse_address(text: str) -> IpAddress:
    try:
        return ip_address(text)
    except ValueError:
        raise click.BadParameter(f"{text!r} is not an IP address; give one without a port, such as 0.0.0.0") from None


def listen_option[Command: Callable[..., Any]](name: str, help_text: str) -> Callable[[Command], Command]:
    """Return a decorator that adds an option whose value is an IP address, or None if it is omitted."""
    return click.option(name, type=_parse_address, metavar="ADDRESS", help=help_text)
