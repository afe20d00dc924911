"""Check the grant or person and the import that a command names, and record them in its events.

The server has already checked that the command's role may send it (`nodes.rooms.permissions`). What remains is whether
the grant or person has that role, which only the primary knows for certain: a web interface may be behind.
"""

from collections.abc import Callable
from typing import Any, Final

from es.machine import Accepted, Decision, ReadResult
from projections.rooms.commands import FORBIDDEN, INVALID, Answer, CloseTerm, Reserve, TermResult
from projections.rooms.decisions.field_validation import truncate_reason
from projections.rooms.decisions.results import invalid_result
from projections.rooms.directory.commands import (
    INVALID_GRANT,
    REMOVED_REASON,
    SUPERSEDED,
    ChangeDirectory,
)
from projections.rooms.directory.events import (
    GrantCreated,
    GrantsRevoked,
    ImportAnswersSaved,
    ImportStarted,
    RowsLeftOut,
    SubjectBound,
)
from projections.rooms.directory.grants import LINK, TOKEN, VISITOR_ROLE, Grant
from projections.rooms.directory.people import Person
from projections.rooms.directory.state import Directory
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.attribution import OIDC, PROXY, Attribution
from projections.rooms.domain.term_rules import REQUESTER_ROLE
from projections.rooms.event_encoding import with_attribution
from projections.rooms.events import is_operator

_SUPERSEDED_REASON: Final = "a later import of this term and faculty has started; import the list again when it ends"


def decide_attributed(
    directory: Directory, command: Any, now_us: int, decide: Callable[[Any, int], Decision]
) -> Decision:
    """Decide a command that has an attribution. A refused grant gets no other answer, not even that of a retry."""
    attribution: Attribution = command.attribution
    if attribution.grant_id:
        grant = directory.grants.get(attribution.grant_id)
        if grant is None or not _is_grant_usable(grant, now_us):
            return refuse_command(
                command, INVALID_GRANT, "the link or token is unknown, expired or revoked; get a new one"
            )
        if not _is_within_scope(grant, attribution.role, command):
            return refuse_command(command, FORBIDDEN, f"the {grant.kind} of {grant.name} does not allow this request")
        attribution = attribution._replace(name=grant.name, via=grant.kind)
    elif attribution.via in (PROXY, OIDC):  # never the console or a command, so that nobody can lock everyone out
        person = directory.person(attribution.name)
        if person.is_blocked:
            return refuse_command(command, INVALID_GRANT, REMOVED_REASON)
        # Without logged roles, the web interface's configuration decides.
        if person.roles and not _is_within_roles(directory, person, attribution.role, command):
            return refuse_command(command, FORBIDDEN, f"the roles of {person.account} do not allow this request")
    decision = decide(command, now_us)
    if not isinstance(decision, Accepted):
        return decision
    # A superseded import still gets the answers to its retries, and may free the rooms that it holds.
    if attribution.import_id in directory.superseded_imports and not (type(command) is Answer and not command.accept):
        return refuse_command(command, SUPERSEDED, _SUPERSEDED_REASON)
    attributed_events = [with_attribution(event, attribution) for event in decision.events]
    return Accepted(attributed_events, decision.answer, decision.reports)


def _is_grant_usable(grant: Grant, now_us: int) -> bool:
    """Return whether a grant may write. Feeds and tokens whose keys were all revoked have no scope."""
    is_unused_link = grant.kind == LINK and not grant.redeemed_us
    return bool(grant.scope) and not is_unused_link and not grant.is_expired(now_us)


def _is_within_scope(grant: Grant, role: str, command: Any) -> bool:
    change = command.change if isinstance(command, ChangeDirectory) else None
    if isinstance(change, GrantsRevoked) and change.grant_ids == (grant.id,):
        return True  # everyone may sign out
    if isinstance(change, GrantCreated) and change.grant.is_personal_feed:
        return grant.kind == LINK  # `decide_directory_change` checks whose feed it is
    if change is not None and not isinstance(change, ImportStarted | ImportAnswersSaved | RowsLeftOut):
        return grant.is_for_operator
    if change is not None and not role:
        # Whoever may request rooms for each of the faculties may import for them.
        return all(f"program:{faculty_id}/*" in grant.principals for faculty_id in change.faculty_ids)
    if role in grant.principals:
        return True
    if is_operator(role):
        return grant.is_for_operator
    kind, _, faculty_id = role.partition(":")
    if kind not in ("faculty", "program"):
        return False
    # An operator's link covers every faculty, including those that are added later. A token covers only its scope.
    if grant.kind == LINK and grant.is_for_operator:
        return True
    # Whoever may act for all programs of a faculty may request rooms for it, but may not change its bookings.
    return isinstance(command, Reserve | Answer) and f"program:{faculty_id}/*" in grant.principals


def _is_within_roles(directory: Directory, person: Person, role: str, command: Any) -> bool:
    if person.is_operator:
        return True
    if not isinstance(command, ChangeDirectory):
        if role in (*person.roles, REQUESTER_ROLE):  # staff may teach too
            return True
        return isinstance(command, Reserve | Answer) and f"program:{role.removeprefix('faculty:')}/*" in person.roles
    match change := command.change:
        case SubjectBound():
            return change.account == person.account
        case ImportStarted() | ImportAnswersSaved() | RowsLeftOut():
            return role in person.roles or all(f"program:{each}/*" in person.roles for each in change.faculty_ids)
        case GrantCreated():
            grant = change.grant
            if grant.is_personal_feed:
                return True  # `decide_directory_change` checks whose feed it is
            is_own = account_of(grant.creator) == person.account
            grantable = {*person.roles, VISITOR_ROLE} - {REQUESTER_ROLE}
            return is_own and person.is_staff and grant.kind == TOKEN and grantable.issuperset(grant.principals)
        case GrantsRevoked():
            grants = [directory.grants[each] for each in change.grant_ids if each in directory.grants]
            return all(person.account in (account_of(grant.name), account_of(grant.creator)) for grant in grants)
    return False


def refuse_command(command: Any, code: str, reason: str) -> ReadResult:
    if isinstance(command, CloseTerm):
        return ReadResult(TermResult(command.term, INVALID, code, truncate_reason(reason)))
    return ReadResult(invalid_result(command.transaction_id, code, truncate_reason(reason)))
