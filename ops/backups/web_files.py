"""The part of a backup that comes from the web interface: calendar feeds, and a list of the API tokens.

A feed is stored under the hash of its URL, as in the cluster, so its URL works again after a restore. A token is tied
to keys that a restored cluster does not have, so only its name and principals are stored.
"""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Final, Literal

import click
import msgspec
from msgspec import Meta, Struct

from ops.config.directory import write_whole
from ops.log.backup_directory import WEB
from ops.terminal.exit_codes import INTEGRITY, CommandExit
from ops.terminal.options import pasteable_command, pasteable_option
from ops.terminal.output import count, printable
from ops.web.api.tokens import list_tokens
from ops.web.calendar_feeds import feeds_by_hash, store_feed

FORMAT: Final = 1


class _Feed(Struct):
    hash: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}\Z")]
    kind: Annotated[str, Meta(pattern=r"^[a-z]+\Z")]
    name: str
    created_us: int


class _Token(Struct):
    name: str
    principals: list[str]


class WebBackup(Struct):
    """The contents of a backup's `web.json`. Feeds and tokens are listed oldest first."""

    format: Literal[1]
    feeds: list[_Feed]
    tokens: list[_Token]


def write_web_backup(directory: Path, target: Path) -> None:
    """Replace the feeds and tokens in the backup `target` with those of the cluster in `directory`."""
    feeds = [_Feed(digest, feed.kind, feed.name, feed.created_us) for digest, feed in feeds_by_hash(directory).items()]
    tokens = [_Token(token.name, list(map(str, token.principals))) for token in list_tokens(directory)]
    write_whole(target / WEB, msgspec.json.encode(WebBackup(FORMAT, feeds, tokens)).decode(), mode=0o600)


def read_web_backup(target: Path) -> WebBackup | None:
    """Return the feeds and tokens in a backup, or None if it predates them. Raise CommandExit if they are damaged."""
    path = target / WEB
    try:
        return msgspec.json.decode(path.read_bytes(), type=WebBackup)
    except FileNotFoundError:
        return None
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise CommandExit(
            f"{path} is damaged or from a newer version ({error}); remove it to restore without calendar feeds",
            INTEGRITY,
        ) from None


def restore_feeds(web: WebBackup, directory: Path) -> None:
    for feed in web.feeds:
        store_feed(directory, feed.hash, feed.kind, feed.name, feed.created_us)


def print_feeds_and_tokens(web: WebBackup | None, directory: Path) -> None:
    """List the feeds that were restored into `directory`, and the commands that create the tokens again."""
    if web is None:
        click.echo("This backup was made by an older version, and has no calendar feeds or API tokens.")
        click.echo("Create any that you need again with `aulario web calendar new` and `aulario web token new`.")
        return
    dir_option = pasteable_option("--dir", directory)
    click.echo(f"Restored {count(len(web.feeds), 'calendar feed')}{':' if web.feeds else '.'}")
    for feed in feeds_by_hash(directory).values():
        click.echo(f"  {feed.id}  {feed.kind} {printable(feed.name)}")
    if web.feeds:
        click.echo("If a feed was revoked after this backup, its URL works again. Revoke it with:")
        click.echo(f"  {pasteable_command('web calendar revoke', ['ID'], dir_option)}")
    if web.tokens:
        click.echo("API tokens depend on the old keys. Start the cluster, then create those that you still need:")
    for token in web.tokens:
        options = [pasteable_option("--as", principal) for principal in token.principals]
        click.echo(f"  {printable(pasteable_command('web token new', [token.name], *options, dir_option))}")
