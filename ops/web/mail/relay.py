"""Build messages, and hand them to the SMTP relay over a blocking connection."""

import re
import smtplib
import ssl
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP
from email.utils import formatdate
from hashlib import sha256
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from nodes.config.mail import MailConfig, split_sender
from nodes.config.text_encoding import decode_text

TIMEOUT_S: Final = 30.0
"""How long the relay may take for each reply."""

_CLOSING: Final = 421
_AUTHENTICATION_REQUIRED: Final = 530
_AUTHENTICATION_FAILED: Final = (534, 535)

_ENHANCED_STATUS: Final = re.compile(r"[ #][45]\.(\d{1,3}\.\d{1,3})(?![.\d])")
_RECIPIENT_STATUSES: Final = ("1.1", "1.2", "1.3", "1.4", "1.6", "1.10", "2.1", "2.2")
"""The enhanced status codes (RFC 3463) for a bad destination address and for a disabled or full mailbox."""

_PASSWORDS_DISABLED: Final = re.compile(r"5\.7\.30\b|authentication (is )?(disabled|not supported)", re.IGNORECASE)
"""Microsoft 365's replies to any password. It gives the status 5.7.139 for a wrong password too."""

_USE_TRUSTING_RELAY: Final = (
    "use a relay that trusts this machine's address, and remove mail.user and mail.password_file"
    ' (see "A relay without a password" in the manual)'
)

_UNKNOWN_RECIPIENT: Final = re.compile(
    r"(no such|unknown|invalid) (user|recipient|mailbox)|user unknown|mailbox (unavailable|full)|unroute?able address",
    re.IGNORECASE,
)


class MailError(Exception):
    """No message can be sent for now. The text says what to check."""


class MessageRefused(Exception):
    """The relay refused one message or its recipient, and may accept others."""

    def __init__(self, code: int, reply: bytes | str, *, at_recipient: bool) -> None:
        super().__init__(_format_reply(code, reply))
        self.is_temporary = code < 500
        # Postfix refuses a sender or a machine at RCPT too, and after DATA a full mailbox may be the sender's own.
        self.blames_recipient = at_recipient and _blames_recipient(str(self))


def _blames_recipient(reply: str) -> bool:
    if status := _ENHANCED_STATUS.search(reply):
        # Microsoft 365 reports an unknown recipient as a routing problem.
        return status[1] in _RECIPIENT_STATUSES or "5.4.1 Recipient address rejected" in reply
    return "sender" not in reply.lower() and _UNKNOWN_RECIPIENT.search(reply) is not None


class Draft(NamedTuple):
    """The text of a message. `address` is None if the recipient's name gives no valid one.

    `relevant_for_s` is the time from its last event until the last meeting that it concerns has ended.
    """

    address: str | None
    subject: str
    body: str
    relevant_for_s: int = 0


def build_message(config: MailConfig, draft: Draft, identity: tuple[object, ...]) -> EmailMessage:
    """Return a message whose `Message-ID` depends only on `identity`, so that mail programs can drop a repetition."""
    message = EmailMessage(SMTP)
    name, address = split_sender(config.sender)
    message["From"] = Address(name, addr_spec=address)
    message["To"] = draft.address
    # The email package decodes `=?…?=` in a header's value, which would let a title add line breaks.
    message["Subject"] = " ".join(draft.subject.replace("=?", "= ?").split())
    message["Date"] = formatdate(localtime=True)
    digest = sha256(repr(identity).encode()).hexdigest()[:32]
    message["Message-ID"] = f"<{digest}@{address.partition('@')[2]}>"
    message["Auto-Submitted"] = "auto-generated"  # prevents vacation replies
    message.set_content(draft.body, cte="quoted-printable")
    return message


class _SmtpConnection(smtplib.SMTP):
    """Remembers a refusal. smtplib tries another greeting or mechanism after one, and reports only that attempt."""

    last_refusal: smtplib.SMTPResponseException | None = None

    def getreply(self) -> tuple[int, bytes]:
        code, reply = super().getreply()
        self.last_refusal = smtplib.SMTPResponseException(code, reply) if code >= 400 else None
        return code, reply


class _TlsConnection(_SmtpConnection, smtplib.SMTP_SSL):
    pass


class Relay:
    """Connects, encrypts and signs in when it is created. Raises MailError."""

    def __init__(self, config: MailConfig) -> None:
        self._config = config
        password = _read_password(config)
        host, _, port = config.relay.rpartition(":")
        # Without a context of its own, smtplib accepts any certificate.
        context = _create_tls_context(config)
        name = _greeting_name(config)
        with self._explain_errors():
            if config.security == "tls":
                self._smtp: _SmtpConnection = _TlsConnection(host, int(port), name, timeout=TIMEOUT_S, context=context)
            else:
                self._smtp = _SmtpConnection(host, int(port), name, timeout=TIMEOUT_S)
        # A cancelled caller cannot close the connection, because its thread may still be using it.
        weakref.finalize(self, self._smtp.close).atexit = False
        try:
            with self._explain_errors():
                try:
                    self._start_session(context, password)
                except smtplib.SMTPServerDisconnected as error:
                    raise self._smtp.last_refusal or error from None
        except MailError:
            self._smtp.close()
            raise

    def send(self, message: EmailMessage) -> None:
        """Hand a message to the relay. Raises MessageRefused or MailError."""
        recipient = str(message["To"])
        with self._explain_errors():
            try:
                self._smtp.send_message(message, split_sender(self._config.sender)[1], [recipient])
                return
            except smtplib.SMTPRecipientsRefused as error:
                code, reply = error.recipients[recipient]
                at_recipient = True
            except smtplib.SMTPDataError as error:
                code = error.smtp_code
                reply = bytes(error.smtp_error)  # type: ignore[arg-type]
                at_recipient = False
            if code in (_CLOSING, _AUTHENTICATION_REQUIRED):  # these concern the session, not the message
                raise smtplib.SMTPResponseException(code, reply)
        raise MessageRefused(code, reply, at_recipient=at_recipient)

    def close(self) -> None:
        with suppress(OSError):
            self._smtp.quit()
        self._smtp.close()

    def _start_session(self, context: ssl.SSLContext, password: str) -> None:
        config, smtp = self._config, self._smtp
        smtp.ehlo_or_helo_if_needed()
        if config.security == "starttls":
            if not smtp.has_extn("starttls"):
                raise MailError(f"the relay at {config.relay} does not offer STARTTLS; check mail.security")
            smtp.starttls(context=context)
            smtp.ehlo_or_helo_if_needed()
        if config.user is not None:
            if not smtp.has_extn("auth"):
                raise MailError(f"the relay at {config.relay} takes no password; remove mail.user")
            if not {"CRAM-MD5", "PLAIN", "LOGIN"} & set(smtp.esmtp_features["auth"].upper().split()):
                raise MailError(f"the relay at {config.relay} accepts no passwords; {_USE_TRUSTING_RELAY}")
            smtp.login(config.user, password)

    @contextmanager
    def _explain_errors(self) -> Iterator[None]:
        relay = f"the relay at {self._config.relay}"
        try:
            yield
        except ssl.SSLCertVerificationError as error:
            problem = f"the certificate of {relay} is not trusted ({error.verify_message})"
            raise MailError(f"{problem}; check mail.relay, or set mail.ca to the certificate of its CA") from None
        except ssl.SSLError as error:
            raise MailError(f"could not start TLS with {relay} ({error.reason}); check mail.security") from None
        except smtplib.SMTPResponseException as error:
            reply = _format_reply(error.smtp_code, error.smtp_error)
            raise MailError(f"{relay} answered {reply}; {_remedy_for(error)}") from None
        except OSError as error:
            problem = f"the connection to {relay} failed ({error.strerror or error})"
            raise MailError(f"{problem}; check mail.relay and mail.security, and that it is running") from None


def _greeting_name(config: MailConfig) -> str:
    """Return a name of the university's for EHLO. Relays may refuse an address or a machine's internal name."""
    host = urlsplit(config.url).hostname or ""
    if "." in host and not host.replace(".", "").isdecimal():
        return host
    return split_sender(config.sender)[1].partition("@")[2]


def _remedy_for(error: smtplib.SMTPResponseException) -> str:
    if error.smtp_code < 500:
        return "try again later"
    if _PASSWORDS_DISABLED.search(_format_reply(error.smtp_code, error.smtp_error)):
        return f"it accepts no passwords, so {_USE_TRUSTING_RELAY}"
    if isinstance(error, smtplib.SMTPAuthenticationError) or error.smtp_code in _AUTHENTICATION_FAILED:
        return "check mail.user and mail.password_file"
    if error.smtp_code == _AUTHENTICATION_REQUIRED:
        return "check mail.security, mail.user and mail.password_file"
    return "check mail.sender" if isinstance(error, smtplib.SMTPSenderRefused) else "check mail.relay"


def _format_reply(code: int, reply: bytes | str) -> str:
    text = reply.decode(errors="replace") if isinstance(reply, bytes) else reply
    return repr(" ".join([str(code), *text.split()]))


def _read_password(config: MailConfig) -> str:
    if config.password_file is None:
        return ""
    try:
        password = decode_text(config.password_file.read_bytes()).rstrip("\r\n")
    except OSError as error:
        raise MailError(f"could not read {config.password_file} ({error.strerror}); check mail.password_file") from None
    except UnicodeDecodeError:
        password = ""
    if not (password and password.isprintable() and f"{config.user}{password}".isascii()):  # a limit of smtplib
        raise MailError("the account cannot be used; mail.user and mail.password_file must each be one line of ASCII")
    return password


def _create_tls_context(config: MailConfig) -> ssl.SSLContext:
    try:
        return ssl.create_default_context(cafile=config.ca)
    except OSError as error:
        raise MailError(f"could not load a certificate from {config.ca} ({error.strerror}); check mail.ca") from None
