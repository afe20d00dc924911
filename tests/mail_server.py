"""An SMTP server on loopback that keeps the messages it accepts, and can be told to fail."""

from collections import defaultdict, deque
from contextlib import contextmanager
from email import message_from_bytes, policy

from aiosmtpd.controller import Controller

from ops.lab.scratch_directory import find_free_base_port

DROP = "drop the connection"


class MailServer:
    """`recipient_replies` and `data_replies` hold, by address, the replies to give before accepting again.

    `on_message` is called after a message is stored and before the client gets the reply.
    """

    def __init__(self, **options):
        self.port = find_free_base_port(1)
        self.messages = []
        self.attempts = []
        self.recipient_replies, self.data_replies = defaultdict(deque), defaultdict(deque)
        self.on_message = lambda: None
        self._options, self._controller = options, None

    def start(self):
        self._controller = Controller(self, "127.0.0.1", self.port, ready_timeout=60, **self._options)
        self._controller.start()

    def stop(self):
        if self._controller is not None:
            self._controller.stop()
            self._controller = None

    def settings(self, *lines, security="none"):
        """Return a `[mail]` table for this server."""
        required = (
            f'relay = "127.0.0.1:{self.port}"',
            'sender = "rooms@example.edu"',
            'url = "https://rooms.example.edu"',
            'language = "en"',
        )
        return "\n".join(("", "[mail]", *required, f'security = "{security}"', *lines, ""))

    def sent_to(self, address):
        return [message for message in self.messages if message.recipients == [address]]

    async def handle_RCPT(self, server, session, envelope, address, options):  # noqa: N802 - named by aiosmtpd
        self.attempts.append(address)
        if self.recipient_replies[address]:
            return self.recipient_replies[address].popleft()
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):  # noqa: N802 - named by aiosmtpd
        replies = self.data_replies[envelope.rcpt_tos[0]]
        reply = replies.popleft() if replies else "250 OK"
        if reply in ("250 OK", DROP):
            message = message_from_bytes(envelope.content.replace(b"\r\n", b"\n"), policy=policy.default)
            message.recipients = envelope.rcpt_tos
            message.greeting = session.host_name
            message.was_encrypted = server.transport.get_extra_info("ssl_object") is not None
            self.messages.append(message)
            self.on_message()
        if reply == DROP:
            server.transport.abort()
        return reply


@contextmanager
def mail_server(**options):
    server = MailServer(**options)
    server.start()
    try:
        yield server
    finally:
        server.stop()
