"""Send sign-outs to the primary, so that every machine ends the account's OpenID Connect sessions.

A sign-out is kept in a file until the primary has replied, so it survives an outage and a restart.
"""

import time
from collections.abc import Callable

from ops.cluster.grants.store import GrantStore
from ops.web.authentication.user import NO_ROLE, OidcSession, SignedInUser
from projections.rooms.directory.format_levels import SEVENTH_LEVEL


class SignOutForwarder:
    """Methods block until the primary replies, and raise OSError."""

    def __init__(self, grants: GrantStore, user_for_session: Callable[[OidcSession], SignedInUser]) -> None:
        self._grants = grants
        self._user_for_session = user_for_session

    def submit(self, session: OidcSession) -> bool:
        """Send a new sign-out, and return False if it must wait for `forward_pending`."""
        if self._grants.log.is_complete() and not self._needs_event(session):
            return True
        self._grants.files.add_sign_out(session.id, session._asdict())
        return self._forward(session)

    def forward_pending(self) -> None:
        """Send the sign-outs that no primary has confirmed. Stop when it does not reply."""
        for fields in self._grants.files.sign_outs().values():
            if not self._forward(OidcSession(**fields)):
                return

    def _forward(self, session: OidcSession) -> bool:
        log = self._grants.log
        if not log.is_complete():  # the person's role may be in the unread part
            return False
        if self._needs_event(session) and not log.end_sessions(session.account, session.generation):
            return False
        self._grants.files.delete_sign_out(session.id)
        return True

    def _needs_event(self, session: OidcSession) -> bool:
        directory = self._grants.log.directory
        if directory.format_level < SEVENTH_LEVEL or session.expires_s <= time.time():
            return False
        # The next holder of an address has no identities, and so cannot end the sessions of its bound user.
        user = self._user_for_session(session)
        # A student's account must stay out of the log. A person who is in it already may regain their role.
        return bool(user.identities) or (user.refusal == NO_ROLE and session.account in directory.people)
