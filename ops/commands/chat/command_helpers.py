"""Shared code of the chat commands: argument parsing, and turning failed requests into exit statuses."""

import asyncio
from collections.abc import Coroutine, Sequence
from typing import Any, Final

import click

from es.limits import NAME_CHARS_MAX
from es.name_validation import fold_for_search, normalize_nfc
from nodes.chat.principals import MANAGER
from nodes.chat.rpc_client import RequestFailed, Said, open_rpc_client
from nodes.keys.principals import is_person_name
from ops.chat.bootstrap import OPERATOR, ChatLocation
from ops.errors import REFUSED, UNREACHABLE, OperationError

WITHIN_S: Final = 10.0


def parse_person_name(text: str) -> str:
    """Validate and normalize a person's name. Raises click.BadParameter."""
    name = normalize_nfc(text)
    if is_person_name(name):
        return name
    raise click.BadParameter(
        f'{text!r} is not a valid name: use 1 to {NAME_CHARS_MAX} printable characters other than / : * " and '
        "\\, and do not start with a dot or a space"
    )


person_argument = click.argument("name", type=parse_person_name)


def run_chat_coroutine[Found](coroutine: Coroutine[Any, Any, Found]) -> Found:
    """Run a coroutine and return its result. If a chat request fails, exit with its error code and reason."""
    try:
        return asyncio.run(coroutine)
    except RequestFailed as error:
        reason = error.reason or ("the chat cannot serve this request right now" if error.is_transient else "")
        message = f"{error.code}: {reason}" if reason else error.code
        raise OperationError(message, UNREACHABLE if error.is_transient else REFUSED) from None


def send_to_group_manager(location: ChatLocation, *requests: Any) -> Sequence[Said]:
    """Send requests to the chat's group manager as the operator and return the replies. Exits at the first failure."""

    async def send_requests() -> Sequence[Said]:
        async with open_rpc_client(location.config, OPERATOR) as caller:
            return [await caller.ask(MANAGER, request, WITHIN_S) for request in requests]

    return run_chat_coroutine(send_requests())


def match_group_name(typed_name: str, names: Sequence[str]) -> str:
    """Return the group in `names` that matches `typed_name`, ignoring case and accents.

    A unique prefix or substring is enough. Raises RequestFailed if no group or several groups match.
    """
    normalized_name = fold_for_search(typed_name.strip())
    if typed_name in names:
        return typed_name
    equal = [name for name in names if fold_for_search(name) == normalized_name]
    prefixed = [name for name in names if normalized_name and fold_for_search(name).startswith(normalized_name)]
    matches = (
        equal or prefixed or [name for name in names if normalized_name and normalized_name in fold_for_search(name)]
    )
    if len(matches) == 1:
        return matches[0]
    if matches:
        raise RequestFailed(
            "AMBIGUOUS_GROUP", f"{typed_name!r} is ambiguous: it could be {', '.join(matches[:-1])} or {matches[-1]}"
        )
    raise RequestFailed(
        "UNKNOWN_GROUP", f"there is no group {typed_name!r}; run `aulario chat group list` to see the groups"
    )
