"""Send a request directly to the servers: release rooms, administer a term, or change the directory."""

from collections.abc import Mapping
from contextlib import closing
from typing import NamedTuple, TypeAlias, overload

from nodes.config.cluster import TimingConfig
from nodes.process.loop import read_clock
from nodes.rooms import wire
from nodes.rooms.clients.connection import PrimaryConnection
from nodes.rooms.wire.messages import OpenRequest, PlacementsRequest, RegistrarAnswer, RegistrarRequest
from nodes.transport.encoding import SINGLE_NODES_MAX, Encoding, pack_single_payload
from nodes.transport.sockets import Context, SocketSecurity
from projections.rooms.commands import Answer, CorrectPlacements, Proposal, Reserve

Request: TypeAlias = RegistrarRequest | Reserve | Answer
"""Any request to a server. A client with a faculty's key may also reserve rooms and answer proposals."""


class ServerReply(NamedTuple):
    """A server's final answer to a request, obtained `elapsed_us` after the first attempt.

    UNAVAILABLE means that nothing was changed: no reachable server is the primary, the key was rejected (code
    NOT_LET_IN), or no server could be reached (code NOT_REACHED).
    """

    answer: RegistrarAnswer
    elapsed_us: int


class ProposalReply(NamedTuple):
    """The rooms that a server proposes and holds for a request, received `elapsed_us` after the first attempt."""

    proposal: Proposal
    elapsed_us: int


class NoReply(NamedTuple):
    """No definite answer arrived. The request may have been executed, but a retry will not execute it twice."""

    elapsed_us: int


@overload
def ask_servers(
    servers: Mapping[str, str], request: RegistrarRequest, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | NoReply: ...


@overload
def ask_servers(
    servers: Mapping[str, str], request: Request, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | ProposalReply | NoReply: ...


def ask_servers(
    servers: Mapping[str, str], request: Request, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | ProposalReply | NoReply:
    """Send a request to all `servers` in parallel, retrying until the primary replies or `within_us` expires.

    `servers` maps names to endpoints. The request is executed at most once, however often and wherever it is sent.
    Return early if no server is listening or all of them reject the key of `security`.
    """
    started_us = read_clock().boot_us
    with closing(PrimaryConnection(servers, security, TimingConfig(), context)) as connection:
        [answer] = connection.ask([request], within_us)
        elapsed_us = read_clock().boot_us - started_us
    if answer is None:
        return NoReply(elapsed_us)
    return ProposalReply(answer, elapsed_us) if isinstance(answer, Proposal) else ServerReply(answer, elapsed_us)


def correction_request(command: CorrectPlacements) -> PlacementsRequest:
    """Return the message for a correction. The command's actor is not sent."""
    return PlacementsRequest(**{name: getattr(command, name) for name in PlacementsRequest._fields})


def payload_of(request: Request) -> bytes:
    """Encode a request for sending."""
    encoded_bytes = wire.encode(request, Encoding.MSGPACK)
    # Only an array may have more values than that, and each value takes at least one byte.
    is_large = isinstance(request, PlacementsRequest | OpenRequest) and len(encoded_bytes) > SINGLE_NODES_MAX
    return pack_single_payload([encoded_bytes], Encoding.MSGPACK, lone_as_array=is_large)
