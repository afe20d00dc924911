"""Terminal chat clients: `aulario chat user`, `aulario chat censor` and `aulario chat advertise`."""

import asyncio
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from threading import Thread
from typing import Any, Final

import click

from nodes.chat.clients import Advertiser, Censor, ChatEvent, DeliveryUnknown, NumberedMessage, User
from nodes.chat.rpc_client import RequestFailed, open_sockets
from nodes.chat.wire import EPOCH_NUMBERS
from ops.chat.bootstrap import locate_chat
from ops.chat.censor_notes import save_censor_note
from ops.commands.chat.command_helpers import match_group_name, person_argument, run_chat_coroutine
from ops.commands.terminal.options import directory_option
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import local_datetime
from ops.log.logged_zone import use_logged_zone
from ops.text.formatting import format_count, printable_text

USAGE: Final = "USAGE"
AGAIN: Final = "again"
HOW_TO_SEND: Final = "write `GROUP: text` to send; Ctrl-D signs out"
HOW_TO_WATCH: Final = "type `follow GROUP`, `stop` or `note TEXT`; Ctrl-D quits"

_NOTICES: Final = {
    "HERE": "{user} is here",
    "GONE": "{user} is gone",
    "AWAY": "the chat is not responding; retrying",
    "BACK": "connected again",
}


@click.command()
@person_argument
@directory_option
def user(name: str, directory: Path) -> None:
    """Sign in as the user NAME to read your groups' messages and write to any group.

    \b
    Examples:
      aulario chat user ana --dir campus
      echo "Biología: the lab is open" | aulario chat user ana --dir campus
    """
    location = locate_chat(directory)
    use_logged_zone(ClusterOptions(location.rooms_directory))
    my_groups: list[str] = []
    unconfirmed: list[NumberedMessage] = []

    def on_event(event: ChatEvent) -> None:
        if event.kind == "GROUPS":
            groups = [*event.said["shown"]]
            if my_groups and my_groups != groups:
                click.echo(f"* {name} is in {', '.join(groups)} now")
            my_groups[:] = groups
        elif event.kind != "PRESENT":
            print_chat_event(event)

    async def run_session() -> None:
        async def send_typed_line(line: str) -> None:
            group, colon, text = line.partition(":")
            try:
                if line == AGAIN and unconfirmed:
                    await person.send_again(unconfirmed.pop())
                elif colon:
                    await person.send(match_group_name(group, await person.groups()), text)
                else:
                    raise RequestFailed(USAGE, HOW_TO_SEND)
            except DeliveryUnknown as error:
                unconfirmed[:] = [error.message]
                reason = f"{error.reason}; the message may have been sent. Type `{AGAIN}` to retry without a duplicate"
                raise RequestFailed(error.code, reason) from None

        with open_sockets() as sockets:
            person = User(location.config, name, sockets, on_event)
            try:
                my_groups[:] = await person.login(shown={})
                click.echo(f"{name} is in {', '.join(my_groups)}; {HOW_TO_SEND}")
                await _run_input_loop(send_typed_line)
                await person.logout()
            finally:
                await person.close()

    run_chat_coroutine(run_session())


@click.command()
@person_argument
@directory_option
def censor(name: str, directory: Path) -> None:
    """Monitor one group at a time as the censor NAME.

    `note TEXT` records a note about the last message, and `note #NUMBER TEXT` about an earlier one. Notes are saved to
    notes/NAME.jsonl in the chat's directory.

    \b
    Example:
      aulario chat censor eva --dir campus
    """
    location = locate_chat(directory)
    use_logged_zone(ClusterOptions(location.rooms_directory))
    last_event: dict[str, Any] = {}

    def on_event(event: ChatEvent) -> None:
        print_chat_event(event)
        if "number" in event.said:
            last_event[format_message_number(event.said["number"])] = event.said

    def save_note(text: str) -> None:
        number = next(reversed(last_event), "")
        if text.startswith("#"):
            typed_group, _, text = text[1:].partition(" ")
            number = next((key for key in reversed(last_event) if typed_group in (key, key.partition(".")[2])), "")
        if number not in last_event or not text.strip():
            raise RequestFailed(
                USAGE, "type `note TEXT` for the last message, or `note #NUMBER TEXT` for an earlier one"
            )
        click.echo(f"noted in {save_censor_note(location.directory, name, last_event[number], text)}")

    async def run_censor_session() -> None:
        async def handle_typed_command(line: str) -> None:
            verb, _, remainder = line.partition(" ")
            if verb == "follow":
                group = match_group_name(remainder, await person.groups())
                await person.follow(group)
                click.echo(f"following {group}")
            elif verb == "stop":
                await person.stop()
                click.echo("following no group")
            elif verb == "note":
                save_note(remainder)
            else:
                raise RequestFailed(USAGE, HOW_TO_WATCH)

        with open_sockets() as sockets:
            person = Censor(location.config, name, sockets, on_event)
            try:
                click.echo("\n".join([*await person.groups(), HOW_TO_WATCH]))
                await _run_input_loop(handle_typed_command)
                await person.stop()
            finally:
                await person.close()

    run_chat_coroutine(run_censor_session())


@click.command()
@person_argument
@click.argument("group")
@click.argument("text")
@directory_option
def advertise(name: str, group: str, text: str, directory: Path) -> None:
    """Send an advert to GROUP as the advertiser NAME, and print how many connected clients received it.

    \b
    Example:
      aulario chat advertise libreria "Biología" "Books: 20 % off" --dir campus
    """
    location = locate_chat(directory)

    async def send_advert() -> tuple[str, int]:
        with open_sockets() as sockets:
            person = Advertiser(location.config, name, sockets)
            try:
                group_name = match_group_name(group, await person.groups())
                try:
                    return group_name, await person.send(group_name, text)
                except DeliveryUnknown as error:
                    return group_name, await person.send_again(error.message)
            finally:
                await person.close()

    group_name, screens = run_chat_coroutine(send_advert())
    click.echo(f"sent to {group_name}: {format_count(screens, 'screen')}")


def print_chat_event(event: ChatEvent) -> None:
    """Print a chat event, such as a new message.

    Control characters in messages are neutralized so that they cannot affect the terminal.
    """
    kind, fields = event
    if kind == "MISSED":
        click.echo(f"* {format_count(fields['count'], 'message')} missed")
    elif kind in _NOTICES:
        click.echo(f"* {_NOTICES[kind].format(**fields)}")
    else:
        time_text = local_datetime(fields["at_us"]).strftime("%H:%M")
        author = f"{fields['author']} (advert)" if kind == "ADVERT" else fields["author"]
        first, *other_lines = map(printable_text, fields["text"].split("\n"))
        click.echo(
            f"{time_text} #{format_message_number(fields['number'])} {printable_text(fields['group'])} · "
            f"{author}: {first}"
        )
        for line in other_lines:
            click.echo(f"      {line}")


def format_message_number(number: int) -> str:
    """Format a message number as EPOCH.COUNTER: 2.17 is the 17th number that the lock service issued in its epoch 2."""
    return f"{number // EPOCH_NUMBERS}.{number % EPOCH_NUMBERS}"


async def _run_input_loop(handle: Callable[[str], Awaitable[None]]) -> None:
    """Call `handle` for each input line. Print failures and continue with the next line."""
    async for line in _read_stdin_lines():
        try:
            await handle(line)
        except RequestFailed as error:
            click.echo(f"not done: {error}", err=True)


async def _read_stdin_lines() -> AsyncIterator[str]:
    """Yield the non-blank lines of stdin until EOF. They are read by a daemon thread."""
    loop = asyncio.get_running_loop()
    lines: asyncio.Queue[str] = asyncio.Queue()

    def read_stdin() -> None:
        for line in iter(sys.stdin.readline, ""):
            loop.call_soon_threadsafe(lines.put_nowait, line)
        loop.call_soon_threadsafe(lines.put_nowait, "")

    Thread(target=read_stdin, daemon=True).start()
    while line := await lines.get():
        if line.strip():
            yield line.strip()
