"""`aulario mail`: check the settings for mail."""

from contextlib import closing
from uuid import uuid4

import click

from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.mail import MISSING_LANGUAGE, MailConfig, is_mail_address
from ops.commands.terminal.options import cluster_options
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import load_next_start_config
from ops.config.web_address import refuse_on_reserve_machine
from ops.errors import REFUSED, OperationError
from ops.services.logged_settings import current_configuration
from ops.text.formatting import printable_text
from ops.text.translations import get_translations
from ops.web.mail.relay import Draft, MailError, MessageRefused, Relay, build_message


@click.group()
def mail() -> None:
    """Check the settings for the mail that tells people of decisions and changes.

    \b
    Example:
      aulario mail test you@example.edu --dir cluster
    """


@mail.command("test")
@click.argument("address")
@cluster_options
def send_test_message(address: str, cluster: ClusterOptions) -> None:
    """Send a test message to ADDRESS from this machine, with the [mail] settings that are now in aulario.toml.

    Exit status 0 if the relay accepted the message, 1 if it did not or could not be reached, 2 for invalid settings.

    \b
    Example:
      aulario mail test you@example.edu --dir cluster
    """
    if not is_mail_address(address):
        raise click.BadParameter("must be one address, such as you@example.edu", param_hint="ADDRESS")
    config = current_configuration(cluster)
    refuse_on_reserve_machine(config)
    # The file may have an edit that no web interface has applied yet.
    settings = (config if cluster.config_file else load_next_start_config(cluster.directory.absolute())).mail
    if settings is None:
        raise ConfigError("mail", "is missing; add a [mail] table with relay, sender, url and language to aulario.toml")
    if settings.language is None:
        raise ConfigError("mail.language", MISSING_LANGUAGE)
    for faculty_id in settings.faculties.keys() - config.faculty_names().keys():
        raise ConfigError(f"mail.faculties.{faculty_id}", "is not the id of a faculty; correct or remove it")

    translate = get_translations(settings.language)
    draft = Draft(address, translate("mail.test_subject"), f"{translate('mail.test_body')}\n{settings.url}\n")
    try:
        with closing(Relay(settings)) as relay:
            relay.send(build_message(settings, draft, identity=(uuid4(),)))
    except MailError as error:
        raise OperationError(str(error), REFUSED) from None
    except MessageRefused as error:
        remedy = "check mail.sender and mail.user, and that the relay accepts mail from this machine"
        if error.blames_recipient:
            remedy = "check the address"
        if error.is_temporary:
            remedy = f"try again later, or {remedy}"
        raise OperationError(f"the relay refused the message to {address} with {error}; {remedy}", REFUSED) from None
    echo(f"The relay at {settings.relay} accepted a message to {address}.")
    _print_notes(config, settings)


def _print_notes(config: ClusterConfig, settings: MailConfig) -> None:
    """Say who will get no mail although the relay works."""
    if not settings.enabled:
        echo("note: no notices are sent, because mail.enabled is false", err=True)
    if settings.domain is None:
        echo(
            "note: without mail.domain, only requesters whose name is an address get mail, and instructors get none",
            err=True,
        )
    names = config.faculty_names()
    if missing := [f"{name} ({number})" for number, name in names.items() if number not in settings.faculties]:
        echo(f"note: mail.faculties has no mailbox for {printable_text(', '.join(missing))}", err=True)
        echo("note: without a mailbox, requests go to the coordinators, or else to the operators", err=True)
