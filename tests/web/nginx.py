"""A real nginx in front of the pages, with the configurations in docs/nginx."""

import grp
import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from nodes.process.parent_death import die_with_parent
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.unit.ops.command import REPOSITORY

HOST: Final = "rooms.example.edu"
DOCUMENTED: Final = REPOSITORY / "docs/nginx"
CACHE_DIRECTORY: Final = "/var/cache/nginx-aulario"
NOBODYS_GROUP: Final = 65534
PASSWORDS: Final = b"".join("josé:{PLAIN}secret\n".encode(encoding) for encoding in ("utf-8", "latin-1"))
CONFIGURATION: Final = """
daemon off;
pid nginx.pid;
error_log nginx.log;
events { worker_connections %d; }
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
        add_header X-Auth-Request-Email $cookie_name always;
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
        """The Chromium option that resolves the host name and default ports to this nginx, and no other name."""
        rules = (
            f"MAP {HOST}:{default_port} 127.0.0.1:{port}"
            for default_port, port in ((443, self.service), (80, self.plain))
        )
        others = [f"MAP {HOST} 127.0.0.1", "MAP * ~NOTFOUND", "EXCLUDE 127.0.0.1"]
        return f"--host-resolver-rules={','.join([*rules, *others])}"


@contextmanager
def nginx(directory: Path, sign_in_port: int | None = None) -> Iterator[Addresses]:
    """Run nginx as a proxy for `directory/web.sock`. It runs as nobody if the tests run as root.

    Without `sign_in_port`, it uses the fake sign-in service.
    """
    create_certificate(directory / "rooms", HOST)
    (directory / "rooms.htpasswd").write_bytes(PASSWORDS)
    base = find_free_base_port(4)
    ports, sign_in = Addresses(base, base + 1, base + 2), base + 3
    listens = f"listen 127.0.0.1:{ports.service} ssl; listen 127.0.0.1:{ports.plain};"
    paths = {"/srv/aulario-web/": f"{directory}/", "/etc/nginx/": f"{directory}/"}
    service = {"listen 443 ssl;": listens, "127.0.0.1:4180": f"127.0.0.1:{sign_in_port or sign_in}"}
    passwords = {"listen 443 ssl;": f"listen 127.0.0.1:{ports.passwords} ssl;"}
    servers = [
        SIGN_IN_SERVICE % sign_in,
        documented_config("sign-in-service.conf", paths | service),
        documented_config("passwords.conf", paths | passwords),
    ]
    user = f"nobody {grp.getgrgid(NOBODYS_GROUP).gr_name}" if os.geteuid() == 0 else None
    process = start_nginx(directory, "".join(servers), user)
    try:
        yield ports
    finally:
        process.terminate()
        process.wait(WITHIN_S)


def start_nginx(directory: Path, servers: str, user: str | None, connections: int = 512) -> subprocess.Popen[bytes]:
    """Start nginx in a process group of its own, with its files in `directory`, and wait until it listens."""
    servers = servers.replace(CACHE_DIRECTORY, str(directory / "nginx-cache"))
    (directory / "nginx.conf").write_text(CONFIGURATION % (connections, servers))
    process = subprocess.Popen(
        [
            _find_program("nginx"),
            "-p",
            directory,
            "-e",
            "nginx.log",
            "-c",
            "nginx.conf",
            "-g",
            f"user {user};" if user else "",
        ],
        preexec_fn=partial(die_with_parent, os.getpid()),
        process_group=0,
    )
    wait_for(lambda: (directory / "nginx.pid").exists() or process.poll(), "an nginx that listens")
    assert process.poll() is None, (directory / "nginx.log").read_text()
    return process


def create_certificate(path: Path, name: str, authority: Path | None = None) -> None:
    """Write `path`.crt and `path`.key. The certificate is self-signed, unless `authority` is the path of another."""
    command = [_find_program("openssl"), "req", "-x509", "-nodes", "-subj", f"/CN={name}"]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-keyout", f"{path}.key", "-out", f"{path}.crt"]
    if authority is not None:
        command += ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key"]
    subprocess.run(command, check=True, capture_output=True)


def documented_config(name: str, replacements: Mapping[str, str]) -> str:
    """Return a configuration in docs/nginx with the test's paths and addresses."""
    block = (DOCUMENTED / name).read_text(encoding="utf-8")
    for documented, replacement in replacements.items():
        assert documented in block
        block = block.replace(documented, replacement)
    return block


def _find_program(name: str) -> str:
    program = shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if program is None:
        pytest.skip(f"there is no {name} on this host: apt-get install nginx-light openssl")
    return program
