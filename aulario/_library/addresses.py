"""The addresses of a cluster's web interfaces, and the rules for sending a token to them."""

import os
import re
import ssl
from collections.abc import Sequence
from contextlib import suppress
from ipaddress import ip_address

import httpx2

from aulario._library.errors import InvalidArgument


class Addresses:
    """The arguments of `connect` for URLs. Raises InvalidArgument, which never quotes them: any may hold a secret."""

    def __init__(
        self,
        urls: Sequence[str],
        token: str | None,
        ca: str | os.PathLike[str] | None,
        proxy: str | None,
        allow_http: bool,
    ) -> None:
        parsed_urls = [_parse_url("path", url) for url in urls]
        if not parsed_urls or any(url.userinfo or url.query or url.fragment for url in parsed_urls):
            raise InvalidArgument("path: expected URLs such as https://rooms.example.edu, without a password or query")
        for url in parsed_urls:
            if url.scheme == "http" and not allow_http and (proxy is not None or not _is_loopback(url.host)):
                raise InvalidArgument("path: plain HTTP would expose the token; use https, or pass allow_http=True")
        if not isinstance(token, str) or not re.fullmatch(r"[!-~]+", token.strip()):
            raise InvalidArgument("token: expected the token that `aulario web token new` printed")
        self.token = token.strip()  # one that was read from a file ends with a newline
        self.urls = [str(url).rstrip("/").removesuffix("/api") for url in parsed_urls]
        self.current = 0
        """The index of the URL to try first."""
        self.proxy = None if proxy is None else _parse_url("proxy", proxy)
        self.has_ca = ca is not None
        try:
            self.tls = httpx2.create_ssl_context() if ca is None else ssl.create_default_context(cafile=ca)
        except (OSError, TypeError) as error:
            reason = getattr(error, "strerror", None) or "expected a path"
            raise InvalidArgument(f"ca: cannot read certificates in PEM format: {reason}") from None


def _parse_url(argument: str, text: str) -> httpx2.URL:
    with suppress(httpx2.InvalidURL, TypeError, UnicodeError):
        url = httpx2.URL(text)
        url.raw_host.decode().encode("idna")  # the resolver raises for an empty or overlong label
        if url.scheme in ("http", "https") and url.host and 0 <= (url.port or 0) < 2**16:
            return url
    raise InvalidArgument(f"{argument}: expected a URL that starts with https:// or http://")


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host == "localhost"
