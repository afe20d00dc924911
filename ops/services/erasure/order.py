"""Preview an erasure, and plan its order."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import NamedTuple

from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.errors import REFUSED, USAGE, OperationError
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.services.erasure.logs import Progress, read_chunks
from ops.services.erasure.mentions import Mentions
from ops.services.erasure.rewrite import LogRewriter
from ops.services.plans import Actor, CommandPlan
from projections.rooms.directory.commands import NOT_ACTIVATED_REASON
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.event_declarations import required_level


class ErasurePreview(NamedTuple):
    """The counts and `matches` of `LogRewriter`, and the directory before the order."""

    mention_count: int
    own_text_count: int
    matches: Mapping[str, int]
    directory: Directory


def plan_erasure(actor: Actor, account: str, names: Iterable[str]) -> CommandPlan[ErasureOrdered]:
    """Order the erasure of a removed person. Raises OperationError."""
    clean_names = sorted(set(map(clean_text, names)))
    if len(clean_names) > ERASED_NAMES_MAX:
        raise OperationError(f"an order may have at most {ERASED_NAMES_MAX} names; remove some", USAGE)
    for name in clean_names:
        if not is_name(name) or sum(map(str.isalpha, name)) < 2:
            raise OperationError(f"{name!r} is not a name; enter it as it was written, such as 'Ana Ruiz'", USAGE)
        if account_of(name):  # it would be erased without being blocked
            raise OperationError(f"{name} is an address, not a name; order its erasure separately", USAGE)
    return CommandPlan(ErasureOrdered(account, tuple(clean_names)), actor.operator_role())


def require_erasable_configuration(config: ClusterConfig, path: Path, account: str) -> None:
    """Raise OperationError if the cluster uses NATS, or its configuration in `path` names the account."""
    if config.engine is not None:
        raise OperationError(
            "cannot erase a log that is stored in NATS; back it up, and restore it as a cluster without NATS", REFUSED
        )
    text = " ".join([*config.web.people, path.read_text(errors="replace") if path.exists() else ""])
    if Mentions(0, ErasureOrdered(account)).redact(text) != text:
        raise OperationError(f"{path} names {account}; delete that entry on every machine first", REFUSED)


def preview_erasure(data: Path, order: ErasureOrdered, progress: Progress) -> ErasurePreview:
    """Rewrite a log without storing the result. Raises OperationError if the order could not be carried out."""
    return call_in_child_process(data, partial(_rewrite_without_storing, data, order, progress))


def _rewrite_without_storing(data: Path, order: ErasureOrdered, progress: Progress) -> ErasurePreview:
    with open_log_readonly(data) as log:
        rewriter = LogRewriter(10 * log.head().seq, order)  # a pseudonym at least as long as the real one
        for batches in read_chunks(log, progress, "searching events"):
            for batch in batches:
                rewriter.rewrite(batch)
    directory = rewriter.history.directory
    if directory.format_level < required_level(ErasureOrdered):
        raise OperationError(f"cannot order an erasure: {NOT_ACTIVATED_REASON}", REFUSED)
    own_texts = set().union(*rewriter.own_texts.values())
    return ErasurePreview(rewriter.mention_count, len(own_texts), rewriter.matches, directory)
