"""Deliberate bugs (mutants) in the replacement of the witness. This module is internal.

See `es.testing.mutants` for how mutants are applied.
"""

from collections.abc import Callable, Collection
from typing import Any

from es.replication import rebuild
from es.replication.data_node import DataNode
from es.replication.messages import Member, RebuildChallenge, Register
from es.replication.rebuild import KnownRegisters, Rebuild, members_to_consult, rebuild_register
from es.replication.replica import Replica
from es.testing.mutants import Mutant

_may_answer = DataNode.may_answer


def _answer_adopted_generation(self: DataNode, challenge: RebuildChallenge) -> bool:
    return self.challenge in (None, challenge) or _may_answer(self, challenge)


def _answer_lower_generation(self: DataNode, challenge: RebuildChallenge) -> bool:
    is_lower = self.awaited_witness is not None and challenge.generation < self.witness_generation
    return is_lower or _may_answer(self, challenge)


def _answer_second_witness(self: DataNode, challenge: RebuildChallenge) -> bool:
    is_equal = self.awaited_witness is not None and challenge.generation == self.witness_generation
    return is_equal or _may_answer(self, challenge)


def _ignoring_challenge(method: Callable[..., None]) -> Callable[..., None]:
    """Return a method of `Replica` that acts as if the server had answered no challenge."""

    def call(self: Replica, *arguments: Any) -> None:
        challenge, self.node.challenge = self.node.challenge, None
        method(self, *arguments)
        self.node.challenge = challenge

    return call


def _consult_without_proposals(known: Collection[KnownRegisters]) -> set[Member]:
    return members_to_consult([disk._replace(proposed=None) for disk in known])


def _rebuild_with_author(known: Collection[Register]) -> Register:
    return rebuild_register(known)._replace(author=max(known, key=lambda register: register.epoch).author)


def _mutant(sentence: str, owner: Any, attribute: str, replacement: Any) -> Mutant:
    return Mutant("R19", sentence, ((owner, attribute, replacement),))


REPLACEMENT_MUTANTS: dict[str, Mutant] = {
    "answer to an adopted generation": _mutant(
        "a server that joined after a rebuild answers its bundle", DataNode, "may_answer", _answer_adopted_generation
    ),
    "answer to a lower generation": _mutant(
        "a server answers a witness after answering a newer one", DataNode, "may_answer", _answer_lower_generation
    ),
    "answer to a second witness": _mutant(
        "a server answers two witnesses from one bundle", DataNode, "may_answer", _answer_second_witness
    ),
    "answer before the challenge is stored": _mutant(
        "a server answers a witness, and forgets that in a crash", DataNode, "challenge_is_durable", True
    ),
    "swap after answering": _mutant(
        "a server that has answered still changes the old witness's register",
        DataNode,
        "may_request_swap",
        property(lambda node: node.register_is_durable),
    ),
    "swap before the register is stored": _mutant(
        "the old witness gets two epochs ahead of every disk",
        DataNode,
        "may_request_swap",
        property(lambda node: node.awaited_witness is None),
    ),
    "register of the old witness adopted": _mutant(
        "a server that has answered still trusts the old witness",
        Replica,
        "_on_registered",
        _ignoring_challenge(Replica._on_registered),
    ),
    "beacon of the old generation adopted": _mutant(
        "a server that has answered follows a new epoch of the old witness",
        Replica,
        "_on_beacon",
        _ignoring_challenge(Replica._on_beacon),
    ),
    "answer to another witness counted": _mutant(
        "a witness accepts an answer that was sent to another", Rebuild, "matches_challenge", lambda *_: True
    ),
    "rebuild without every server": _mutant(
        "a witness does not wait for servers that are out of sync", Rebuild, "missing_servers", []
    ),
    "rebuild without a lost disk": _mutant(
        "an empty disk answers for the one that was in sync", Rebuild, "lost_servers", []
    ),
    "rebuild without a proposed member": _mutant(
        "a witness ignores the members that a primary tried to add",
        rebuild,
        "members_to_consult",
        _consult_without_proposals,
    ),
    "rebuilt register with an author": _mutant(
        "a primary leads the rebuilt epoch, which the old witness may have granted",
        rebuild,
        "rebuild_register",
        _rebuild_with_author,
    ),
}
"""The mutants of rule R19, by name."""
