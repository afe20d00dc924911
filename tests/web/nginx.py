"""A real nginx in front of the pages, with the configurations in docs/nginx."""

from __future__ import annotations

import grp
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from nodes.process.parent_death import die_with_parent
from ops.lab.scratch_directory import free_base_port
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.unit.ops.command import REPOSITORY

HOST: Final = "rooms.example.edu"
DOCUMENTED: Final = REPOSITORY / "docs/nginx"
NOBODYS_GROUP: Final = 65534
PASSWORDS: Final = b"".join("josé:{PLAIN}secret\n".encode(encoding) for encoding in ("utf-8", "latin-1"))
CONFIGURATION: Final = """
daemon off;
pid nginx.pid;
error_log nginx.log;
events {}
http {
    access_log off;
    client_body_temp_path uploads;
    proxy_temp_path answers;
    fastcgi_temp_path unused;
    uwsgi_temp_path unused;
    scgi_temp_path unused;
    %s
}
"""
SIGN_IN_SERVICE: Final = """
server {
    listen 127.0.0.1:%d;
    absolute_redirect off;
    location = /oauth2/auth {
        if ($cookie_known = "") { return 401; }
        add_header X-Auth-Request-User $cookie_name always;
        return 202;
    }
    location = /oauth2/start { return 302 /oauth2/ask; }
    location = /oauth2/ask { return 200 "who are you?"; }
}
"""
"""A fake sign-in service. The cookie `known` signs a user in, and the optional cookie `name` gives the name."""


class Addresses(NamedTuple):
    """The ports of nginx on 127.0.0.1. `service` (TLS) and `plain` lead to the same server block."""

    service: int
    plain: int
    passwords: int

    def url(self, port: int) -> str:
        """Return the URL for a port."""
        return f"{'http' if port == self.plain else 'https'}://{HOST}:{port}"

    @property
    def mapped(self) -> str:
        """The Chromium option that resolves the host name and default ports to this nginx."""
        rules = (
            f"MAP {HOST}:{default_port} 127.0.0.1:{port}"
            for default_port, port in ((443, self.service), (80, self.plain))
        )
        return f"--host-resolver-rules={','.join([*rules, f'MAP {HOST} 127.0.0.1'])}"


@contextmanager
def nginx(directory: Path) -> Iterator[Addresses]:
    """Run nginx as a proxy for `directory/web.sock`. It runs as nobody if the tests run as root."""
    program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
    if program is None or shutil.which("openssl") is None:
        pytest.skip("there is no nginx or no openssl on this host: apt-get install nginx-light openssl")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
         "-subj", f"/CN={HOST}", "-keyout", directory / "rooms.key", "-out", directory / "rooms.crt"],
        check=True, capture_output=True,
    )  # fmt: skip
    (directory / "rooms.htpasswd").write_bytes(PASSWORDS)
    base = free_base_port(4)
    ports, sign_in = Addresses(base, base + 1, base + 2), base + 3
    listens = f"listen 127.0.0.1:{ports.service} ssl; listen 127.0.0.1:{ports.plain};"
    servers = [
        SIGN_IN_SERVICE % sign_in,
        _localized_config("sign-in-service.conf", directory, listens).replace("127.0.0.1:4180", f"127.0.0.1:{sign_in}"),
        _localized_config("passwords.conf", directory, f"listen 127.0.0.1:{ports.passwords} ssl;"),
    ]
    (directory / "nginx.conf").write_text(CONFIGURATION % "".join(servers))
    user = f"user nobody {grp.getgrgid(NOBODYS_GROUP).gr_name};" if os.geteuid() == 0 else ""
    process = subprocess.Popen(
        [program, "-p", directory, "-e", "nginx.log", "-c", "nginx.conf", "-g", user],
        preexec_fn=partial(die_with_parent, os.getpid()),
    )  # fmt: skip
    try:
        wait_for(lambda: (directory / "nginx.pid").exists() or process.poll(), "an nginx that listens")
        assert process.poll() is None, (directory / "nginx.log").read_text()
        yield ports
    finally:
        process.terminate()
        process.wait(WITHIN_S)


def _localized_config(name: str, directory: Path, listens: str) -> str:
    """Return a documented configuration with the test's paths and port."""
    block = (DOCUMENTED / name).read_text(encoding="utf-8")
    for documented, replacement in (
        ("listen 443 ssl;", listens),
        ("/srv/aulario-web/", f"{directory}/"),
        ("/etc/nginx/", f"{directory}/"),
    ):
        assert documented in block
        block = block.replace(documented, replacement)
    return block
