"""Visit every state of the model within given bounds, and print the shortest counterexample, if there is one.

python -m tests.model.search                        the bounds that the tests use
python -m tests.model.search --large                larger bounds
python -m tests.model.search --break HIGHER_STAMP   with one rule broken

Some steps prevent no later step, so the search takes them at once instead of trying each order: sending an
acknowledgement or a swap, which its receiver may ignore; raising a backup's commit point; and flushing, once no crash
can follow. Only the other steps count towards the length of a counterexample.
"""

import argparse
import gc
import sys
import time
from collections import deque
from inspect import signature
from itertools import combinations
from typing import NamedTuple

from tests.model.protocol import NotAllowed, Protocol, Rule, Violation, check_invariants, starts_with
from tests.model.state import Data, Messages, Primary, Register, Server, State


class Bounds(NamedTuple):
    """How often each thing may happen, starting with primary `a` and the backups `in_sync`."""

    servers: str = "ab"
    in_sync: str = "b"
    epochs: int = 0
    batches: int = 0
    reads: int = 0
    beacons: int = 0
    crashes: int = 0
    disks: int = 0
    handovers: int = 0
    min_copies: int = 1

    def __str__(self):
        return ", ".join(f"{name} {value}" for name, value in self._asdict().items() if value)


READS = Bounds(epochs=1, batches=2, reads=1, beacons=1)
CRASH = Bounds(epochs=2, batches=2, crashes=1)
JOIN = Bounds(in_sync="", epochs=2, batches=1, reads=1, beacons=1)
REJOIN = Bounds(epochs=2, batches=3)
HANDOVER = Bounds(epochs=2, batches=2, handovers=1)
NEW_DISK = Bounds(epochs=2, batches=1, disks=1)
THREE_SERVERS = Bounds("abc", "bc", epochs=1, batches=2)
HANDOVER_READ = Bounds(epochs=1, batches=2, reads=1, beacons=1, handovers=1)
THREE_SERVERS_READ = Bounds("abc", "bc", epochs=1, batches=1, reads=1, beacons=1)
TWO_COPIES = Bounds(epochs=2, batches=2, min_copies=2)
TWO_COPIES_NEW_DISK = NEW_DISK._replace(min_copies=2)
TWO_COPIES_RESTORED = JOIN._replace(min_copies=2)
TWO_OF_THREE = THREE_SERVERS._replace(min_copies=2)
TWO_OF_THREE_JOIN = Bounds("abc", "b", epochs=2, batches=1, min_copies=2)
THREE_COPIES_NEW_DISK = Bounds("abc", "b", epochs=1, disks=1, min_copies=3)

BOUNDS = (
    *(READS, JOIN, REJOIN, HANDOVER, HANDOVER_READ, NEW_DISK, THREE_SERVERS, THREE_SERVERS_READ, CRASH),
    *(TWO_COPIES, TWO_COPIES_NEW_DISK, TWO_COPIES_RESTORED, TWO_OF_THREE, TWO_OF_THREE_JOIN, THREE_COPIES_NEW_DISK),
)
LARGE_BOUNDS = (
    Bounds(epochs=4, batches=3),
    Bounds(epochs=2, batches=2, disks=1),
    Bounds(epochs=2, batches=2, crashes=2),
    Bounds(epochs=3, batches=2, crashes=1),
    Bounds(epochs=2, batches=3, reads=1, beacons=1),
    Bounds(epochs=1, batches=2, reads=1, beacons=1, crashes=1),
    Bounds("abc", "bc", epochs=2, batches=2),
    Bounds(epochs=2, batches=2, crashes=1, min_copies=2),
    Bounds(epochs=2, batches=2, disks=1, min_copies=2),
    Bounds("abc", "bc", epochs=2, batches=2, min_copies=2),
)

WRITES_IN_PROGRESS = 2
BOUND_OF_ACTION = {
    "grant": "epochs",
    "append": "batches",
    "receive_read": "reads",
    "send_beacon": "beacons",
    "crash": "crashes",
    "replace_disk": "disks",
    "step_down": "handovers",
}


class Result(NamedTuple):
    """The number of states visited and, if an invariant was violated, the steps that led to it."""

    states: int
    violation: str | None = None
    steps: tuple[str, ...] = ()

    def __str__(self):
        lines = [f"{number:3}. {step}" for number, step in enumerate(self.steps, start=1)]
        return "\n".join([*lines, f"{self.violation or 'no violation'} ({self.states} states)"])


def search(bounds, broken=None):
    """Search breadth first, so that the first counterexample is a shortest one."""
    protocol = Protocol(broken, bounds.min_copies)
    start = (running_cluster(bounds), bounds)
    origins = {start: None}
    tried = set()
    queue = deque([start])
    while queue:
        current = state, remaining = queue.popleft()
        for step in choices(state, remaining):
            bound = BOUND_OF_ACTION.get(step[0])
            if bound and not getattr(remaining, bound):
                continue
            next_remaining = remaining._replace(**{bound: getattr(remaining, bound) - 1}) if bound else remaining
            steps = [step]
            try:
                next_state = take_step(protocol, state, *step)
                if (next_state, next_remaining) in tried or is_out_of_bounds(next_state, next_remaining, bounds):
                    continue
                tried.add((next_state, next_remaining))
                next_state = take_immediate_steps(protocol, next_state, next_remaining, steps)
                check_invariants(next_state)
            except NotAllowed:
                continue
            except Violation as violation:
                path = without_needless_steps(protocol, start[0], path_to(origins, current) + steps)
                return Result(len(origins), str(violation), tuple(describe_step(*step) for step in path))
            if broken not in (Rule.COMPARE, Rule.SAME_EPOCH, Rule.EPOCH_FENCE):  # these make messages obsolete
                next_state = drop_obsolete_messages(next_state, next_remaining)
            successor = (next_state, next_remaining)
            if successor not in origins:
                origins[successor] = (current, steps)
                queue.append(successor)
    return Result(len(origins))


def running_cluster(bounds):
    """Return a cluster in which `a` has committed one event, and has asked to remove any of its backups."""
    register = Register(1, "a1", frozenset(f"{name}1" for name in "a" + bounds.in_sync), author=0)
    log = ("first event",)
    primary = Primary(first_seq=1, stamp=1, has_accepted_requests=len(register.in_sync) >= bounds.min_copies)
    servers = [Server("a", versions=(Data(register, 1, log),), commit_seq=1, primary=primary)]
    for name in bounds.servers[1:]:
        servers.append(Server(name, versions=(Data(register, 1, log if name in bounds.in_sync else ()),)))
    state = State(tuple(servers), (register,), committed=log, primaries=frozenset({(1, "a1")}))
    state = state.send(("log", 1), log).send(("commit", 1), 1)
    if bounds.reads:
        state = state.send(("beacon", 1), 1)
    return take_immediate_steps(Protocol(min_copies=bounds.min_copies), state, bounds, [])


def take_step(protocol, state, action, name, *arguments):
    server = None if name == "w" else state.server(name)
    return getattr(protocol, action)(state, server, *arguments)


def take_immediate_steps(protocol, state, remaining, steps):
    """Take the steps that need no choice, and append those that had an effect to `steps`."""
    if not remaining.crashes:
        for server in state.servers:
            for _ in server.versions[1:]:
                state = take_step(protocol, state, "flush", server.name)
                steps.append(("flush", server.name))
    for step in [*replies(state), *(swap_requests(state, remaining) if remaining.epochs else ())]:
        try:
            next_state = take_step(protocol, state, *step)
        except NotAllowed:
            continue
        if next_state != state:
            state = next_state
            steps.append(step)
    return state


def is_out_of_bounds(state, remaining, bounds):
    # A finished read leaves no trace, so the search also reaches this state without the read.
    is_reading = any(server.primary and server.primary.reads for server in state.servers)
    if remaining.reads < bounds.reads and not is_reading:
        return True
    return any(len(server.versions) > 1 + WRITES_IN_PROGRESS for server in state.servers)


# These generators yield (action, name, arguments…) for whatever might happen. The actions check their own rules.


def choices(state, remaining):
    swaps = sorted(state.swaps, key=repr)
    for register in swaps:
        yield "grant", "w", register
    for server in state.servers:
        name = server.name
        if len(server.versions) > 1:
            yield "flush", name
        yield "replace_disk", name
        if remaining.crashes:
            yield "crash", name, highest_stored_commit_seq(server)
        for register in (*state.registers, *swaps):
            if register.epoch > server.epoch:
                yield "adopt", name, register
        for kind, epoch, log in messages_for(state, server):
            if kind == "log":
                for seq in range(1, len(log) + 1):
                    yield "copy_log", name, epoch, seq
        if server.primary:
            yield from primary_choices(state, server, remaining)
        elif remaining.epochs:
            yield "promise", name


def primary_choices(state, server, remaining):
    name, head_seq = server.name, len(server.memory.log)
    yield "append", name, (f"event of {name}, epoch {server.epoch}, run {server.run}",)
    yield "send_beacon", name, server.primary.stamp + 1
    yield "step_down", name
    if server.commit_seq >= server.primary.first_seq:
        yield "answer_write", name, server.commit_seq
    for seq in range(server.commit_seq + 1, head_seq + 1):
        yield "commit", name, seq
    for seq in range(server.commit_seq, head_seq + 1):
        yield "receive_read", name, seq
    for read in server.primary.reads:
        yield "answer_read", name, read
    if remaining.epochs:
        for other in state.servers:
            yield "start_join", name, other.member


def replies(state):
    for server in state.servers:
        for kind, epoch, value in messages_for(state, server):
            if kind == "beacon":
                yield "acknowledge_beacon", server.name, epoch, value
            elif kind == "log":
                acknowledged_seq = state.messages.get(("ack", epoch, server.member), 0)
                for seq in range(acknowledged_seq + 1, min(len(value), len(server.memory.log)) + 1):
                    yield "acknowledge", server.name, epoch, seq
            elif kind == "commit":
                for seq in range(server.commit_seq + 1, value + 1):
                    yield "learn_commit", server.name, epoch, seq


def swap_requests(state, bounds):
    for server in state.servers:
        if not server.primary:
            yield "claim", server.name
            continue
        in_sync, pending = server.memory.register.in_sync, server.primary.pending
        backups = sorted(in_sync - {server.member})
        for count in range(0 if pending or bounds.min_copies > 1 else 1, len(backups) + 1):
            for late_members in combinations(backups, count):
                yield "shrink", server.name, set(in_sync) - set(late_members)
                if pending:
                    yield "grow", server.name, {*in_sync, pending} - set(late_members)


def messages_for(state, server):
    for key, value in state.messages.items():
        if key[1] <= server.epoch and (key[1], server.member) not in state.primaries:
            yield key[0], key[1], value


def highest_stored_commit_seq(server):
    return max(seq for seq in range(server.commit_seq + 1) if starts_with(server.disk.log, server.memory.log[:seq]))


def drop_obsolete_messages(state, remaining):
    """Drop the messages that no rule can use any more, so that equivalent states become equal."""
    swaps = frozenset(swap for swap in state.swaps if swap.epoch > state.registers[-1].epoch)
    led_epochs = {server.epoch for server in state.servers if server.primary}
    lowest_promise = 0 if remaining.disks else min(server.disk.promised for server in state.servers)
    messages = Messages()
    for key, value in state.messages.items():
        kind, epoch = key[:2]
        if epoch in led_epochs or (kind in ("log", "commit") and epoch >= lowest_promise):
            messages[key] = value
    if swaps == state.swaps and messages == state.messages:
        return state
    return state._replace(swaps=swaps, messages=messages)


def path_to(origins, node):
    path = []
    while origins[node] is not None:
        node, steps = origins[node]
        path = steps + path
    return path


def without_needless_steps(protocol, start, path):
    """Remove the immediate steps on which the violation does not depend."""
    for index in reversed(range(len(path))):
        state, shorter_path = start, path[:index] + path[index + 1 :]
        try:
            for step in shorter_path:
                state = take_step(protocol, state, *step)
                check_invariants(state)
        except NotAllowed:
            continue
        except Violation:
            path = shorter_path
    return path


def describe_step(action, name, *arguments):
    parameters = list(signature(getattr(Protocol, action)).parameters)[3:]
    arguments = [" ".join(sorted(value)) if isinstance(value, set) else value for value in arguments]
    details = ", ".join(f"{parameter}={value}" for parameter, value in zip(parameters, arguments, strict=True))
    return f"{name}: {action}({details})"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--large", action="store_true")
    parser.add_argument("--break", dest="broken", choices=Rule.__members__)
    options = parser.parse_args()
    gc.disable()  # states have no cycles, and scanning millions of them would double the time
    for bounds in LARGE_BOUNDS if options.large else BOUNDS:
        began = time.process_time()
        result = search(bounds, Rule[options.broken] if options.broken else None)
        print(f"{bounds}\n{result} in {time.process_time() - began:.0f} s\n", flush=True)  # noqa: T201 - a command
        if result.violation:
            sys.exit(1)


if __name__ == "__main__":
    main()
