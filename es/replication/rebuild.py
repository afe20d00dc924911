"""Rebuild a lost register from the copies of stopped (R10) or running (R19) servers.

This module is internal; `es.replication.witness` exports its public names.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from es.log.base import EventLog
from es.replication.messages import Member, RebuildAnswer, RebuildChallenge, Register, unpack_register
from es.replication.metadata_keys import PROPOSED, REGISTER


class KnownRegisters(NamedTuple):
    """The membership records on a server's disk: the last one adopted, and the last one proposed to add a member."""

    register: Register | None
    proposed: Register | None


def read_known_registers(log: EventLog) -> tuple[Member, KnownRegisters]:
    """Return the member that owns `log`, and the membership records (`Register`) stored in it."""
    records = (log.record(name) for name in (REGISTER, PROPOSED))
    registers = KnownRegisters(*(None if record is None else unpack_register(record) for record in records))
    return Member(log.identity.node, log.identity.incarnation), registers


def newest_known_register(known: Iterable[KnownRegisters]) -> Register | None:
    """Return the adopted membership record with the highest epoch among `known`, or None."""
    registers = (disk.register for disk in known if disk.register is not None)
    return max(registers, key=lambda register: register.epoch, default=None)


def members_to_consult(known: Collection[KnownRegisters]) -> set[Member]:
    """Return the servers whose disks must be consulted before a lost witness is rebuilt (R10).

    Only an in-sync server can change the membership record, so only such a server can know a newer one than `known`
    contains. The result is the in-sync servers of the newest known record, plus those of any later proposal, which the
    witness may have accepted.
    """
    newest_register = newest_known_register(known)
    if newest_register is None:
        return set()
    proposed = (
        disk.proposed for disk in known if disk.proposed is not None and disk.proposed.epoch > newest_register.epoch
    )
    return {member for register in (newest_register, *proposed) for member in register.in_sync}


def rebuild_register(known: Collection[Register]) -> Register:
    """Rebuild the membership record (register) for a witness that has lost its own (R10).

    `known` holds the servers' copies of the record, and the witness's old copy if available. The caller must include
    the copy of every server that `members_to_consult` returns, or the newest record could be missed. The result starts
    a new epoch, so that delayed messages from the lost witness are ignored.

    Raise ValueError if two records of the newest epoch differ, which means that the history has forked.
    """
    newest_register = max(known, key=lambda register: register.epoch)
    if any(register.epoch == newest_register.epoch and register != newest_register for register in known):
        raise ValueError(f"found two different membership records (registers) for epoch {newest_register.epoch}")
    generation = max(register.witness_generation for register in known) + 1
    return newest_register._replace(epoch=newest_register.epoch + 1, witness_generation=generation, author="")


class Rebuild:
    """Collect the servers' copies of the register. `answers` has the latest answer of each server, by name."""

    def __init__(self, challenge: RebuildChallenge, names: Collection[str]) -> None:
        self.challenge = challenge
        self.names = frozenset(names)
        self.answers: dict[str, RebuildAnswer] = {}

    @property
    def missing_servers(self) -> list[str]:
        """The names of the servers that have not answered the challenge."""
        return sorted(name for name in self.names if name not in self.answers)

    @property
    def lost_servers(self) -> list[str]:
        """The names of the servers whose former disk may have had a newer register. Empty until all have answered."""
        if self.missing_servers:
            return []
        answers = list(self.answers.values())
        needed_members = members_to_consult([KnownRegisters(answer.register, answer.proposed) for answer in answers])
        if not needed_members:  # no disk has a register
            return sorted(self.names)
        answering_members = {answer.member for answer in answers}
        return sorted({member.node for member in needed_members - answering_members})

    def matches_challenge(self, answer: RebuildAnswer) -> bool:
        """Return whether `answer` was given to this witness."""
        return (answer.generation, answer.witness_id) == (self.challenge.generation, self.challenge.witness_id)

    def rebuilt_register(self) -> Register | None:
        """Return the new register, or None if an answer is missing. Raise ValueError if the history has forked."""
        if self.missing_servers or self.lost_servers:
            return None
        registers = [answer.register for answer in self.answers.values() if answer.register is not None]
        return rebuild_register(registers)._replace(witness_generation=self.challenge.generation)
