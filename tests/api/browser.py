"""A signed-in client for a running cluster's pages. Like a browser without JavaScript, it follows links and forms."""

import re
from html import unescape
from urllib.parse import urlencode

from ops.cluster.sign_in_codes import create_sign_in_code

LINKS = "/sistema/accesos"


class Browser:
    def __init__(self, api, principal="", code=None):
        self._api = api
        self.headers = {"Origin": api.url, "Content-Type": "application/x-www-form-urlencoded", "Accept-Language": "en"}
        signed_in = self.post("/entrar", code=code or create_sign_in_code(api.directory, principal))
        self.cookie = signed_in.headers["Set-Cookie"]
        self.headers["Cookie"] = self.cookie.partition(";")[0]

    def get(self, path):
        return self._api.send("GET", path, headers=self.headers)

    def post(self, path, **fields):
        """Post a form. Only the redirect to a new secret is followed."""
        reply = self._api.send("POST", path, urlencode(fields, doseq=True).encode(), headers=self.headers)
        shows_secret = reply.status == 303 and "creado=" in reply.headers["Location"]
        return self.get(reply.headers["Location"]) if shows_secret else reply

    def upload(self, path, text, **fields):
        parts = [f'name="{name}"\r\n\r\n{value}' for name, value in fields.items()]
        parts.append(f'name="archivo"; filename="list.csv"\r\n\r\n{text}')
        body = "".join(f"--part\r\nContent-Disposition: form-data; {part}\r\n" for part in parts) + "--part--\r\n"
        headers = self.headers | {"Content-Type": "multipart/form-data; boundary=part"}
        return self._api.send("POST", path, body.encode(), headers=headers)

    def page(self, path):
        """Return the markup of a page, after following redirects."""
        reply = self.get(path)
        if reply.status == 303:
            return self.page(reply.headers["Location"])
        assert reply.status == 200, (path, reply.status)
        return reply.content.decode()

    def link(self, path, label):
        """Return the target of the first link with this text on a page, or None."""
        match = re.search(rf'<a [^>]*href="([^"]*)"[^>]*>{label}</a>', self.page(path))
        return match and unescape(match[1])

    def invite(self, name, role, faculty=""):
        """Create a sign-in link on its page, and return a browser that has used it."""
        created = self.post(LINKS, nombre=name, rol=role, facultad=faculty)
        [code] = re.findall(rf'value="{self._api.url}/entrar#([\w-]+)"', created.content.decode())
        return Browser(self._api, code=code)


def new_link(browser, name, role="lector", faculty=""):
    return re.search(
        r"/entrar#([\w-]+)", browser.post(LINKS, nombre=name, rol=role, facultad=faculty).content.decode()
    )[1]
