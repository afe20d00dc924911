"""Internal: the worker process, which checks each call's arguments, runs it, and converts its errors."""

import json
import os
import pickle
import re
import sys
import traceback
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, BinaryIO, Final, get_type_hints

import click
import msgspec

from aulario._library.errors import Error, InvalidArgument, LogUnavailable, Unavailable
from aulario._library.reading import Reader
from aulario._library.writing import Writer
from es.errors import LogError
from es.name_validation import find_name_error, normalize_nfc
from nodes.config.cluster import ConfigError
from nodes.keys.public_keys import KeysError
from ops.log.log_source import LogOutdated
from ops.terminal.exit_codes import USAGE, CommandExit

_NAMES: Final = ("change_id", "group", "id", "program", "reason", "room", "term")
_ARGUMENT_OF_OPTION: Final = {
    "--from": "first", "--need": "needs", "--on": "on", "--prefer": "prefers", "--until": "last", "--weeks": "weeks",
    "--when": "when", "CLASSROOMS": "classrooms", "LABS": "labs", "--detail": "details", "--account": "accounts",
}  # fmt: skip
"""The commands' code checks most values, and its errors name options."""


def main(path: str, operator: str | None = None) -> None:
    """Answer calls until the caller closes the pipe. `operator` is None for a log, and "" for the default key."""
    replies = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # nothing that is printed may reach the pipe
    # Within a command's context, `load_history` keeps the history, so a change does not replay the log again.
    with click.Context(click.Command("aulario")):
        _answer_calls(path, operator, replies)


def _answer_calls(path: str, operator: str | None, replies: BinaryIO) -> None:
    target: Reader | None = None
    for line in sys.stdin.buffer:
        name, arguments = json.loads(line)
        try:
            if target is None:
                target = Reader.of_log(Path(path)) if operator is None else Writer(Path(path), operator)
            reply = None if name == "open" else _call(getattr(target, name), arguments)
        except Exception as error:  # noqa: BLE001 - the caller raises it
            reply = _public_error(error)
        pickle.dump(reply, replies)
        replies.flush()


def _call(method: Callable[[Any], object], encoded_arguments: Mapping[str, str]) -> object:
    """Call a method whose parameter `call` is a structure of the arguments."""
    call_type, arguments = _type_hints(method)["call"], {}
    for name, encoded in encoded_arguments.items():
        try:
            value = _normalize(msgspec.convert(json.loads(encoded), _type_hints(call_type)[name]))
        except (msgspec.ValidationError, UnicodeError) as error:
            raise InvalidArgument(f"{name}: {error}") from None
        if name in _NAMES and value is not None and (problem := find_name_error(value)):
            raise InvalidArgument(f"{name} {problem}")
        arguments[name] = value
    return method(call_type(**arguments))


@cache
def _type_hints(annotated: Any) -> dict[str, Any]:
    return get_type_hints(annotated, include_extras=True)


def _normalize(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(_normalize, value))
    return normalize_nfc(value) if isinstance(value, str) else value


def _public_error(error: Exception) -> Error:
    if isinstance(error, Error):
        return error
    if isinstance(error, click.UsageError) or (isinstance(error, CommandExit) and error.exit_code == USAGE):
        return InvalidArgument(re.sub(r"[\w-]+", lambda word: _ARGUMENT_OF_OPTION.get(word[0], word[0]), str(error)))
    if isinstance(error, KeysError):
        return Unavailable(str(error))
    if isinstance(error, ConfigError):
        return InvalidArgument(f"path: {error}")
    if isinstance(error, CommandExit | LogError | LogOutdated | PermissionError):
        return LogUnavailable(str(error))
    unexpected = Error(repr(error))
    unexpected.add_note("".join(traceback.format_exception(error)))
    return unexpected
