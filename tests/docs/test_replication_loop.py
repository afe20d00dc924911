"""The loop in the docstring of `es.replication` drives a replica."""

import re
from collections import deque
from collections.abc import Iterator, Sequence
from textwrap import dedent
from typing import Any

import es.replication
from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, Effect, PersistWrite, RoleChanged, SendAnswers, SendMessage
from es.replication.messages import Message
from es.replication.replica import Replica
from es.replication.role_transitions import Role
from es.replication.witness import SaveRegister, SendReply, Witness
from es.testing.example_ledger import Credit, Credited, Ledger
from tests.unit.es.replication.driver import BOOT_US, CLUSTER, TIMING, WALL_US, A, register


def drain(queue: deque[Any]) -> Iterator[Any]:
    return (queue.popleft() for _ in range(len(queue)))


class Shell:
    """One server's disk, witness and clients, in simulated time. The clients send once the server is primary."""

    def __init__(self, commands: Sequence[Credit]) -> None:
        self.commands = commands
        self.log = MemoryLog(NodeIdentity(CLUSTER, A.node, A.incarnation))
        self.witness = Witness(register(1, A, A), TIMING, BOOT_US, [A.node])
        self.now_us = BOOT_US
        self.sent_us: int | None = None
        self.messages: deque[tuple[Message, str]] = deque()
        self.serials: deque[int] = deque()
        self.requests: deque[tuple[str, str, Credit]] = deque()
        self.answers: dict[str, Any] = {}

    def now(self) -> ClockReading:
        return ClockReading(self.now_us, WALL_US + self.now_us)

    def wait_until(self, deadline_us: int) -> bool:
        if len(self.answers) == len(self.commands):
            return False
        if not (self.messages or self.serials or self.requests):
            self.now_us = max(deadline_us, self.now_us + 1_000)
        assert self.now_us < BOOT_US + 10 * TIMING.grace_us, "some requests were never answered"
        return True

    def take_messages(self) -> Iterator[tuple[Message, str]]:
        return drain(self.messages)

    def take_durable_serials(self) -> Iterator[int]:
        return drain(self.serials)

    def take_requests(self) -> Iterator[tuple[str, str, Credit]]:
        return drain(self.requests)

    def answer(self, waiter: str, answer: Any) -> None:
        self.answers[waiter] = answer

    def execute(self, effects: Sequence[Effect]) -> None:
        for effect in effects:
            match effect:
                case PersistWrite(serial, write):
                    self.log.write(write)
                    self.serials.append(serial)
                case SendMessage(node, message) if node == WITNESS:
                    self.send_to_witness(message)
                case SendAnswers(answers=answers):
                    for reply in answers:
                        self.answer(reply.waiter, reply.answer)
                case RoleChanged(after=Role.LEADING):
                    self.sent_us = self.now_us
                    self.requests.extend((credit.request_id, Ledger.name, credit) for credit in self.commands)

    def send_to_witness(self, message: Message) -> None:
        for effect in self.witness.step(message, self.now_us):
            if isinstance(effect, SaveRegister):
                self.witness.on_saved(self.now_us)
            else:
                assert isinstance(effect, SendReply)
                self.messages.append((effect.message, WITNESS))


def test_documented_loop_elects_a_primary_and_commits_requests_in_one_batch() -> None:
    [code] = re.findall(r"(?:^    .*\n)+", es.replication.__doc__ or "", re.MULTILINE)
    shell = Shell([Credit("first", 5), Credit("invalid", -1), Credit("second", 7)])

    exec(dedent(code), {"Replica": Replica, "log": shell.log, "machines": [Ledger()], "timing": TIMING, "shell": shell})

    assert shell.answers == {
        "first": Credited("first", 5),
        "invalid": "amount out of range",
        "second": Credited("second", 12),
    }
    assert shell.now_us == shell.sent_us, "the requests waited for a timer"
    *_, last_batch = shell.log.batches()
    assert [entry.request_id for entry in last_batch.entries] == ["first", "second"]
    assert shell.log.commit_seq() == last_batch.last_seq
