"""Every decoder of network input, with the checks that its results must pass.

A decoder returns a value or raises its documented error. An accepted value is within the limits and round-trips. A
refused message can be answered or counted.
"""

from collections.abc import Callable
from typing import Any, Final, NamedTuple

from es.codec import Batch, decode_batch, encode_batch, is_canonical
from es.errors import RemoteProtocolError
from es.log import signed_checkpoint
from es.replication.messages import Message, RebuildAnswer, Register, pack, unpack, unpack_register
from nodes.replication import heartbeat_format as wire_beats
from nodes.rooms import wire
from nodes.rooms.server import worker_protocol as worker_jobs
from nodes.rooms.wire.messages import (
    DroppedMessage,
    InvalidMessage,
    Malformed,
    ProgramRequest,
    ReleaseRequest,
    TermClosedReply,
)
from nodes.transport.encoding import Encoding
from projections.rooms.commands import Proposal, Reserve
from tests.property.limits import COUNTS, IDS, TEXT_CHARS, field_broken, limit_broken


class Decoder(NamedTuple):
    """A decoder under test.

    `decode` returns a value or raises one of the exceptions in `refuses`. `fault` describes any problem with the value.
    """

    name: str
    decode: Callable[[bytes], Any]
    fault: Callable[[bytes, Any], str | None]
    refuses: tuple[type[Exception], ...] = ()


def check(decoder: Decoder, frame: bytes) -> None:
    """Decode the frame. An undocumented exception or a failed assertion is a bug in the decoder."""
    try:
        value = decoder.decode(frame)
    except decoder.refuses:
        return
    fault = decoder.fault(frame, value)
    assert fault is None, f"{decoder.name}: {fault}"


# --- clients

_NUMBERS: Final[dict[type, tuple[str, ...]]] = {
    Reserve: COUNTS + IDS,
    ReleaseRequest: IDS,
    Proposal: ("vence",),
    TermClosedReply: ("reservas",),
}


def _requests_fault(frame: bytes, decoded: wire.DecodedPayload[Any]) -> str | None:
    tagged_messages = [worker_jobs.to_tagged_tuple(message) for message in decoded.messages]
    if [
        worker_jobs.from_tagged_tuple(message) for message in worker_jobs.unpack(worker_jobs.pack(tagged_messages))
    ] != decoded.messages:
        return "a worker forwards a different message"
    return _messages_fault(frame, decoded, wire.decode_requests)


def _answers_fault(frame: bytes, decoded: wire.DecodedPayload[Any]) -> str | None:
    return _messages_fault(frame, decoded, wire.decode_answers)


def _closing_fault(frame: bytes, decoded: wire.DecodedPayload[Any]) -> str | None:
    return _messages_fault(frame, decoded, wire.decode_any_reply)


def _messages_fault(
    frame: bytes, decoded: wire.DecodedPayload[Any], decode: Callable[[bytes], wire.DecodedPayload[Any]]
) -> str | None:
    if not decoded.messages:
        return "no message is answered or counted"
    accepted: dict[int, tuple[str, ...]] = {}
    for index, message in enumerate(decoded.messages):
        if isinstance(message, DroppedMessage | InvalidMessage):
            if fault := _refusal_fault(message, decoded.encoding):
                return fault
            continue
        accepted[index] = _NUMBERS.get(type(message), ())
        if decode(wire.encode(message, decoded.encoding)).messages != [message]:
            return f"a {type(message).__name__} does not round-trip"
    return limit_broken(frame, accepted) if accepted else None


def _refusal_fault(message: Malformed, encoding: Encoding) -> str | None:
    """Check that a refused message is counted under a known reason or gets a reply that clients can decode."""
    if isinstance(message, DroppedMessage):
        return None if message.why in wire.WHYS else f"there is no counter for {message.WHY!r}"
    answer = message.as_res()
    decoded_answers = wire.decode_answers(wire.encode(answer, encoding)).messages
    if message.transaction_id == "":  # a program's request needs no id
        return None if len(answer.reason or "") <= TEXT_CHARS else "its refusal breaks a limit"
    return None if decoded_answers == [answer] else "a client cannot decode its refusal"


def _program_request_fault(frame: bytes, decoded: tuple[ProgramRequest | Malformed, Encoding]) -> str | None:
    message, encoding = decoded
    if isinstance(message, DroppedMessage | InvalidMessage):
        return _refusal_fault(message, encoding)
    if wire.decode_program_request(wire.encode(message, encoding)) != (message, encoding):
        return "a request does not round-trip"
    return limit_broken(frame, {0: COUNTS})


# --- heartbeats


def _beat_fault(frame: bytes, heartbeat: wire_beats.ServerHeartbeat | None) -> str | None:
    if heartbeat is None:
        return None
    if wire_beats.decode_node_heartbeat(wire_beats.encode_node_heartbeat(heartbeat)) != heartbeat:
        return "a heartbeat does not round-trip"
    if len(frame) > wire_beats.BEAT_BYTES_MAX or any(
        len(text) > TEXT_CHARS for text in (heartbeat.node, *heartbeat.in_sync)
    ):
        return "a heartbeat breaks a limit"
    return None


# --- between nodes


def _message_fault(_frame: bytes, message: Message) -> str | None:
    if unpack(pack(message)) != message:
        return "a message does not round-trip"
    if isinstance(message, RebuildAnswer):  # a server may have no register
        return field_broken(tuple(field for field in message if field is not None))
    return field_broken(tuple(message))


def _register_fault(_frame: bytes, register: Register) -> str | None:
    if unpack_register(register.pack()) != register:
        return "a register does not round-trip"
    return field_broken(tuple(register))


def _batch_fault(_frame: bytes, batch: Batch) -> str | None:
    if not is_canonical(batch):
        return None  # a verification refuses it
    encoded_batch = encode_batch(batch.epoch, batch.first_seq, batch.prev_hash, batch.ts_us, batch.entries)
    return None if encoded_batch.data == batch.data else "a batch does not round-trip"


def _checkpoint_fault(frame: bytes, signed: signed_checkpoint.SignedCheckpoint) -> str | None:
    if signed_checkpoint.encode(signed) != frame:
        return "a checkpoint does not round-trip"
    return field_broken(tuple(signed.checkpoint))


DECODERS: Final = (
    Decoder("decode_requests", wire.decode_requests, _requests_fault),
    Decoder("decode_answers", wire.decode_answers, _answers_fault),
    Decoder("decode_closing", wire.decode_any_reply, _closing_fault),
    Decoder("decode_program_request", wire.decode_program_request, _program_request_fault),
    Decoder("decode_node_heartbeat", wire_beats.decode_node_heartbeat, _beat_fault),
    Decoder("unpack", unpack, _message_fault, (RemoteProtocolError,)),
    Decoder("unpack_register", unpack_register, _register_fault, (RemoteProtocolError,)),
    Decoder("decode_batch", decode_batch, _batch_fault, (RemoteProtocolError,)),
    Decoder("checkpoint.decode", signed_checkpoint.decode, _checkpoint_fault, (RemoteProtocolError,)),
)
"""Every decoder gets every frame, including frames meant for another decoder."""
