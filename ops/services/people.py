"""Use cases that give people roles, remove them and clear their bindings. Only operators may use them."""

from collections.abc import Collection, Mapping

from nodes.rooms import principals
from nodes.rooms.principals import REQUESTER, Principal
from ops.errors import REFUSED, USAGE, OperationError
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan, ReadHistory
from ops.text.formatting import printable_text
from projections.rooms.directory.events import AllBindingsCleared, BindingCleared, PersonRemoved, RolesAssigned


def plan_roles(
    actor: Actor, account: str, roles: Collection[Principal], faculties: Mapping[int, str]
) -> CommandPlan[RolesAssigned]:
    """Give an account exactly these roles. Raises OperationError."""
    operator = actor.operator_role()
    for role in roles:
        if role.kind in ("faculty", "program") and int(role.name.partition("/")[0]) not in faculties:
            raise OperationError(f"{role} names an unknown faculty; use one of {faculty_roles(faculties)}", USAGE)
    if REQUESTER in roles and len(set(roles)) > 1:
        raise OperationError("lecturer cannot be combined with another role; give only the other role", USAGE)
    # A coordinator needs both: programs request rooms, and the faculty changes and cancels them.
    programs = [principals.program(int(role.name)) for role in roles if role.kind == "faculty"]
    return CommandPlan(RolesAssigned(account, tuple(sorted(map(str, {*roles, *programs})))), operator)


def faculty_roles(faculties: Mapping[int, str]) -> str:
    """List the roles of coordinators, for an error."""
    return printable_text(", ".join(f"faculty:{number} ({name})" for number, name in faculties.items()))


def plan_removal(actor: Actor, account: str, kept_grant_ids: Collection[str] = ()) -> CommandPlan[PersonRemoved]:
    """Block an account, and end the tokens and unused links that it created, except the kept ones. Raises Forbidden."""
    return CommandPlan(PersonRemoved(account, tuple(kept_grant_ids)), actor.operator_role())


def plan_unbinding(
    read_history: ReadHistory, actor: Actor, account: str | None
) -> CommandPlan[BindingCleared | AllBindingsCleared]:
    """Clear an account's binding, or with None every binding. Raises OperationError if the account has none."""
    operator = actor.operator_role()
    if account is None:
        return CommandPlan(AllBindingsCleared(), operator)
    if not read_history().directory.person(account).subject_hash:
        raise InvalidInput("account", "access.not_bound", {"account": account}, REFUSED)
    return CommandPlan(BindingCleared(account), operator)
