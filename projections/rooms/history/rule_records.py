"""What the request history keeps about the terms with rules, and about the requesters' bookings."""

from array import array
from bisect import bisect_left
from dataclasses import dataclass, field
from typing import Any

from es.codec import Plain
from projections.rooms.domain.term_rules import ROLES, Rejection, TermRules


@dataclass(slots=True)
class RuleRecords:
    """The rules of each term, the role of each event under them, and the owners and rejections of bookings by row."""

    rules: dict[str, list[tuple[int, TermRules]]] = field(default_factory=dict)
    """Each term's rules with the event that set them, oldest first."""
    owners: dict[int, str] = field(default_factory=dict)
    rows_by_owner: dict[str, list[int]] = field(default_factory=dict)
    rejections: dict[int, Rejection] = field(default_factory=dict)
    _role_seqs: array[int] = field(default_factory=lambda: array("I"))
    _roles: bytearray = field(default_factory=bytearray)
    """For each event in `_role_seqs`, an index into ROLES."""

    def add_owner(self, row: int, owner: str) -> None:
        self.owners[row] = owner
        self.rows_by_owner.setdefault(owner, []).append(row)

    def add_role(self, seq: int, role: str) -> None:
        self._role_seqs.append(seq)
        self._roles.append(ROLES.index(role))

    def role_at(self, seq: int) -> str | None:
        index = bisect_left(self._role_seqs, seq)
        is_recorded = index < len(self._role_seqs) and self._role_seqs[index] == seq
        return ROLES[self._roles[index]] if is_recorded else None

    def to_plain(self) -> Plain:
        rules_by_term = []
        for term, changes in self.rules.items():
            rules_by_term.append((term, tuple((seq, rules.to_stored()) for seq, rules in changes)))
        return (
            tuple(rules_by_term),
            tuple(self.owners.items()),
            tuple(self.rejections.items()),
            self._role_seqs.tobytes(),
            bytes(self._roles),
        )

    def restore(self, plain: Any) -> None:
        rules, owners, rejections, role_seqs, roles = plain
        for term, changes in rules:
            self.rules[term] = [(seq, TermRules(*fields)) for seq, fields in changes]
        for row, owner in owners:
            self.add_owner(row, owner)
        self.rejections = {row: Rejection(*fields) for row, fields in rejections}
        self._role_seqs = array("I", role_seqs)
        self._roles = bytearray(roles)
