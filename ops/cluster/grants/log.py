"""Read the grants in a local copy of the directory, and send changes to the primary."""

from collections.abc import Sequence
from itertools import batched
from uuid import uuid4

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from nodes.rooms.clients.routing import SenderIdentity
from nodes.rooms.clients.sender import Sender
from nodes.rooms.outage_reasons import is_copy_shortage
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import UNKNOWN, DirectoryRequest, Receipt, Res
from ops.cluster.grants.model import AccessGrant, ChangeRejected, GrantRefused, NoPrimary
from projections.rooms.commands import ACCEPTED, LIMIT_REACHED, UNAVAILABLE
from projections.rooms.directory import events, grants
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.directory.state import Directory
from projections.rooms.domain.attribution import Attribution
lazy from projections.rooms.decisions.expected_values import sessions_digest


class GrantLog:
    """The directory as a command read it on `machine`. The log names `user` for changes that name nobody else.

    Methods that send return False if no primary replied. They raise GrantRefused if the primary rejects the grant of
    `by`, and ChangeRejected if it rejects the change.
    """

    def __init__(
        self,
        config: ClusterConfig,
        directory: Directory | None = None,
        machine: str = "",
        user: Attribution | None = None,
    ) -> None:
        self._config = config
        self._machine_name = machine
        self.user = user
        self._directory = directory or Directory()
        self.copy_shortage: str | None = None
        """The primary's reason if the last change failed for lack of copies."""

    @property
    def directory(self) -> Directory:
        return self._directory

    @property
    def is_active(self) -> bool:
        return self.directory.is_active

    def is_complete(self) -> bool:
        """Return whether the local log has been read to its end."""
        return True

    def is_behind(self) -> bool:
        """Return whether the primary may have grants that were not read here."""
        return False

    def teaches_in_open_term(self, account: str) -> bool:
        """Return whether an account teaches in a published term. A command reads no bookings."""
        return False

    def wait_for_receipt(self, receipt: Receipt) -> None:
        """Wait until `directory` has a change. A command reads it only once, so it does not wait."""

    def get(self, grant_id: str) -> AccessGrant | None:
        logged = self.directory.grants.get(grant_id)
        return None if logged is None else grant_from_log(logged)

    def list_kinds_and_hashes(self) -> list[tuple[str, str]]:
        """Return the kind and hash of each grant."""
        return [(grant.kind, grant.secret_hash) for grant in self._logged_grants()]

    def find_link_hash(self, session_hash: str) -> str | None:
        return next((grant.secret_hash for grant in self._logged_grants() if grant.session_hash == session_hash), None)

    def _logged_grants(self) -> list[grants.Grant]:
        return list(self.directory.grants.values())  # a copy, because another thread may apply an event

    def is_revoked(self, grant_id: str) -> bool:
        return grant_id in self.directory.revoked

    def is_key_revoked(self, owner: Principal, fingerprint: str) -> bool:
        return (str(owner), fingerprint) in self.directory.revoked_keys

    def create(self, grant: AccessGrant, by: Attribution | None = None) -> bool:
        logged = grants.Grant(
            id=grant.id,
            kind=grant.kind,
            name=grant.name,
            secret_hash=grant.hash,
            scope=tuple((str(owner), key) for owner, key in grant.keys.items()),
            creator=grant.creator,
            machine=self._machine_name,
            created_us=grant.created_us,
            expires_us=grant.expires_us,
            subject=grant.subject,
            redeemed_us=grant.used_us or 0,
        )
        return self.send_change(events.GrantCreated(logged), by)

    def redeem_link(self, link: AccessGrant) -> bool:
        """Log the session of a link that has `used_us` and `session_hash`. Return False if it has another session.

        Raises NoPrimary.
        """
        try:
            change = events.LinkRedeemed(link.id, link.session_hash, link.expires_us)
            is_answered = self.send_change(change, Attribution(link.name, link.kind))
        except ChangeRejected:
            return False
        if not is_answered:
            raise NoPrimary
        return True

    def revoke(self, grant_ids: Sequence[str], reason: str, by: Attribution | None = None) -> bool:
        for chunk in batched(grant_ids, grants.REVOKED_AT_ONCE_MAX):
            if not self.send_change(events.GrantsRevoked(chunk, reason), by):
                return False
        return True

    def revoke_key(self, owner: Principal, fingerprint: str) -> bool:
        return self.send_change(events.KeyRevoked(str(owner), fingerprint), None)

    def bind_subject(self, account: str, subject_hash: str) -> bool:
        """Bind an account. The primary rejects one that is blocked or bound to another subject."""
        return self.send_change(events.SubjectBound(account, subject_hash))

    def end_sessions(self, account: str, generation: int) -> bool:
        """End an account's sessions, unless those of this generation have ended already."""
        try:
            return self.send_change(events.SessionsEnded(account), expected=sessions_digest(generation))
        except ChangeRejected:
            return True

    def send_change(self, change: events.DirectoryChange, by: Attribution | None = None, expected: str = "") -> bool:
        config = self._config
        key = principals.web(self._machine_name)
        if config.security == CURVE and not has_secret(config.keys, key):
            key = OPERATOR
        try:
            answer = Sender(config, SenderIdentity()).send(
                DirectoryRequest(str(uuid4()), change, by or self.user, expected), key
            )
        except KeysError:
            return False
        assert isinstance(answer, Res), "only a request about a term gets another reply"
        self.copy_shortage = answer.reason if is_copy_shortage(answer.reason) else None
        if answer.status == ACCEPTED:
            if answer.receipt is not None:
                self.wait_for_receipt(answer.receipt)
            return True
        if answer.status in (UNKNOWN, UNAVAILABLE) and answer.code != LIMIT_REACHED:
            return False
        if answer.code == INVALID_GRANT and by is not None and by.grant_id:
            raise GrantRefused(answer.reason)
        raise ChangeRejected(f"the primary rejected the change: {answer.reason}")


def grant_from_log(logged: grants.Grant) -> AccessGrant:
    return AccessGrant(
        logged.kind,
        logged.secret_hash,
        logged.name,
        logged.created_us,
        keys={principals.principal(owner): key for owner, key in logged.scope},
        subject=logged.subject,
        creator=logged.creator,
        machine=logged.machine,
        used_us=logged.redeemed_us or None,
        session_hash=logged.session_hash,
    )
