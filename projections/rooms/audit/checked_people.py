"""Check people's events, and the roles with which people act, without the directory's code."""

from collections.abc import Callable

from projections.rooms import events
from projections.rooms.directory import events as directory
from projections.rooms.directory.grants import FEED, TOKEN, Grant


def lower_ascii(name: str) -> str:
    return name.lower() if name.isascii() else name


class CheckedPeople:
    """Reports violations of the rule person."""

    def __init__(self, report: Callable[[str, str], None]) -> None:
        self._report_violation = report
        self._roles: dict[str, set[str]] = {}
        self._blocked: set[str] = set()
        self._bound: set[str] = set()

    def apply(self, record: events.Record) -> None:
        match record:
            case directory.RolesAssigned():
                self._roles[record.account] = set(record.roles)
                self._blocked.discard(record.account)
            case directory.PersonRemoved():
                self._blocked.add(record.account)
            case directory.SubjectBound():
                if record.account in self._bound:
                    self._report_violation("person", f"{record.account} is bound to a second subject")
                self._bound.add(record.account)
            case directory.BindingCleared():
                self._bound.discard(record.account)
            case directory.AllBindingsCleared():
                self._bound.clear()
            case directory.SessionsEnded():
                if record.account in self._blocked:
                    self._report_violation("person", f"{record.account} signs out, but was removed")
            case directory.ErasureOrdered():
                if record.account not in self._blocked:
                    self._report_violation("person", f"{record.account} is to be erased, but was not removed")
            case directory.GrantCreated():
                if (name := lower_ascii(Grant(*record.grant).name)) in self._blocked:
                    self._report_violation("person", f"a grant is created for {name}, who was removed")

    def check_author(self, name: str, record: events.Record, is_allowed_for: Callable[[set[str]], bool]) -> None:
        """Check an event of a person whom a proxy or an identity provider authenticated."""
        account = lower_ascii(name)
        roles = self._roles.get(account)
        subject = f"{type(record).__name__} was caused by {account}"
        if account in self._blocked:
            self._report_violation("person", f"{subject}, who was removed")
        elif roles and not (is_allowed_for(roles | {"requester"}) or _manages_own_access(account, roles, record)):
            self._report_violation("person", f"{subject}, whose roles do not allow it")


def _manages_own_access(account: str, roles: set[str], record: events.Record) -> bool:
    if isinstance(record, directory.GrantCreated):
        grant = Grant(*record.grant)
        if grant.kind == FEED:
            return grant.name == account
        return grant.kind == TOKEN and (roles | {"visitor"}).issuperset(grant.principals)
    if isinstance(record, directory.SubjectBound):
        return record.account == account
    return isinstance(record, directory.GrantsRevoked)
