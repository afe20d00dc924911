"""Sign-in, and the identities (principals, such as `faculty:1`) that each signed-in person may act as.

Each way of signing in has a module: `console`, `named_links`, `proxy` and `oidc`. The first two fix a person's roles
when the link is created. For the other two, `roles.RoleResolver.resolve_user` finds them on each request.
"""

from ops.web.authentication.cookies import SESSION_S, load_cookie_signer
from ops.web.authentication.user import SignedInUser
from ops.web.authentication.user_sessions import UserSessions

__all__ = ["SESSION_S", "SignedInUser", "UserSessions", "load_cookie_signer"]
