"""Scrub or delete the copies of personal data that a machine keeps outside its logs."""

import json
import shutil
from collections.abc import Callable, Collection, Iterable
from pathlib import Path
from typing import Any

from es.atomic_files import replace_file
from es.durable_files import flush_directory
from es.log.lmdb_log import DATA_FILE
from nodes.config.cluster import CHAT, ClusterConfig
from nodes.rooms.import_status.file import list_import_status_files
from ops.cluster.grants.files import GrantFiles
from ops.cluster.sign_in_codes import web_directory
from ops.config.directory import log_directory, running_config_path
from ops.services.erasure.mentions import ERASED_TEXT, MentionIndex, redact_phrases
from projections.rooms.directory.grants import FEED
from projections.rooms.domain.accounts import account_of


def audit_trail_path(directory: Path) -> Path:
    return web_directory(directory) / "acts.jsonl"


def list_unsearchable_files(config: ClusterConfig, directory: Path) -> list[Path]:
    """Return the files that may hold anything in any encoding, and that a cluster can do without."""
    paths = [web_directory(directory) / "lists", *log_directory(directory).glob("*"), running_config_path(directory)]
    for server in config.servers:
        paths += [server.data / "quarantine", *list_import_status_files(server.data)]
    return [path for path in paths if path.exists()]


def list_scrubbable_files(directory: Path) -> list[Path]:
    return [path for path in (audit_trail_path(directory), *_list_mail_drafts(directory)) if path.exists()]


def list_set_aside_logs(config: ClusterConfig, directory: Path) -> list[Path]:
    """Return the damaged logs and the backups in a cluster's directory or beside a server's."""
    found = [*directory.rglob(DATA_FILE)]
    for server in config.servers:
        found += server.data.parent.glob(f"{server.data.name}?*/{DATA_FILE}")
    others = {path.parent for path in found if not path.is_relative_to(directory / CHAT)}
    live_logs = {server.data.resolve() for server in config.servers}  # a link or `..` gives them other paths
    return sorted(path for path in others if path.resolve() not in live_logs)


def delete_paths(paths: Iterable[Path]) -> None:
    """Durably delete those of the files and directories that exist."""
    for path in filter(Path.exists, paths):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
        flush_directory(path.parent)


def scrub_web_files(directory: Path, mentions: MentionIndex, own_texts: Collection[str]) -> None:
    _scrub_grants(GrantFiles(directory), mentions)
    if (path := audit_trail_path(directory)).exists():
        with path.open(encoding="utf-8", errors="replace") as lines:
            _write_lines(path, (_scrub_action(line, mentions) for line in lines))
    for path in _list_mail_drafts(directory):
        _scrub_mail_draft(path, mentions, own_texts)


def _scrub_grants(files: GrantFiles, mentions: MentionIndex) -> None:
    for kind, secret_hash in files.list_kinds_and_hashes():
        if (grant := files.get(kind, secret_hash)) is None:
            continue
        holders = (grant.name,) if kind == FEED else (grant.name, grant.creator)
        name = grant.name if kind == FEED else mentions.pseudonymize(grant.name)
        scrubbed = grant._replace(name=name, creator=mentions.pseudonymize(grant.creator))
        # Only the block keeps the person's grant from working, and erasure lifts that.
        if any(mentions.is_person(account_of(holder)) for holder in holders):
            files.delete(grant)
        elif scrubbed != grant:
            files.write(scrubbed)
    for grant_id, (reason, author) in files.revocations().items():
        if mentions.pseudonymize(author.name) != author.name:
            files.add_revocation(grant_id, reason, None)
    for session_id, session in files.sign_outs().items():
        if mentions.is_person(session["account"]):  # their removal has ended the session
            files.delete_sign_out(session_id)


def _scrub_action(line: str, mentions: MentionIndex) -> str:
    try:
        action = json.loads(line)
    except ValueError:  # a power cut can tear a line
        return mentions.redact(line)
    # The trail records no roles, so a refused note of a lecturer looks like a reason of staff. The log keeps those.
    if action.get("reason") and mentions.is_person(action["who"]):
        action["reason"] = ERASED_TEXT
    return json.dumps(_map_texts(_map_texts(action, mentions.pseudonymize), mentions.redact), ensure_ascii=False) + "\n"


def _list_mail_drafts(directory: Path) -> list[Path]:
    return sorted(web_directory(directory).glob("mail-*/*"))


def _scrub_mail_draft(path: Path, mentions: MentionIndex, own_texts: Collection[str]) -> None:
    try:
        message = json.loads(path.read_bytes()) if path.suffix == ".json" else None
    except ValueError:
        message = None
    # The last part of the identity is the recipient. A file that the sender cannot read is never sent.
    if message is None or mentions.is_person(message["identity"][-1].rpartition(":")[2]):
        delete_paths([path])
        return
    for part in ("subject", "body"):
        message["draft"][part] = redact_phrases(mentions.redact(message["draft"][part]), own_texts)
    _write_lines(path, [json.dumps(message)])


def _map_texts(value: Any, replace: Callable[[str], str]) -> Any:
    if isinstance(value, dict):
        return {key: _map_texts(item, replace) for key, item in value.items()}
    if isinstance(value, list):
        return [_map_texts(item, replace) for item in value]
    return replace(value) if isinstance(value, str) else value


def _write_lines(path: Path, lines: Iterable[str]) -> None:
    with replace_file(path, 0o600, single_writer=True) as file:
        file.writelines(line.encode() for line in lines)
