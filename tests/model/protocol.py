"""An executable model of rules R1 to R8 and R20 of docs/internals/replication.md.

Each action takes the state and the acting server, and returns the next state, or raises NotAllowed. There are no
clocks: an action that a timeout or a closed connection triggers in the real code may happen here at any time. Pre-votes
only delay such actions, so they do not appear either.

rule    actions                        code in es/replication/
R1      append, commit, answer_write   primary.py: _seal_batch, _advance_commit_point
R2      acknowledge                    backup.py: _acknowledge
R3, R4  shrink, start_join, grow       in_sync_set.py: start_join_if_ready, take_due_swap
R5      promise, claim, grant          replica.py: _promise_next_epoch, _send_primary_claim; witness.py
R6      adopt, step_down               replica.py: _on_register, _step_down
R7      receive_read, send_beacon,     primary.py: _serve_reads; read_queue.py, beacons.py
        acknowledge_beacon,
        answer_read
R8      copy_log, learn_commit         backup.py: _append_or_replace, _advance_commit_point
R20     shrink, grow, claim,           in_sync_set.py; primary.py: _update_shortage
        answer_write, answer_read
"""

from enum import Enum

from tests.model.state import Primary, Read, Register, Server


class Rule(Enum):
    """The conditions on which safety depends. Without any one of them, the search finds a counterexample."""

    OWN_FLUSH = "R1: the primary commits only what it has flushed"
    ALL_ACKNOWLEDGE = "R1: every required member acknowledges a batch before it commits"
    SAME_EPOCH = "R1: an acknowledgement counts only in its own epoch"
    NEW_MEMBER = "R1: a server with a new disk is a new member"
    ANSWER_COMMITTED = "R1: an answer uses only committed state"
    BACKUP_FLUSH = "R2: a backup acknowledges only what it has flushed"
    MATCHING_ACK = "R2: a backup acknowledges only what matches the primary's log"
    EPOCH_FENCE = "R2: a server ignores epochs below its promise"
    WITNESS_DECIDES = "R3: a register counts only once the witness has granted it"
    PENDING_REQUIRED = "R4: a pending member is required"
    CAUGHT_UP = "R4: a member is added only once it has caught up"
    COMPARE = "R5: the witness grants only the next epoch"
    IN_SYNC = "R5: only an in-sync member may replace the register"
    OWN_RUN = "R6: a server leads only an epoch that this run requested"
    FIRST_BATCH = "R7: a read includes the primary's first batch"
    CONFIRM_READ = "R7: every required member confirms a read"
    HIGHER_STAMP = "R7: only a beacon sent after a read confirms it"
    MATCHING_COMMIT = "R8: a backup commits only what matches the primary's log"
    KEEP_MATCHING = "R8: a backup truncates its log only where it differs from the primary's"
    KEEP_MEMBERS = "R20: no swap reduces the in-sync set below min_copies"
    DISTINCT_SERVERS = "R20: a new disk replaces its server's old disk in the in-sync set"
    REFUSE_REQUESTS = "R20: a primary refuses requests until min_copies members are in sync"


class NotAllowed(Exception):
    """The action is not possible in this state."""


class Violation(Exception):
    """An invariant does not hold."""


def starts_with(log, prefix):
    return log[: len(prefix)] == prefix


def check_invariants(state):
    """Check I1, I4 and I7. The action `append` checks I2, and the answers check I6 and I10."""
    epochs = {epoch for epoch, _ in state.primaries}
    if len(epochs) < len(state.primaries):
        raise Violation("I1: an epoch has two primaries")
    for server in state.servers:
        # An in-sync member can crash and then take over at any time, so its disk must always be complete.
        if server.member in state.registers[-1].in_sync and not starts_with(server.disk.log, state.committed):
            raise Violation(f"I4: {server.name} can become primary without a committed event")
        if not starts_with(state.committed, server.memory.log[: server.commit_seq]):
            raise Violation(f"I7: the log of {server.name} differs below its commit point")


class Protocol:
    """The actions of the protocol, optionally with one rule broken."""

    def __init__(self, broken=None, min_copies=1):
        self.broken = broken
        self.min_copies = min_copies

    def _require(self, condition, rule):
        if not condition and rule is not self.broken:
            raise NotAllowed(rule)

    # -- R1 Commit

    def append(self, state, server, batch):
        """The primary sends a batch to the backups while it is still writing the batch itself."""
        self._require(server.primary, "only a primary appends")
        log = server.memory.log + batch
        sent_log = state.messages.get(("log", server.epoch), ())
        if not starts_with(log, sent_log):
            raise Violation("I2: two batches have the same epoch and sequence number")
        state = state.send(("log", server.epoch), log).send(("commit", server.epoch), server.commit_seq)
        return state.update(server.write(log=log))

    def commit(self, state, server, seq):
        self._require(server.primary, "only a primary commits")
        log = server.memory.log[:seq]
        self._require(starts_with(server.disk.log, log), Rule.OWN_FLUSH)
        self._require(server.disk.register == server.memory.register, Rule.OWN_FLUSH)
        for member in self._required_backups(server):
            self._require(self._acknowledged(state, "ack", server.epoch, member) >= seq, Rule.ALL_ACKNOWLEDGE)
        if seq > len(state.committed):
            state = state._replace(committed=log)
        return state.update(server._replace(commit_seq=seq)).send(("commit", server.epoch), seq)

    def answer_write(self, state, server, seq):
        self._require(server.primary and seq <= server.commit_seq, Rule.ANSWER_COMMITTED)
        self._check_copies(state, server, seq)
        return state

    def _required_backups(self, server):
        members = server.memory.register.in_sync - {server.member}
        if server.primary.pending and self.broken is not Rule.PENDING_REQUIRED:
            members |= {server.primary.pending}
        return members

    def _acknowledged(self, state, kind, epoch, member):
        if self.broken is Rule.SAME_EPOCH:
            return max(state.messages.get((kind, any_epoch, member), 0) for any_epoch in range(epoch + 1))
        return state.messages.get((kind, epoch, member), 0)

    # -- R2 Acknowledge

    def acknowledge(self, state, server, epoch, seq):
        primary_log = self._receive_log(state, server, epoch, seq)
        self._require(seq <= len(server.memory.log), "a backup acknowledges only what it has")
        log = server.memory.log[:seq]
        self._require(log == primary_log, Rule.MATCHING_ACK)
        self._require(all(starts_with(version.log, log) for version in server.versions), Rule.BACKUP_FLUSH)
        return state.send(("ack", epoch, server.member), seq)

    def _receive_log(self, state, server, epoch, seq):
        """Return the first `seq` events that the primary of `epoch` sent."""
        self._require_following(state, server, epoch)
        sent_log = state.messages.get(("log", epoch), ())
        self._require(seq <= len(sent_log), "the primary has not sent these events")
        return sent_log[:seq]

    def _require_following(self, state, server, epoch):
        self._require(epoch <= server.epoch, "a server adopts an epoch before it follows it")
        self._require(epoch >= server.memory.promised, Rule.EPOCH_FENCE)
        self._require((epoch, server.member) not in state.primaries, "a server does not follow itself")

    # -- R3 Shrink

    def shrink(self, state, server, in_sync):
        """The primary asks to remove members. Asking for the same members cancels a join or a takeover."""
        self._require(server.primary, "only a primary removes members")
        self._require({server.member} <= in_sync <= server.memory.register.in_sync, "shrinking only removes backups")
        return self._request_swap(state, server, in_sync)

    def _request_swap(self, state, server, in_sync):
        self._require(len(in_sync) >= min(self.min_copies, len(server.memory.register.in_sync)), Rule.KEEP_MEMBERS)
        register = Register(server.epoch + 1, server.member, frozenset(in_sync), server.run)
        return state._replace(swaps=state.swaps | {register})

    # -- R4 Grow

    def start_join(self, state, server, member):
        """The member becomes pending, and remains so until the next epoch."""
        primary = server.primary
        self._require(primary, "only a primary adds members")
        # With min_copies, the first commit may need the new member (R20).
        self._require(server.commit_seq >= primary.first_seq or self.min_copies > 1, "the primary is not serving yet")
        self._require(not primary.pending, "one member joins in each epoch")
        self._require(member not in server.memory.register.in_sync, "the member is already in sync")
        return state.update(server.update_primary(pending=member, join_seq=len(server.memory.log)))

    def grow(self, state, server, in_sync):
        """The primary asks to add the pending member, and may remove others in the same swap."""
        primary = server.primary
        self._require(primary and primary.pending, "only a pending member is added")
        self._require(
            self._acknowledged(state, "ack", server.epoch, primary.pending) >= primary.join_seq, Rule.CAUGHT_UP
        )
        added_members = in_sync - server.memory.register.in_sync
        self._require(server.member in in_sync and added_members == {primary.pending}, "only a pending member is added")
        self._require(len({member[0] for member in in_sync}) == len(in_sync), Rule.DISTINCT_SERVERS)
        return self._request_swap(state, server, in_sync)

    # -- R5 Promote

    def promise(self, state, server):
        """A backup suspects the primary, rightly or not, and stops following it."""
        register = server.memory.register
        self._require(server.member in register.in_sync, Rule.IN_SYNC)
        self._require(server.member != register.primary, "only a backup promises")
        self._require(server.memory.promised == register.epoch, "the next epoch is already promised")
        return state.update(server.write(promised=register.epoch + 1))

    def claim(self, state, server):
        """A backup, or a primary that has restarted (R6), asks to lead the next epoch with the other survivors."""
        self._require(not server.primary, "a primary claims nothing")
        register = server.memory.register
        was_primary = register.primary == server.member
        self._require(was_primary or server.disk.promised > server.epoch, "R5: a backup stores its promise first")
        in_sync = {server.member}
        if len(register.in_sync) > 2:
            in_sync |= register.in_sync - {register.primary}
        if len(in_sync) < self.min_copies:
            in_sync |= register.in_sync
        return self._request_swap(state, server, in_sync)

    def grant(self, state, _witness, register):
        """The witness's compare-and-swap. It is durable before the reply, so a crash of the witness changes nothing."""
        current = state.registers[-1]
        self._require(register in state.swaps, "no server has requested this register")
        self._require(register.epoch == current.epoch + 1, Rule.COMPARE)
        self._require(register.primary in current.in_sync, Rule.IN_SYNC)
        return state._replace(registers=(*state.registers, register))

    # -- R6 Restart

    def adopt(self, state, server, register):
        """A server learns of a later epoch, and leads or follows it. It keeps its whole log."""
        self._require(register.epoch > server.epoch, "epochs never decrease")
        self._require(register in state.registers, Rule.WITNESS_DECIDES)
        is_own_run = register.author == server.run or self.broken is Rule.OWN_RUN
        primary = None
        if register.primary == server.member and is_own_run:
            # Waiting reads survive only if this server remains the primary (R6b).
            primary = server.primary or Primary(first_seq=len(server.memory.log) + 1, has_accepted_requests=False)
            primary = primary._replace(pending=None, join_seq=0)
            if len(register.in_sync) >= self.min_copies:
                primary = primary._replace(has_accepted_requests=True)
            state = state._replace(primaries=state.primaries | {(register.epoch, server.member)})
        server = server.write(register=register, promised=max(server.memory.promised, register.epoch))
        return state.update(server._replace(primary=primary))

    def step_down(self, state, server):
        self._require(server.primary, "only a primary steps down")
        return state.update(server._replace(primary=None))

    # -- R7 Read

    def receive_read(self, state, server, seq):
        """The primary reads its state after `seq` events: usually all of them, and at least the committed ones."""
        primary = server.primary
        self._require(primary and seq >= server.commit_seq, "only a primary reads, and never below its commit point")
        # A new primary has all committed events, but does not know yet which of its events they are.
        self._require(seq >= primary.first_seq, Rule.FIRST_BATCH)
        read = Read(seq, primary.stamp, len(state.committed))
        return state.update(server.update_primary(reads=(*primary.reads, read)))

    def send_beacon(self, state, server, stamp):
        self._require(server.primary and stamp > server.primary.stamp, "R7: a primary's stamps increase")
        return state.update(server.update_primary(stamp=stamp)).send(("beacon", server.epoch), stamp)

    def acknowledge_beacon(self, state, server, epoch, stamp):
        self._require_following(state, server, epoch)
        self._require(stamp <= state.messages.get(("beacon", epoch), 0), "the primary has not sent this beacon")
        return state.send(("beacon ack", epoch, server.member), stamp)

    def answer_read(self, state, server, read):
        """Every possible successor still followed this primary after the read arrived, so none had taken over."""
        self._require(server.primary and read in server.primary.reads, "R6b: only a waiting read is answered")
        self._require(read.seq <= server.commit_seq, Rule.ANSWER_COMMITTED)
        for member in self._required_backups(server):
            stamp = self._acknowledged(state, "beacon ack", server.epoch, member)
            self._require(stamp >= read.stamp, Rule.CONFIRM_READ)
            self._require(stamp != read.stamp, Rule.HIGHER_STAMP)
        if read.seq < read.committed_on_arrival:
            raise Violation("I6: a read lacks an event that had committed before it arrived")
        if not starts_with(state.committed, server.memory.log[: read.seq]):
            raise Violation("I6: a read returned uncommitted state")
        self._check_copies(state, server, read.seq)
        reads = list(server.primary.reads)
        reads.remove(read)
        return state.update(server.update_primary(reads=tuple(reads)))

    # -- R8 Rejoin

    def copy_log(self, state, server, epoch, seq):
        """A backup appends the primary's events, replacing any of its own that differ."""
        log = self._receive_log(state, server, epoch, seq)
        self._require(not starts_with(server.memory.log, log), Rule.KEEP_MATCHING)
        return state.update(server.write(log=log))

    def learn_commit(self, state, server, epoch, seq):
        log = self._receive_log(state, server, epoch, seq)
        self._require(seq <= state.messages.get(("commit", epoch), 0), "the primary has not committed these events")
        self._require(starts_with(server.memory.log, log), Rule.MATCHING_COMMIT)
        return state.update(server._replace(commit_seq=max(seq, server.commit_seq)))

    # -- R20 Minimum copies

    def _check_copies(self, state, server, seq):
        """Check I10. A lost disk counts, because it can fail while its acknowledgement is in transit."""
        self._require(server.primary.has_accepted_requests, Rule.REFUSE_REQUESTS)
        logs = [*state.lost_logs, *((other.name, other.disk.log) for other in state.servers)]
        holders = {name for name, log in logs if starts_with(log, server.memory.log[:seq])}
        if len(holders) < self.min_copies:
            raise Violation(f"I10: a result was confirmed when only {' and '.join(sorted(holders))} had stored it")

    # -- disks and faults

    def flush(self, state, server):
        """The oldest write in progress reaches the disk."""
        self._require(len(server.versions) > 1, "no write is in progress")
        return state.update(server._replace(versions=server.versions[1:]))

    def crash(self, state, server, commit_seq):
        """A server restarts with what is on its disk, including a commit point that may be outdated."""
        is_stored = starts_with(server.disk.log, server.memory.log[:commit_seq])
        self._require(commit_seq <= server.commit_seq and is_stored, "a commit point is stored after its events")
        return state.update(Server(server.name, server.disk_number, server.run + 1, (server.disk,), commit_seq))

    def replace_disk(self, state, server):
        disk_number = server.disk_number if self.broken is Rule.NEW_MEMBER else server.disk_number + 1
        if self.min_copies > 1:  # otherwise the primary's own disk satisfies I10, and the search has fewer states
            state = state._replace(lost_logs=state.lost_logs | {(server.name, server.disk.log)})
        return state.update(Server(server.name, disk_number, server.run + 1))
