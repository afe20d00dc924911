"""Run the example ledger application (es.testing.example_ledger) on real server processes.

python -m tests.process.ledger_server DIRECTORY BASE_PORT a|b|witness
"""

import sys
from pathlib import Path
from typing import Any, Final

from es.name_validation import is_filename_safe, is_name
from es.replication.clock_reading import ClockReading
from es.replication.effects import Refusal, SendAnswers
from es.testing.example_ledger import Credit, Credited, Ledger, ReadTotal
from nodes.config.cluster import PROFILES, ClusterConfig, single_host_config
from nodes.keys.key_management import LOCAL, create_missing_keys, node_principals
from nodes.keys.principals import NODES, PEOPLE, Principal, PrincipalKind
from nodes.process import logs
from nodes.replication import server, witness
from nodes.replication.application import Application, ApplicationFrontend, FrontendContext
from nodes.replication.datadir import create_data_directories
from nodes.transport.authorization import REQUESTS, RolePermissions
from nodes.transport.encoding import Encoding, UnreadablePayload, encode_map, parse
from nodes.transport.listener import PeerSession

TELLER: Final = Principal("teller", "ana")
ROLES: Final = RolePermissions(
    {**NODES, **PEOPLE, "teller": PrincipalKind(is_filename_safe, "teller:NAME")},
    {REQUESTS: {"teller": (Credit, ReadTotal), "auditor": (ReadTotal,)}},
)


class LedgerFront(ApplicationFrontend):
    """The ledger's JSON front end.

    It accepts `{"id": "r1", "amount": 5}` and `{"ask": "total"}`, and replies `{"total": 5}` or `{"refused": "…"}`.
    """

    def __init__(self, runtime: FrontendContext) -> None:
        self._replica = runtime.replica

    def on_ready(self, now: ClockReading) -> None:
        for received in self.door.messages():
            session, command = received.session, command_of(received.frames[-1])
            if session.peer is None or not ROLES.may_ask(REQUESTS, session.peer.principal, command):
                self._reply(session, refused="FORBIDDEN")
            elif (refusal := self._replica.submit(session, Ledger.name, command, now)) is not None:
                self._reply(session, refused=refusal.code if isinstance(refusal, Refusal) else refusal)

    def on_answers(self, effect: SendAnswers, now: ClockReading) -> None:
        for session, answer, _ in effect.answers:
            self._reply(session, total=answer.total if isinstance(answer, Credited) else answer)

    def _reply(self, session: PeerSession, **answer: Any) -> None:
        self.door.send(session, b"", encode_map(answer, Encoding.JSON))


def command_of(payload: bytes) -> Credit | ReadTotal | None:
    """Decode a client's command. Return None if the payload is not a known command."""
    try:
        items = parse(payload).items
    except UnreadablePayload:
        return None
    match items:
        case [{"id": str(request_id), "amount": int(amount)}] if is_name(request_id):
            return Credit(request_id, amount)
        case [{"unchecked amount": amount}]:  # lets a test make the ledger fail
            return Credit("unchecked", amount)
        case [{"ask": "a bug"}]:
            raise KeyError("a bug in the front end")
        case [{"ask": "total"}]:
            return ReadTotal()
    return None


def cluster(directory: str, base_port: str) -> ClusterConfig:
    """Describe a cluster of two servers and a witness on this host."""
    return single_host_config(
        Path(directory), cluster_id="ledger", faculties=0, base_port=int(base_port), timing=PROFILES["slow"]
    )


def make(config: ClusterConfig) -> None:
    """Create the empty logs, the witness's register and all keys."""
    create_data_directories(config)
    create_missing_keys(config.keys, (*node_principals(config), *LOCAL, TELLER))


def main(directory: str, base_port: str, name: str) -> None:
    """Run one process of the cluster until SIGTERM."""
    logs.configure(node=name)
    config = cluster(directory, base_port)
    if name == "witness":
        witness.run(config)
    else:
        server.run(config, name, Application(Ledger(), LedgerFront, ROLES))


if __name__ == "__main__":
    main(*sys.argv[1:])
