"""The state of the modelled cluster. Every value is immutable, so that the search can remember the states it saw."""

from typing import NamedTuple


class Register(NamedTuple):
    """The witness's record. Members are named with their disk, as in "a1". `author` is a run of the primary."""

    epoch: int
    primary: str
    in_sync: frozenset[str]
    author: int | None = None

    def __repr__(self):
        return f"epoch {self.epoch} (primary {self.primary}, in sync {' '.join(sorted(self.in_sync))})"


class Data(NamedTuple):
    """What a server stores. Comparing two logs stands for comparing their hashes."""

    register: Register = Register(0, "", frozenset())
    promised: int = 0
    log: tuple = ()


class Read(NamedTuple):
    """A waiting read of the first `seq` events, which arrived after beacon `stamp`."""

    seq: int
    stamp: int
    committed_on_arrival: int
    """The number of events that any server had committed by then. Only I6 uses it."""


class Primary(NamedTuple):
    """What a primary keeps in memory. `first_seq` is its own first event, and `stamp` its last beacon."""

    first_seq: int
    stamp: int = 0
    reads: tuple[Read, ...] = ()
    pending: str | None = None
    join_seq: int = 0
    has_accepted_requests: bool = True
    """False until `min_copies` members have been in sync. An accepted request may be answered in any later epoch."""


class Server(NamedTuple):
    """A server. `versions` has the data on its disk, followed by the result of each write in progress."""

    name: str
    disk_number: int = 1
    run: int = 0
    versions: tuple[Data, ...] = (Data(),)
    commit_seq: int = 0
    primary: Primary | None = None

    @property
    def member(self):
        return f"{self.name}{self.disk_number}"

    @property
    def disk(self):
        return self.versions[0]

    @property
    def memory(self):
        return self.versions[-1]

    @property
    def epoch(self):
        return self.versions[-1].register.epoch

    def write(self, **changes):
        """Change the data in memory, and start writing it."""
        return self._replace(versions=(*self.versions, self.memory._replace(**changes)))

    def update_primary(self, **changes):
        return self._replace(primary=self.primary._replace(**changes))


class Messages(dict):
    """The highest value sent so far, by (kind, epoch) from a primary and by (kind, epoch, member) from a backup.

    Receiving removes nothing, and a receiver may act on any lower value or never act at all. Messages can therefore be
    lost, repeated, delayed and reordered.
    """

    def __hash__(self):
        return hash(frozenset(self.items()))


class State(NamedTuple):
    """The whole cluster. `registers` has all that the witness has granted, and `swaps` all that servers requested."""

    servers: tuple[Server, ...]
    registers: tuple[Register, ...]
    swaps: frozenset[Register] = frozenset()
    messages: Messages = Messages()
    # No server can see the remaining fields. They record history for the invariants.
    committed: tuple = ()
    primaries: frozenset[tuple[int, str]] = frozenset()
    lost_logs: frozenset[tuple[str, tuple]] = frozenset()

    def server(self, name):
        return self.servers[ord(name) - ord("a")]

    def update(self, server):
        return self._replace(servers=tuple(server if old.name == server.name else old for old in self.servers))

    def send(self, key, value):
        if key in self.messages and value <= self.messages[key]:
            return self
        return self._replace(messages=Messages({**self.messages, key: value}))
