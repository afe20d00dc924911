"""Sign-in, and the identities (principals, such as `faculty:1`) that each signed-in person may act as."""

from ops.web.authentication.cookies import SESSION_S, load_cookie_signer
from ops.web.authentication.user import SignedInUser
from ops.web.authentication.user_sessions import UserSessions

__all__ = ["SESSION_S", "SignedInUser", "UserSessions", "load_cookie_signer"]
