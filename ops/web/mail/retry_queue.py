"""The messages that the relay has refused for now. They wait in files, so that later mail can pass them."""

import json
import logging
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple

from es.atomic_files import create_directory, write_file
from ops.web.mail.relay import Draft, MailError

MESSAGES_MAX: Final = 1_000
_FORMAT: Final = 2

_logger = logging.getLogger(__name__)


class OutgoingMessage(NamedTuple):
    """`created_s` is the time of its last event, and `identity` determines its `Message-ID`."""

    created_s: float
    identity: tuple[object, ...]
    draft: Draft


def _encode_message(message: OutgoingMessage) -> str:
    return json.dumps({"format": _FORMAT, **message._asdict(), "draft": message.draft._asdict()})


def _decode_message(data: bytes) -> OutgoingMessage:
    stored = json.loads(data)
    if stored["format"] not in (1, _FORMAT):
        raise ValueError(f"unknown format {stored['format']}")
    return OutgoingMessage(stored["created_s"], tuple(stored["identity"]), Draft(**stored["draft"]))


class RetryQueue:
    """Other threads may read `messages`, which has the oldest first."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.messages: list[OutgoingMessage] = []

    def load(self) -> None:
        messages = []
        for path in self._directory.glob("*.json"):
            try:
                messages.append(_decode_message(path.read_bytes()))
            except (OSError, ValueError, TypeError, KeyError) as error:
                # A power cut could leave an earlier release's file empty. The log still has the message as unsent.
                _logger.warning("could not read the waiting message %s (%r); skipping it", path, error)
        self.messages = sorted(messages)

    def add(self, message: OutgoingMessage) -> None:
        """Store a message durably, unless it is queued already. Raises MailError."""
        if message in self.messages:
            return
        if len(self.messages) >= MESSAGES_MAX:
            raise MailError(f"the relay has refused {MESSAGES_MAX} messages; run `aulario mail test` to see why")
        try:
            create_directory(self._directory, 0o700)
            write_file(self._path(message), _encode_message(message))
        except OSError as error:
            raise MailError(f"could not write to {self._directory} ({error.strerror}); check its disk") from None
        self.messages = [*self.messages, message]

    def discard(self, message: OutgoingMessage) -> None:
        if message in self.messages:
            self.messages = [other for other in self.messages if other != message]
            self._path(message).unlink(missing_ok=True)

    def _path(self, message: OutgoingMessage) -> Path:
        return self._directory / f"{sha256(repr(message.identity).encode()).hexdigest()[:32]}.json"
