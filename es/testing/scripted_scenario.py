"""Run hand-written scenario scripts against a simulated cluster and record a trace.

    > application rooms     select the application (default: ledger); must come first
    > servers a b c         name the servers (default: a b); like `min_copies 2`, it must precede other commands
    > reserve c             make c the reserve; it must precede other commands too
    > credit x 5 at a       send a ledger credit to node a; `total at a` reads the total
    > probe a               read a's state and position; the answers are checked, but not traced
    > run 500               advance 500 ms; no trace lines means that nothing notable happened
    > crash a               lose all in-flight writes; append `keep N` to keep the first N
    > restart a             also accepts `w`, the witness
    > gone a b w            b and w believe that a's process has ended; `connected a b`: b completes a handshake
    > leave a               planned switchover; `end a` shuts the process down gracefully
    > wipe a                replace the disk with an empty one; the process must be down; also accepts `w`
    > restore a             like `wipe`, but the new disk holds the committed events, as after a restore
    > restore w 3           put the register of epoch 3 back on the disk of the stopped witness
    > replace w             start a new witness beside the old one; `replace w again` uses the same bundle again
    > route a w1            a reaches the first witness that was replaced while it ran; `route a w`: the newest
    > pause a 800           SIGSTOP for 800 ms; also accepts `w`
    > freeze a 800 requests  SIGSTOP after the loop has read the clock, before it drains these sources
    > stall a 800           the next write takes 800 ms; also accepts `w`
    > fail a                the next write fails; `fail a 800` fails all writes for 800 ms, and also accepts `w`
    > lie a 800             the disk reports cached writes as durable for 800 ms; a crash loses them
    > damage a              flip a bit on the disk; once the node refuses it, `rebuild a` resyncs from the peer
    > cut a b               cut both directions; `cut a -> b` cuts one; `mend` restores all links
    > hold Frame a -> b     hold back messages of one type; `release Frame` delivers them, `drop Frame` discards
                            them, and `pass Frame` keeps them held but lets new ones through
    > forge Outdated b -> a 99  forge a message from b that epoch 99 has begun; `forge Beacon`: that b leads it
    > jump 3600000          move the wall clock forward by an hour; `jump 3600000 b` moves only that of b
    > log a Credited        show the events of that type on a node's disk
    > why a                 show why a node is not serving; `why w` shows the lost disks that it needs
    > await a 900           run until a serves; a liveness violation if that takes more than 900 ms

Links are reliable and fast unless the script says otherwise, and all of the checker's invariants apply. After the last
line, the cluster is healed and left to settle; that phase is not traced.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, Protocol

from es.codec import GENESIS_HASH
from es.machine import Machine
from es.replication.effects import WITNESS, Halt, Refusal, SendAnswers
from es.replication.messages import Beacon, CompareAndSwap, Message, Outdated, Prevote, Register, sorted_members
from es.replication.timing import Timing
from es.replication.witness import WitnessEffect
from es.testing.cluster import CLUSTER_ID, SimulatedCluster, SimulatedNode
from es.testing.example_ledger import Credit, Credited, Ledger, ReadTotal
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import SOURCES
from es.testing.witness_replacement import ReplaceableWitnessCluster

SEED = 1
FOREVER_US = 1 << 50
REST_US = 3_000_000
"""Time allowed after healing, and after any disk hang, for the logs to become equal and the cluster idle."""

PROMPT = "> "


class ScriptVocabulary(Protocol):
    """Translate between an application's commands and replies and the text of a scenario script."""

    application: str
    """The name of the application's `Machine`."""

    def machine(self) -> Machine:
        """Return a new instance of the application's `Machine`."""
        ...

    def command(self, words: Sequence[str]) -> Any | None:
        """Parse script words into a command, or return None if they are not one."""
        ...

    def told(self, answer: Any) -> str:
        """Format a reply for the trace."""
        ...


class LedgerVocabulary:
    """Script commands for the ledger: `credit x 5` and `total`."""

    application = Ledger.name

    def machine(self) -> Ledger:
        return Ledger()

    def command(self, words: Sequence[str]) -> Credit | ReadTotal | None:
        match words:
            case ["credit", request_id, amount]:
                return Credit(request_id, int(amount))
            case ["total"]:
                return ReadTotal()
        return None

    def told(self, answer: Any) -> str:
        return f"the total is {answer.total if isinstance(answer, Credited) else answer}"


LEDGER = LedgerVocabulary()


class HeldMessage(NamedTuple):
    """A message held back by the script."""

    receiver: str
    deliver: Callable[..., None]
    arguments: tuple[Any, ...]


class ScriptedClient:
    """The workload of a script. It sends each command once, without retries, and traces every reply."""

    def __init__(self, vocabulary: ScriptVocabulary) -> None:
        self.vocabulary = vocabulary
        self.commands = 0
        self.cluster: SimulatedCluster

    def start(self, cluster: SimulatedCluster) -> None:
        self.cluster = cluster
        cluster.on_answers = self._send_answers

    def stop(self) -> None:
        """Do nothing: only the script issues commands."""

    def idle(self) -> bool:
        return True

    def send_command(self, words: Sequence[str], node: str) -> bool:
        """Send the command given by `words` to `node`. Return False if the words are not a command."""
        command = self.vocabulary.command(words)
        if command is None:
            return False
        self.commands += 1
        self.cluster.request(node, words[1] if len(words) > 1 else words[0], self.vocabulary.application, command)
        return True

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Write a refusal to the trace. Other replies go through `_on_reply`, which also gets the number of copies."""
        self._trace_reply(waiter, node, self._format_reply(answer))

    def _send_answers(self, node: SimulatedNode, answers: SendAnswers) -> None:
        for waiter, answer, _ in answers.answers:
            self.cluster.send(node.name, "client", self._on_reply, waiter, answer, node.name, answers.copies)

    def _on_reply(self, _: str, waiter: Any, answer: Any, node: str, copies: int) -> None:
        self._trace_reply(
            waiter, node, f"{self._format_reply(answer)} ({copies} {'copy' if copies == 1 else 'copies'})"
        )

    def _format_reply(self, answer: Any) -> str:
        if isinstance(answer, Refusal):
            return answer.code if answer.primary is None else f"{answer.code}, ask {answer.primary}"
        return self.vocabulary.told(answer)

    def _trace_reply(self, waiter: Any, node: str, text: str) -> None:
        self.cluster.add_trace_line(f"client {waiter}: {node} says {text}")

    def check(self, cluster: SimulatedCluster) -> None:
        """Do nothing: the test checks the replies by comparing the trace with the expected one."""


class ScriptedCluster(ReplaceableWitnessCluster):
    """A cluster without random faults that can hold back messages and traces the witness's refusals."""

    def __init__(
        self,
        vocabulary: ScriptVocabulary,
        servers: Sequence[str] = "ab",
        min_copies: int = 1,
        reserve: str | None = None,
    ) -> None:
        self.client = ScriptedClient(vocabulary)
        self.held: list[HeldMessage] = []
        self.holding: set[tuple[str, str, str]] = set()
        """The message type, sender and receiver of the messages to hold back."""
        self.lines: list[str] = []
        self.refusals: set[str] = set()
        self.stored_registers: dict[int, Register] = {}
        profile = replace(CALM, min_copies=min_copies, reserve=reserve)
        super().__init__(SEED, lambda: [vocabulary.machine()], self.client, Timing(), profile, servers)

    def add_trace_line(self, what: str) -> None:
        self.lines.append(what)

    def release(self, kind: str) -> None:
        """Deliver the held messages of one type in their original order, and stop holding that type."""
        for index, (receiver, deliver, arguments) in enumerate(self.take_held_messages(kind)):
            self.call_later(index + 1, deliver, receiver, *arguments)

    def take_held_messages(self, kind: str) -> list[HeldMessage]:
        """Remove and return the held messages of one type, and stop holding that type."""
        self.stop_holding(kind)
        removed_messages = [message for message in self.held if type(message.arguments[0]).__name__ == kind]
        self.held = [message for message in self.held if type(message.arguments[0]).__name__ != kind]
        return removed_messages

    def stop_holding(self, kind: str) -> None:
        """Let new messages of one type through, but keep those that are already held back."""
        self.holding = {rule for rule in self.holding if rule[0] != kind}

    def send(self, sender: str, receiver: str, deliver: Callable[..., None], *arguments: Any) -> None:
        kind = type(arguments[0]).__name__
        if (kind, sender, receiver) in self.holding:
            self.held.append(HeldMessage(receiver, deliver, arguments))
        else:
            super().send(sender, receiver, deliver, *arguments)

    def _deliver_to_witness(self, _: str, message: Any) -> None:
        """Deliver a message to the witness, and trace each distinct refusal once although every retry repeats it."""
        ignored_before = Counter(self.witness.ignored) if self.witness is not None else Counter()
        super()._deliver_to_witness(_, message)
        if self.witness is None or not isinstance(message, Prevote | CompareAndSwap):
            return
        for reason in self.witness.ignored - ignored_before:
            refusal = f"w refuses {message.member.node} in epoch {message.epoch}: {reason}"
            if refusal not in self.refusals:
                self.refusals.add(refusal)
                self.add_trace_line(refusal)

    def _store_register(self, register: Register) -> None:
        self.stored_registers[register.epoch] = register
        super()._store_register(register)

    def _apply_witness_effects(self, effects: Sequence[WitnessEffect]) -> None:
        """Let a witness halt if its register was rolled back (R17). It then gets the newest register back."""
        newest_epoch = max(self.stored_registers, default=0)
        if effects and isinstance(effects[0], Halt) and self.register.epoch < newest_epoch:
            self.add_trace_line(f"w halted: {effects[0].code}")
            self.witness, self.register = None, self.stored_registers[newest_epoch]
        else:
            super()._apply_witness_effects(effects)

    def forge(self, kind: str, sender: str, receiver: str, epoch: int) -> None:
        """Deliver a forged `Outdated` or `Beacon` message, as an attacker with the sender's key could."""
        member = self.nodes[sender].member
        register = Register(CLUSTER_ID, epoch, member, sorted_members(member), 1)
        forged_messages: dict[str, Message] = {
            "Outdated": Outdated(CLUSTER_ID, epoch),
            "Beacon": Beacon(register, 0, GENESIS_HASH, 0, 0, self.now_us),
        }
        self._deliver(receiver, forged_messages[kind], sender)

    def show_log(self, name: str, type_: str) -> None:
        """Trace the events of one type on a node's disk."""
        matching_entries = [
            (batch.first_seq + entry.offset, entry)
            for batch in self.nodes[name].log.batches()
            for entry in batch.entries
            if entry.type == type_
        ]
        for seq, entry in matching_entries:
            request_text = f" {entry.request_id!r}" if entry.request_id else ""
            self.add_trace_line(f"{name} logged {type_}{request_text} {tuple(entry.body)} at seq {seq}")
        if not matching_entries:
            self.add_trace_line(f"{name} logged no {type_}")

    def show_blocked_reason(self, name: str) -> None:
        """Add a line to the scenario's trace that says why a node is not serving."""
        node = self.nodes[name]
        if node.replica is not None:
            self.add_trace_line(f"{name} waits: {node.replica.blocked_reason(self.clock(name)) or 'for nothing'}")
        else:
            self.add_trace_line(f"{name} is down{f': {node.disk.refused}' if node.disk.refused else ''}")


def play(script: str, vocabularies: Sequence[ScriptVocabulary] = (LEDGER,)) -> str:
    """Run a script and return it with the trace inserted after each command.

    The script may name the application whose commands it uses; the default is the first one supplied. Raise
    `InvariantViolation` if an invariant is broken and `ValueError` for an unknown command.
    """
    vocabulary, servers, min_copies = vocabularies[0], ["a", "b"], 1
    reserve: str | None = None
    cluster: ScriptedCluster | None = None
    transcript: list[str] = []
    for line in script.splitlines():
        if line.startswith("#") or not line.strip():
            transcript.append(line)
        elif line.startswith(PROMPT):
            words = line.removeprefix(PROMPT).split()
            transcript.append(line)
            if cluster is None and words[:1] == ["application"]:
                vocabulary = _find_vocabulary(" ".join(words[1:]), vocabularies)
            elif cluster is None and words[:1] == ["servers"]:
                servers = words[1:]
            elif cluster is None and words[:1] == ["min_copies"]:
                min_copies = int(words[1])
            elif cluster is None and words[:1] == ["reserve"] and len(words) == 2:  # a longer command books rooms
                reserve = words[1]
            else:
                cluster = cluster or ScriptedCluster(vocabulary, servers, min_copies, reserve)
                _run_command(cluster, words)
                transcript += cluster.lines
                cluster.lines = []
    if cluster is not None:
        _heal_and_check(cluster)
    return "\n".join(transcript) + "\n"


def _heal_and_check(cluster: ScriptedCluster) -> None:
    """Remove all faults, drop held messages, and check the invariants that need an idle cluster (I4, I5, I7, I8)."""
    cluster.holding.clear()
    cluster.held.clear()
    cluster.heal()
    within_us = cluster.remaining_hang_us + REST_US
    cluster.run_until(lambda: cluster.is_settled() or bool(cluster.lost_servers), within_us, "equal logs after healing")
    if cluster.lost_servers:  # only a restore from a backup can help
        return
    replicas = {name: node.replica for name, node in cluster.nodes.items() if node.replica is not None}
    cluster.checker.on_end(cluster.logs(), replicas)


def _find_vocabulary(application: str, vocabularies: Sequence[ScriptVocabulary]) -> ScriptVocabulary:
    for vocabulary in vocabularies:
        if vocabulary.application == application:
            return vocabulary
    raise ValueError(f"unknown application {application!r}")


def _run_command(cluster: ScriptedCluster, words: list[str]) -> None:
    match words:
        case ["run", ms]:
            cluster.run_for(int(ms) * 1_000)
        case [*command_words, "at", node] if cluster.client.send_command(command_words, node):
            pass
        case ["probe", node]:
            cluster.probe_reads(node)
        case ["await", node, ms]:
            cluster.run_until(lambda: node in cluster.serving_primaries(), int(ms) * 1_000, f"{node} serves")
        case ["log", node, type_]:
            cluster.show_log(node, type_)
        case ["why", "w"]:
            cluster.add_trace_line(f"w waits for the lost disks of: {', '.join(cluster.lost_servers) or 'nobody'}")
        case ["why", node]:
            cluster.show_blocked_reason(node)
        case ["jump", ms]:
            cluster.jump_clock(int(ms) * 1_000)
        case ["jump", ms, node]:
            cluster.jump_clock(int(ms) * 1_000, node)
        case _:
            if not any(run(cluster, words) for run in (_run_process_command, _run_disk_command, _run_network_command)):
                raise ValueError(f"unknown command: {' '.join(words)!r}")


def _run_process_command(cluster: ScriptedCluster, words: list[str]) -> bool:
    """Stop, start or pause a process. Return False for any other command."""
    match words:
        case ["crash", "w"]:
            cluster.crash_witness(FOREVER_US)
        case ["crash", node]:
            cluster.crash(node, keep=lambda _: 0)
        case ["crash", node, "keep", number]:
            cluster.crash(node, keep=lambda unflushed_count: min(unflushed_count, int(number)))
        case ["restart", "w"]:
            cluster.restart_witness()
        case ["restart", node]:
            cluster.restart(node)
        case ["replace", "w"]:
            cluster.replace_witness()
        case ["replace", "w", "again"]:
            cluster.replace_witness(reuse_bundle=True)
        case ["leave", node]:
            cluster.start_switchover(node)
        case ["end", node]:
            cluster.shut_down(node, FOREVER_US)
        case ["pause", "w", ms]:
            cluster.pause_witness(int(ms) * 1_000)
        case ["pause", node, ms]:
            cluster.pause(node, int(ms) * 1_000)
        case ["freeze", node, ms, *ready_sources] if ready_sources and {*ready_sources} <= {*SOURCES}:
            cluster.freeze(node, int(ms) * 1_000, ready_sources)
        case _:
            return False
    return True


def _run_disk_command(cluster: ScriptedCluster, words: list[str]) -> bool:
    """Replace a disk or make it misbehave. Return False for any other command."""
    match words:
        case ["restore", "w", epoch]:
            cluster.register = cluster.stored_registers[int(epoch)]
        case ["restore", node]:
            cluster.restore(node)
        case ["wipe", "w"]:
            cluster.wipe_witness()
        case ["wipe", node]:
            cluster.wipe(node)
        case ["stall", "w", ms]:
            cluster.stall_witness_disk(int(ms) * 1_000)
        case ["fail", "w", ms]:
            cluster.fail_witness_disk(int(ms) * 1_000)
        case ["stall", node, ms]:
            cluster.stall_disk(node, int(ms) * 1_000)
        case ["fail", node]:
            cluster.fail_fsync(node)
        case ["fail", node, ms]:
            cluster.fail_fsync(node, int(ms) * 1_000)
        case ["lie", node, ms]:
            cluster.fake_fsync(node, int(ms) * 1_000)
        case ["damage", node]:
            cluster.corrupt_disk(node)
        case ["rebuild", node]:
            cluster.rebuild(node)
        case _:
            return False
    return True


def _run_network_command(cluster: ScriptedCluster, words: list[str]) -> bool:
    """Change links, or hold back or forge messages. Return False for any other command."""
    match words:
        case ["cut", first, "->", second]:
            cluster.cut([(_resolve_process_name(first), _resolve_process_name(second))], FOREVER_US)
        case ["cut", first, second]:
            cluster.cut(
                [
                    (_resolve_process_name(first), _resolve_process_name(second)),
                    (_resolve_process_name(second), _resolve_process_name(first)),
                ],
                FOREVER_US,
            )
        case ["route", node, "w"]:
            cluster.routes.pop(node, None)
        case ["route", node, witness]:
            cluster.routes[node] = cluster.former_witnesses[int(witness.removeprefix("w")) - 1]
        case ["gone", node, *observers]:
            for observer in observers:
                cluster.signal_gone(node, _resolve_process_name(observer))
        case ["connected", node, observer]:
            cluster.signal_connected(node, observer)
        case ["mend"]:
            cluster.cuts.clear()
        case ["hold", kind, sender, "->", receiver]:
            cluster.holding.add((kind, _resolve_process_name(sender), _resolve_process_name(receiver)))
        case ["release", kind]:
            cluster.release(kind)
        case ["drop", kind]:
            cluster.take_held_messages(kind)
        case ["pass", kind]:
            cluster.stop_holding(kind)
        case ["forge", "Outdated" | "Beacon" as kind, sender, "->", receiver, epoch]:
            cluster.forge(kind, sender, receiver, int(epoch))
        case _:
            return False
    return True


def _resolve_process_name(name: str) -> str:
    return WITNESS if name == "w" else name
