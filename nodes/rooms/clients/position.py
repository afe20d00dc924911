"""Ask the primary for its position, a receipt that covers everything confirmed before the question."""

import time
from collections.abc import Iterator
from contextlib import suppress
from uuid import uuid4

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.key_file import KeysError
from nodes.rooms import principals
from nodes.rooms.clients.call import ServerAnswer
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import PositionRequest, Receipt, Res


class NoPosition(Exception):
    """The primary's position is unknown. The message gives the cause."""


def new_question() -> PositionRequest:
    """Return a question with a new id, so that the late answer to an earlier question cannot be taken for its own."""
    return PositionRequest(str(uuid4()))


def position_in(answer: ServerAnswer | None, copy_shortage: str | None = None) -> Receipt:
    """Return the position that the answer to a question reports. Raises NoPosition."""
    if isinstance(answer, Res) and answer.receipt is not None:
        return answer.receipt
    raise NoPosition(copy_shortage or "no primary responded")


def ask_position(config: ClusterConfig, deadline_s: float) -> Receipt:
    """Ask with any suitable key on this machine, and wait until a time of the monotonic clock. Raises NoPosition."""
    sender = Sender(config)
    within_us = int((deadline_s - time.monotonic()) * 1_000_000)
    for principal in _principals_that_may_ask(config):
        with suppress(KeysError):
            connection = sender.connection(principal)
            [answer] = connection.ask([new_question()], within_us, waits_for_servers=True)
            return position_in(answer, connection.copy_shortage)
    reason = "there is no web, operator or faculty key here with which to ask the primary"
    raise NoPosition("; ".join((reason, *AllowList(config.keys).problems[:1])))


def _principals_that_may_ask(config: ClusterConfig) -> Iterator[principals.Principal]:
    # A web interface's key comes first, because a person's new key may not have reached the other machines.
    for server in config.servers:
        yield principals.web(server.name)
    if config.security == CURVE:
        with suppress(KeysError, OSError):
            owners = [keys.principal for keys in AllowList(config.keys).all()]
            yield from (owner for owner in owners if owner.kind in ("operator", "faculty"))
