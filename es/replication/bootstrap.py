"""Create a cluster's first membership record (register) on a witness that has none (R18)."""

from collections.abc import Collection

from es.replication.messages import Challenge, Register, Unregistered, sorted_members


class Bootstrap:
    """Collect each server's statement that it has never adopted a register.

    `nonce` must be new for every run of the witness. It proves that an answer was sent after this run began, when no
    earlier witness could grant anything any more.

    Attributes:
        answers: The latest answer of each server, by name.
        registered: The servers that have reported an epoch. The cluster then has a history, and this run of the
            witness creates no register, even if those servers answer later from an empty disk.
    """

    def __init__(self, cluster_id: str, names: Collection[str], preferred: str, nonce: str) -> None:
        self.challenge = Challenge(cluster_id, nonce)
        self.names = frozenset(names)
        self.preferred = preferred
        self.answers: dict[str, Unregistered] = {}
        self.registered: frozenset[str] = frozenset()

    @property
    def missing_servers(self) -> list[str]:
        """The names of the servers that have not answered the challenge."""
        return sorted(name for name in self.names if name not in self.answers)

    def matches_challenge(self, answer: Unregistered) -> bool:
        """Return whether `answer` replies to the challenge of this run."""
        return answer.nonce == self.challenge.nonce

    def first_register(self) -> Register | None:
        """Return the first register, or None unless every server has answered and none has reported an epoch."""
        if self.missing_servers or self.registered:
            return None
        answers = list(self.answers.values())
        leader = max(answers, key=lambda answer: (answer.head_seq, answer.member.node == self.preferred))
        in_sync = sorted_members(*(answer.member for answer in answers))
        if leader.head_seq > 0:
            # The log was restored from a backup. The other servers must copy it before they may take over.
            in_sync = sorted_members(leader.member)
        epoch = max(answer.head_epoch for answer in answers) + 1
        return Register(self.challenge.cluster_id, epoch, leader.member, in_sync, witness_generation=1)
