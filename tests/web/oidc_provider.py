"""A small OpenID Connect provider with the authorization code flow. Its sign-in page has a link for each account."""

import json
import secrets
import time
from base64 import urlsafe_b64encode
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from hashlib import sha256
from html import escape
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from urllib.parse import parse_qsl, urlencode

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

Claims = Mapping[str, object]


@contextmanager
def oidc_provider(accounts: Mapping[str, Claims]) -> Iterator[str]:
    """Run a provider on loopback, and return its issuer URL."""
    with _Provider(accounts) as provider:
        Thread(target=provider.serve_forever, daemon=True).start()
        try:
            yield provider.issuer
        finally:
            provider.shutdown()


class _Provider(ThreadingHTTPServer):
    def __init__(self, accounts: Mapping[str, Claims]) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.issuer = f"http://127.0.0.1:{self.server_port}"
        self._accounts = accounts
        self._key = rsa.generate_private_key(65537, 2048)
        self._authorizations: dict[str, tuple[Mapping[str, str], Claims]] = {}

    def metadata(self) -> Claims:
        return {
            "issuer": self.issuer,
            "authorization_endpoint": f"{self.issuer}/authorize",
            "token_endpoint": f"{self.issuer}/token",
            "jwks_uri": f"{self.issuer}/keys",
        }

    def public_keys(self) -> Claims:
        numbers = self._key.public_key().public_numbers()
        return {"keys": [{"kty": "RSA", "n": _encode(numbers.n.to_bytes(256)), "e": _encode(numbers.e.to_bytes(3))}]}

    def sign_in_page(self, request: Mapping[str, str]) -> str:
        links = []
        for name, claims in self._accounts.items():
            code = secrets.token_urlsafe()
            self._authorizations[code] = request, claims
            callback = f"{request['redirect_uri']}?{urlencode({'code': code, 'state': request['state']})}"
            links.append(f'<p><a href="{escape(callback)}">{name}</a>')
        return "".join(links)

    def redeem_code(self, form: Mapping[str, str]) -> Claims:
        request, claims = self._authorizations.pop(form["code"])
        assert _encode(sha256(form["code_verifier"].encode()).digest()) == request["code_challenge"]
        payload = {"iss": self.issuer, "aud": request["client_id"], "exp": int(time.time()) + 3600, **claims}
        content = ".".join(_encode(json.dumps(part).encode()) for part in ({"alg": "RS256"}, payload))
        signature = self._key.sign(content.encode(), padding.PKCS1v15(), hashes.SHA256())
        id_token = f"{content}.{_encode(signature)}"
        return {"token_type": "Bearer", "access_token": secrets.token_urlsafe(), "id_token": id_token}


class _Handler(BaseHTTPRequestHandler):
    server: _Provider

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        if path == "/.well-known/openid-configuration":
            self._respond(json.dumps(self.server.metadata()))
        elif path == "/keys":
            self._respond(json.dumps(self.server.public_keys()))
        elif path == "/authorize":
            self._respond(self.server.sign_in_page(dict(parse_qsl(query))), "text/html")
        else:
            self.send_error(404)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self._respond(json.dumps(self.server.redeem_code(dict(parse_qsl(body.decode())))))

    def _respond(self, body: str, content_type: str = "application/json") -> None:
        self.send_response_only(200)
        self.send_header("Content-Type", content_type)
        self.end_headers()
        self.wfile.write(body.encode())


def _encode(data: bytes) -> str:
    return urlsafe_b64encode(data).decode().rstrip("=")
