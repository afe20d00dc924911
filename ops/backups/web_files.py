"""The grants in a backup, and their fate in a restore: feeds keep their URLs, and all other grants end.

The backup's log has the logged grants. Its `web.json` adds the feeds and revocations that are only in files, and the
names and principals of the tokens.
"""

from collections.abc import Callable
from contextlib import closing
from functools import partial
from itertools import batched
from pathlib import Path
from typing import Annotated, Final, Literal, NamedTuple

import msgspec
from msgspec import Meta, Struct

from es.atomic_files import write_file
from es.codec import BatchBuilder
from es.log.lmdb_log import LmdbLog
from es.machine import Event
from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.key_management import revoke_keys
from ops.backups.people import later_changes_of_people, withdraw_requests_of_removed
from ops.cluster.grants.files import GrantFiles
from ops.cluster.grants.log import GrantLog, grant_from_log
from ops.cluster.grants.model import AccessGrant
from ops.cluster.grants.store import GrantStore
from ops.config.time_zone import initial_zone
from ops.errors import INTEGRITY, OperationError
from ops.log.backup_directory import LOG, WEB
from ops.log.copying import append_committed_batches
from ops.log.reader import committed_batches, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from projections.rooms.directory.events import DirectoryChange, GrantsRevoked, KeyRevoked
from projections.rooms.directory.grants import FEED, LINK, REVOKED_AT_ONCE_MAX, TOKEN, grant_id_of
from projections.rooms.directory.people import Person
from projections.rooms.directory.state import Directory
from projections.rooms.event_encoding import event_of
from projections.rooms.events import NAME
from projections.rooms.history.store import RequestHistory

FORMAT: Final = 2
_RESTORED: Final = "restored"
_ACTOR: Final = "operator"
_EVENTS_PER_BATCH: Final = 32
"""Few enough that the largest events fit."""


class _Feed(Struct):
    hash: Annotated[str, Meta(pattern=r"^[0-9a-f]{64}\Z")]
    kind: Annotated[str, Meta(pattern=r"^[a-z]+\Z")]
    name: str
    created_us: int


class _Token(Struct):
    name: str
    principals: list[str]


class WebBackup(Struct):
    """The contents of a backup's `web.json`. Feeds and tokens are listed oldest first. Format 1 has no `revoked`."""

    format: Literal[1, 2]
    feeds: list[_Feed]
    tokens: list[_Token]
    revoked: list[Annotated[str, Meta(pattern=r"^[0-9a-f]{10}\Z")]] = []


class RestoredGrants(NamedTuple):
    """The feeds that a restore kept, and the links and tokens that it ended. `is_known` is false for an old backup."""

    feeds: list[AccessGrant]
    links: list[AccessGrant]
    tokens: list[_Token]
    is_known: bool
    people: list[Person]
    dropped_erasures: dict[str, tuple[int, tuple[str, ...]]]


def write_web_backup(
    config: ClusterConfig, directory: Path, target: Path, open_log: Callable[[], GrantLog]
) -> list[str]:
    """Write the `web.json` of the backup `target`, and return warnings. Its feeds stay unless they were revoked."""
    files = GrantFiles(directory)
    # Read the files before the log, because a web interface moves their contents into the log.
    revoked = set(files.revocations())
    grants = GrantStore(config, directory, GrantLog(config)).list_valid_grants()
    store = GrantStore(config, directory, open_log())
    grants += store.list_valid_grants()
    revoked.update(store.log.directory.revoked)

    feeds, warnings = {}, []
    try:
        previous = read_web_backup(target)
    except OperationError:
        previous = None
        warnings.append(f"replacing {target / WEB}, which cannot be read")
    if previous is not None:
        revoked.update(previous.revoked)
        # Releases that wrote format 1 recorded a revocation only by deleting the feed's file.
        if previous.format > 1 or not files.has_ever_stored_kind(FEED):
            feeds = {feed.hash: feed for feed in previous.feeds}
    tokens = {}
    for grant in grants:
        if grant.kind == FEED:
            feeds[grant.hash] = _Feed(grant.hash, grant.subject, grant.name, grant.created_us)
        elif grant.kind == TOKEN and grant.keys and grant.id not in revoked:
            tokens[grant.hash] = _Token(grant.name, list(map(str, grant.principals)))
    kept = [feed for feed in feeds.values() if grant_id_of(feed.hash) not in revoked]
    kept.sort(key=lambda feed: feed.created_us)
    web = WebBackup(FORMAT, kept, list(tokens.values()), sorted(revoked))
    write_file(target / WEB, msgspec.json.encode(web), mode=0o600)
    return warnings


def read_web_backup(target: Path) -> WebBackup | None:
    """Return a backup's feeds and tokens, or None if it predates them. Raise OperationError if they are damaged."""
    path = target / WEB
    try:
        return msgspec.json.decode(path.read_bytes(), type=WebBackup)
    except FileNotFoundError:
        return None
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise OperationError(
            f"{path} is damaged or from a newer version ({error}); remove it to restore without calendar feeds",
            INTEGRITY,
        ) from None


def restore_grants(web: WebBackup | None, target: Path, config: ClusterConfig, directory: Path) -> RestoredGrants:
    """End the grants in the restored log except its feeds, and write the backup's other feeds to files.

    The whole backup decides which feeds, people and keys stay, so that restoring an earlier moment revives no access.
    """
    data = config.server(config.preferred).data
    latest = call_in_child_process(target / LOG, partial(_read_directory_from_log, target / LOG))
    restored, withdrawals = call_in_child_process(data, partial(_read_directory_and_withdrawals, data, latest))
    revoked = {*latest.revoked, *(web.revoked if web else ())}

    kept = [feed for feed in _feeds_in_backup(web, latest) if feed.id not in revoked]
    files = GrantFiles(directory)
    for feed in kept:
        if feed.id not in restored.grants:
            files.write(feed)

    others = {grant.id: grant_from_log(grant) for grant in (*restored.grants.values(), *latest.grants.values())}
    others = {grant_id: grant for grant_id, grant in others.items() if grant.kind != FEED}
    changes: list[DirectoryChange] = []
    if restored.is_active:
        ending_ids = sorted((others.keys() | revoked) - restored.revoked.keys())
        for ids in batched(ending_ids, REVOKED_AT_ONCE_MAX):
            changes.append(GrantsRevoked(ids, _RESTORED))
        changes += [KeyRevoked(*key) for key in sorted(latest.revoked_keys - restored.revoked_keys)]
    # The backup's machine may have allowed a key that was revoked on another machine.
    for key in AllowList(config.keys).all():
        if (str(key.principal), key.fingerprint) in latest.revoked_keys:
            revoke_keys(config.keys, key.principal, key.fingerprint)
    changes += later_changes_of_people(restored, latest)
    events = [event_of(change, _ACTOR, "") for change in changes]
    call_in_child_process(data, partial(_append_events, data, events + withdrawals))
    ended = [grant for grant in others.values() if grant.id not in revoked and not grant.has_expired]
    logged_tokens = [_Token(grant.name, list(map(str, grant.principals))) for grant in ended if grant.kind == TOKEN]
    links = [grant for grant in ended if grant.kind == LINK]
    is_known = web is not None or latest.is_active
    dropped = dict(sorted(latest.pending_erasures.items() - restored.pending_erasures.items()))
    return RestoredGrants(kept, links, web.tokens if web else logged_tokens, is_known, latest.list_people(), dropped)


def _feeds_in_backup(web: WebBackup | None, latest: Directory) -> list[AccessGrant]:
    """Return the feeds of `web.json` and of the backup's log, including revoked ones."""
    feeds = {}
    for saved in web.feeds if web else ():
        feeds[grant_id_of(saved.hash)] = AccessGrant(FEED, saved.hash, saved.name, saved.created_us, subject=saved.kind)
    feeds |= {grant.id: grant_from_log(grant) for grant in latest.grants.values() if grant.kind == FEED}
    return list(feeds.values())


def _read_directory_from_log(data: Path) -> Directory:
    with open_log_readonly(data) as log:
        return RequestHistory.of(committed_batches(log)).directory


def _read_directory_and_withdrawals(data: Path, latest: Directory) -> tuple[Directory, list[Event]]:
    with open_log_readonly(data) as log:
        history = RequestHistory.of(committed_batches(log))
    history.zone = initial_zone()
    return history.directory, withdraw_requests_of_removed(history, latest)


def _append_events(data: Path, events: list[Event]) -> None:
    """Append the events to a log that no server has opened yet, so that no interface ever sees the earlier state."""
    with closing(LmdbLog.open(data)) as log:
        for chunk in batched(events, _EVENTS_PER_BATCH):
            head = log.head()
            # The log's time must not advance: the next primary extends pending proposals by the time since.
            batch = BatchBuilder(head.epoch, head.seq + 1, head.hash, head.ts_us)
            batch.add_all(NAME, chunk)
            append_committed_batches(log, iter([batch.seal()]))
