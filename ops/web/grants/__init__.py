"""Grants: the sign-in links, sessions, API tokens and calendar feeds that the web interface accepts.

Commands import this package, so it must not depend on the web libraries.
"""


class GrantRefused(Exception):
    """The primary rejected the sender's grant, because it has expired or was revoked. Nothing was changed."""
