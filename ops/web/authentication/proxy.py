"""Users whom the university's proxy has authenticated. They have no session here."""

from typing import Final

from starlette.requests import HTTPConnection

from ops.web.security_middleware import is_from_proxy

_USER_HEADER: Final = "X-Remote-User"


def proxy_user_name(connection: HTTPConnection) -> str:
    """Return the name that the proxy has authenticated, or an empty string."""
    name = connection.headers.get(_USER_HEADER)
    if not name or not is_from_proxy(connection.scope):
        return ""
    try:
        return name.encode("latin-1").decode()  # Starlette assumes Latin-1, but most proxies send UTF-8
    except UnicodeDecodeError:
        return name
