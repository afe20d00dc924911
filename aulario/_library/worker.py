"""The worker process, which checks each call's arguments, runs it, and converts its errors."""

import json
import os
import pickle
import sys
import traceback
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any, BinaryIO, get_type_hints

import msgspec

from aulario._library.errors import Error, InvalidArgument, LogUnavailable, Refused, Unavailable
from aulario._library.reading import Reader
from aulario._library.results import RESULT_TYPES
from aulario._library.writing import Writer
from es.errors import LogError
from nodes.config.cluster import ConfigError
from nodes.keys.key_file import KeysError
from nodes.rooms.wire.messages import FORBIDDEN
from ops.errors import UNREACHABLE, USAGE, OperationError
from ops.log.log_source import LogOutdated
from ops.services.client_calls.arguments import argument_of_field, parse_arguments
from ops.services.client_calls.changes import CallFailed
from ops.services.errors import Forbidden, InvalidInput
from ops.services.imports.errors import ImportRefused
lazy from aulario._library import settling
lazy from aulario._library.importing import import_sections


def main(path: str, operator: str | None = None) -> None:
    """Answer calls until the caller closes the pipe. `operator` is None for a log, and "" for the default key."""
    replies = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # nothing that is printed may reach the pipe
    _answer_calls(path, operator, replies)


def _answer_calls(path: str, operator: str | None, replies: BinaryIO) -> None:
    target: Reader | None = None
    for line in sys.stdin.buffer:
        name, arguments = json.loads(line)
        try:
            if target is None:
                target = Reader.of_log(Path(path)) if operator is None else Writer(Path(path), operator)
            reply = None if name == "open" else _call(target, name, arguments)
        except Exception as error:  # noqa: BLE001 - the caller raises it
            reply = _public_error(error)
        pickle.dump(reply, replies)
        replies.flush()


def _call(target: Reader, name: str, encoded_arguments: Mapping[str, str]) -> object:
    """Call a method whose parameter `call` is a structure of the arguments."""
    if name == "import_sections":
        method: Callable[..., object] = import_sections
    elif name in ("questions", "settle"):
        method = getattr(settling, name)
    else:
        method = getattr(type(target), name)
    arguments = {argument: json.loads(encoded) for argument, encoded in encoded_arguments.items()}
    value = method(target, parse_arguments(_call_type(method), arguments))
    return msgspec.convert(value, RESULT_TYPES[name]) if name in RESULT_TYPES else value


@cache
def _call_type(method: Callable[..., object]) -> Any:
    return get_type_hints(method)["call"]


def _public_error(error: Exception) -> Error:
    if isinstance(error, Error):
        return error
    if isinstance(error, InvalidInput):
        return InvalidArgument(error.describe(argument_of_field))
    if isinstance(error, CallFailed) and error.kind == UNREACHABLE:
        return Error(str(error)) if error.is_unknown else Unavailable(str(error))  # the caller adds the ids
    if isinstance(error, CallFailed | ImportRefused):
        return Refused(str(error), error.code or "")
    if isinstance(error, Forbidden):
        return Refused(str(error), FORBIDDEN)
    if isinstance(error, OperationError) and error.kind == USAGE:
        return InvalidArgument(str(error))
    if isinstance(error, KeysError):
        return Unavailable(str(error))
    if isinstance(error, ConfigError):
        return InvalidArgument(f"path: {error}")
    if isinstance(error, OperationError | LogError | LogOutdated | PermissionError):
        return LogUnavailable(str(error))
    unexpected = Error(repr(error))
    unexpected.add_note("".join(traceback.format_exception(error)))
    return unexpected
