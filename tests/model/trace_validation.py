"""Check that every step of the simulated, real replicas is a sequence of the model's actions.

The effects of each step are translated into actions, which the model must allow. Afterwards, both must have the same
epoch, promise, log, commit point and role. Validation ends at the first fault that the model does not cover.
"""

from collections import Counter

from es.replication.effects import EmitBeacon, PersistWrite, SendAnswers, SendMessage
from es.replication.messages import Ack, BeaconAck, CompareAndSwap, unpack_register
from es.replication.metadata_keys import PROMISED, PROPOSED, REGISTER
from es.replication.role_transitions import Role
from tests.model.protocol import NotAllowed, Protocol, Rule, Violation, check_invariants
from tests.model.search import describe_step, take_step
from tests.model.state import Register, Server, State


class TraceRejected(AssertionError):
    """A replica did something that the model does not allow."""


class TraceValidator:
    """A mixin for a simulated cluster, which runs the model beside it."""

    def __init__(self, *arguments):
        self.state = None
        self.is_modelled = True
        self.actions = Counter()
        self._run_by_author = {}
        self._modelled_writes = set()
        """The writes that change more than a commit point or a proposal, by node, run and serial number."""
        self._reads = {}
        super().__init__(*arguments)

    def act(self, action, name, *arguments):
        if not self.is_modelled:
            return
        try:
            self.state = take_step(Protocol(min_copies=self.min_copies), self.state, action, name, *arguments)
            check_invariants(self.state)
        except (NotAllowed, Violation) as error:
            (reason,) = error.args
            step = describe_step(action, name, *arguments)
            self.reject(f"{step}: {reason.value if isinstance(reason, Rule) else reason}")
        self.actions[action] += 1

    def reject(self, reason):
        raise TraceRejected(f"at {self.now_us / 1000} ms, {reason}")

    def to_model(self, register):
        in_sync = frozenset(member.incarnation for member in register.in_sync)
        return Register(register.epoch, register.primary.incarnation, in_sync, self._run_by_author.get(register.author))

    # -- processes, disks and the witness

    def _boot(self, node):
        if self.state is None:
            self.state = State(tuple(map(Server, self.nodes)), (self.to_model(self.register),))
        super()._boot(node)
        if node.replica is not None:
            self._run_by_author.setdefault(node.replica.node.life, self.state.server(node.name).run)
            self._watch_reads(node, "submit", "reads")
            self._watch_reads(node, "read_position", "position_reads")

    def _on_write_done(self, node, run_number):
        disk = node.disk
        will_fail = disk.fails_next or self.now_us < disk.failing_until_us
        if node.lives == run_number and not will_fail:
            self._flush_writes(node, 1)
        super()._on_write_done(node, run_number)

    def _end_process(self, node, surviving_writes):
        self._flush_writes(node, surviving_writes)
        super()._end_process(node, surviving_writes)
        self.act("crash", node.name, node.log.commit_seq())

    def _flush_writes(self, node, count):
        for serial, _ in list(node.disk.under_way)[:count]:
            if (node.name, node.lives, serial) in self._modelled_writes:
                self.act("flush", node.name)

    def wipe(self, name):
        super().wipe(name)
        self.act("replace_disk", name)

    def fake_fsync(self, name, duration_us):
        self.is_modelled = False
        super().fake_fsync(name, duration_us)

    def replace_witness(self, **options):
        self.is_modelled = False
        super().replace_witness(**options)

    def _store_register(self, register):
        self.act("grant", "w", self.to_model(register))
        super()._store_register(register)

    # -- the steps of a replica

    def _watch_reads(self, node, method_name, queue_name):
        """Wrap a method of the replica, because the arrival of a read has no effect that could be observed."""
        replica, method = node.replica, getattr(node.replica, method_name)

        def call_and_record(*arguments):
            queue = getattr(replica.leading, queue_name, ())
            length = len(queue)
            refusal = method(*arguments)
            if self.is_modelled and len(queue) > length:
                answer = queue[-1].answer
                self.act("receive_read", node.name, replica.node.fold.seq if method_name == "submit" else answer.seq)
                # Keeping the answer prevents the reuse of its id.
                self._reads[id(answer)] = (answer, self.state.server(node.name).primary.reads[-1])
            return refusal

        setattr(replica, method_name, call_and_record)

    def _run_effects(self, node, effects):
        if self.is_modelled:
            self._follow_step(node, effects)
        super()._run_effects(node, effects)

    def _follow_step(self, node, effects):
        for effect in effects:
            match effect:
                case PersistWrite():
                    self._follow_write(node, effect)
                case EmitBeacon(beacon):
                    self.act("send_beacon", node.name, beacon.sent_us)
                case SendMessage(_, message):
                    self._follow_message(node, message)
                case SendAnswers():
                    self._follow_answers(node, effect)
        self._follow_commit(node)
        if self.state.server(node.name).primary and not is_primary(node):
            self.act("step_down", node.name)
        self._compare_states(node)

    def _follow_write(self, node, effect):
        server, records, batches = self.state.server(node.name), dict(effect.write.records), effect.write.batches
        if REGISTER in records:
            self.act("adopt", node.name, self.to_model(unpack_register(records[REGISTER])))
        elif PROMISED in records:
            self.act("promise", node.name)
        elif PROPOSED in records:
            self.act("start_join", node.name, node.replica.leading.pending.incarnation)
        elif batches and server.primary:
            (batch,) = batches
            self.act("append", node.name, (batch.hash,) * len(batch.entries))
        elif batches:
            self.act("copy_log", node.name, server.epoch, batches[-1].last_seq)
        if len(self.state.server(node.name).versions) > len(server.versions):
            self._modelled_writes.add((node.name, node.lives, effect.serial))

    def _follow_message(self, node, message):
        if isinstance(message, Ack | BeaconAck):
            self.act("acknowledge", node.name, message.epoch, message.durable_seq)
        if isinstance(message, BeaconAck):
            self.act("acknowledge_beacon", node.name, message.epoch, message.sent_us)
        if isinstance(message, CompareAndSwap):
            server = self.state.server(node.name)
            in_sync = {member.incarnation for member in message.in_sync}
            if not server.primary:
                self.act("claim", node.name)
            elif in_sync <= server.memory.register.in_sync:
                self.act("shrink", node.name, in_sync)
            else:
                self.act("grow", node.name, in_sync)

    def _follow_answers(self, node, effect):
        self._follow_commit(node)
        if effect.batch is not None:
            self.act("answer_write", node.name, effect.batch.last_seq)
        else:
            for answer in effect.answers:
                _, read = self._reads.pop(id(answer), (answer, None))
                self.act("answer_read", node.name, read)

    def _follow_commit(self, node):
        server, commit_seq = self.state.server(node.name), node.replica.node.commit_seq
        if commit_seq > server.commit_seq and server.primary:
            self.act("commit", node.name, commit_seq)
        elif commit_seq > server.commit_seq:
            self.act("learn_commit", node.name, server.epoch, commit_seq)

    def _compare_states(self, node):
        server, real = self.state.server(node.name), node.replica.node
        log, head = server.memory.log, real.chain.head
        for name, modelled, actual in (
            ("epoch", server.epoch, real.epoch),
            ("promise", server.memory.promised, real.promised),
            ("log length", len(log), head.seq),
            ("last hash", log[-1] if log else head.hash, head.hash),
            ("commit point", server.commit_seq, real.commit_seq),
            ("primary role", bool(server.primary), is_primary(node)),
        ):
            if modelled != actual:
                self.reject(f"the {name} of {node.name} is {actual}, but {modelled} in the model")


def is_primary(node):
    return node.replica.role in (Role.OPENING, Role.LEADING)
