"""`aulario web oidc`, which checks the settings of OpenID Connect."""

from fnmatch import fnmatch
from pathlib import Path
from urllib.parse import urlsplit
lazy import asyncio

import click

from nodes.config.cluster import ClusterConfig
from nodes.config.web_interfaces import spans_machines
from ops.cluster.session_key import SESSION_KEY_FILE, generate_session_key, read_session_key
from ops.commands.cluster.grants import open_grant_log
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.wrapping import echo
from ops.config.directory import config_path, load_next_start_config
from ops.config.web_address import refuse_on_reserve_machine
from ops.errors import REFUSED, USAGE, OperationError
lazy from ops.config.certificate import load_certificate
lazy from ops.web.authentication import UserSessions
lazy from ops.web.authentication.oidc.errors import SignInUnavailable
lazy from ops.web.security_middleware import HOSTS


@click.command()
@directory_option
def oidc(directory: Path) -> None:
    """Check the sign-in with OpenID Connect, and print the redirect URL to register.

    This checks [web.oidc] in aulario.toml and the provider. Some providers, such as Entra ID, reject a wrong client
    secret only during a real sign-in. If this machine has no session key, the command creates one, which every other
    machine with pages needs too.

    \b
    Example:
      aulario web oidc --dir cluster
    """
    directory = directory.absolute()
    config = load_next_start_config(directory)
    refuse_on_reserve_machine(config)
    settings = config.web.oidc
    if settings is None:
        remedy = "add it, with issuer, client_id, url and domains"
        raise OperationError(f"{config_path(directory)} has no table [web.oidc]; {remedy}", USAGE)
    click.echo(f"redirect URL: {settings.redirect_url}")
    _check_host_is_accepted(config, settings.url)
    sessions = UserSessions(config, directory, open_grant_log(config)).oidc
    try:
        asyncio.run(sessions.provider().check())
        click.echo(f"provider: {settings.issuer} responds")
        click.echo("client secret: saved; sign in to verify it")
        try:
            asyncio.run(sessions.provider().check_user_info())
        except SignInUnavailable as error:
            echo(f"warning: UserInfo is unavailable: {error}", err=True)
        if read_session_key(directory) is None:
            generate_session_key().save(directory)
            click.echo(f"created {directory / SESSION_KEY_FILE}")
            if spans_machines(config):
                echo("next: copy this key and the client secret to every other machine with pages", err=True)
        click.echo(f"session key: {sessions.load_key().fingerprint}")
        sessions.require_log()
    except SignInUnavailable as error:
        raise OperationError(str(error), REFUSED) from None


def _check_host_is_accepted(config: ClusterConfig, url: str) -> None:
    host = urlsplit(url).hostname or ""
    names = [*HOSTS, *config.web.hosts]
    if config.web.certificate is not None and config.web.key is not None:
        names += load_certificate(config.web.certificate, config.web.key, None).names
    is_ip_address = host.replace(".", "").isdecimal()
    if not is_ip_address and not any(fnmatch(host, name) for name in names):
        raise OperationError(
            f"the web interface does not accept the host of web.oidc.url; add {host} to web.hosts", USAGE
        )
