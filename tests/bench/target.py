"""The port, key and messages shared by all benchmark and flooding clients."""

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from msgspec.msgpack import encode

from nodes.config.file import load
from nodes.process.loop import Socket
from nodes.rooms import principals
from nodes.rooms.permissions import PROGRAMS
from nodes.transport import sockets
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context, SocketSecurity


@dataclass(slots=True)
class Target:
    """The port that a benchmark client connects to: the request port of the server or faculty called `name`.

    The paths in `config_file` are relative to `root`. `own` is the client's identity, such as `faculty:3`,
    `program:1/2`, or `program:1/*` for all programs of a faculty.
    """

    config_file: str
    root: str
    door: str
    name: str
    own: str


class Caller:
    """Creates connections to a target and encodes requests for it. Several callers may share a context."""

    def __init__(self, target: Target, context: Context | None = None) -> None:
        self.context: Context = context or sockets.context()
        self.is_program = target.door == PROGRAMS
        config = load(Path(target.config_file), {}, {}, root=Path(target.root))
        principal = principals.principal(target.own)
        self.faculty_id, _, program_id = principal.name.partition("/")
        self.security: SocketSecurity = security_of(config, principal)
        if self.is_program:
            faculty = config.faculty(int(target.name))
            self.peer, self.endpoint = principals.faculty(faculty.id), faculty.endpoint
            self.program = faculty.programs[int(program_id)] if program_id.isdigit() else "Sistemas"
        else:
            server = config.server(target.name)
            self.peer, self.endpoint = principals.server(server.name), server.requests
            self.program = "Sistemas"

    def lasting(self, messages_max: int = sockets.MESSAGES_MAX) -> Socket:
        """Return a persistent DEALER socket that queues up to `messages_max` messages in each direction.

        The socket accepts no message before it is connected.
        """
        return sockets.connect_request_dealer(self.context, self.endpoint, self.peer, self.security, messages_max)

    def fresh(self) -> Socket:
        """Return a new REQ socket for a single transaction."""
        return sockets.request_req(self.context, self.endpoint, self.peer, self.security)

    def request(self, transaction_id: str, term: str, classrooms: int = 7, labs: int = 2) -> bytes:
        """Build a room request, in a faculty's format if the target is a server and otherwise in a program's format."""
        fields: dict[str, Any] = {
            "transaction_id": transaction_id,
            "programa": self.program,
            "salones": classrooms,
            "laboratorios": labs,
        }
        if self.is_program:
            fields["semestre"] = term
        else:
            fields |= {
                "tipo": "SOL",
                "faculty_id": int(self.faculty_id),
                "facultad": "Ingeniería",
                "program_id": 1,
                "semester": term,
            }
        return encode(fields)

    def accept(self, transaction_id: str) -> bytes:
        """Build the message with which a faculty accepts a proposal."""
        return encode(
            {"tipo": "ACK", "transaction_id": transaction_id, "confirm": "ACCEPT", "faculty_id": int(self.faculty_id)}
        )
