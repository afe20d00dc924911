"""The arguments and results of every use case: the history, the actor, and a plan with its notes."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from nodes.rooms import principals
from nodes.rooms.principals import Principal
from ops.services.errors import Forbidden, InvalidInput
from ops.text.translations import Translations, get_translations
lazy from projections.rooms.history.store import RequestHistory

ReadHistory: TypeAlias = Callable[[], "RequestHistory"]
"""Return the history to a use case that needs it only sometimes, and so can work on a machine without a log."""


class Actor(NamedTuple):
    """The person, token or key that acts. `name` appears in errors, and `owner` is set for a requester."""

    roles: tuple[Principal, ...]
    name: str
    owner: str = ""
    is_key: bool = False

    @staticmethod
    def with_key(principal: Principal) -> Actor:
        """Return the holder of a key. It always acts in the key's role, whose rights the primary checks."""
        return Actor((principal,), str(principal), is_key=True)

    def operator_role(self) -> Principal:
        """Return the role for a change that only operators may make. Raises Forbidden."""
        return self.role_for(())

    def role_for(self, faculty_ids: Collection[int]) -> Principal:
        """Return the role for a change of these faculties' bookings: an operator, or the faculty. Raises Forbidden."""
        for role in self.roles:
            if role.kind == "operator" or self.is_key:
                return role
        if len(set(faculty_ids)) != 1:  # a command has only one sender
            raise Forbidden(f"{self.name} does not act for an operator")
        return self.require_role(principals.faculty(min(faculty_ids)))

    def roles_for_booking(self, faculty_id: int) -> tuple[Principal, Principal]:
        """Return the role that sends a change of a booking, and the one that the log names. Raises Forbidden."""
        if self.owner:
            return principals.REQUESTER, principals.faculty(faculty_id)
        role = self.role_for([faculty_id])
        return role, role

    def require_role(self, role: Principal) -> Principal:
        """Return `role`, or a key's own role. Raises Forbidden."""
        if self.is_key:
            return self.roles[0]
        if role not in self.roles:
            raise Forbidden(f"{self.name} does not act for {role}")
        return role


class Note(NamedTuple):
    """A remark or warning that a front end shows in its own way. `key` selects the text in the translations."""

    key: str
    values: Mapping[str, object] = frozendict()

    def text(self, translate: Translations | None = None) -> str:
        return (translate or get_translations("en"))(self.key, **self.values)


@dataclass(frozen=True)
class CommandPlan[Command]:
    """The command that a use case has built, and the role in which to send it.

    A retry may be invalid only because its first attempt took effect. Its plan then has the `problem`, and an empty
    command with the same id, which the primary answers with the first attempt's result.
    """

    command: Command
    role: Principal
    notes: tuple[Note, ...] = ()
    problem: InvalidInput | None = None

    def raise_unless_applied(self, receipt: object) -> None:
        """Raise the plan's problem, unless the reply has the receipt of an earlier attempt."""
        if self.problem is not None and receipt is None:
            raise self.problem
