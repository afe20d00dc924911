"""Measure a web interface's memory, and open an operator's page, while thousands of HTTPS connections are idle."""

import re
import resource
import socket
import time
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from ops.config.directory import read_process_ids
from ops.config.web_address import local_web_interface
from ops.lab.scratch_directory import find_free_base_port
from tests.certificates import client_context, write_certificate
from tests.process.running_cluster import aulario, cluster
from tests.web.client import Client

HOST = "127.0.0.2"
HEADERS = f"HTTP/1.1\r\nHost: {HOST}\r\nSec-Fetch-Site: same-origin\r\n"
REQUESTS = (
    None,  # no TLS handshake
    "",
    f"GET /entrar {HEADERS}",
    f"GET /readyz {HEADERS}\r\n",
    f"POST /entrar {HEADERS}Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 100\r\n\r\nc=",
)


def create_cluster(directory: Path) -> None:
    aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port())
    write_certificate(directory, HOST)
    with (directory / "aulario.toml").open("a") as file:
        file.write('[web]\ncertificate = "rooms.pem"\nkey = "rooms.key"\n')


@click.command(help=__doc__)
@click.option("--connections", default=5_000, show_default=True)
def main(connections: int) -> None:
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    with ExitStack() as stack:
        directory = Path(stack.enter_context(TemporaryDirectory())) / "c"
        resource.setrlimit(resource.RLIMIT_NOFILE, (1_024, hard_limit))
        create_cluster(directory)
        running = stack.enter_context(cluster(directory, "--web-listen", HOST, pages=True))
        interface = local_web_interface(running.config)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
        process = Path(f"/proc/{read_process_ids(directory)['web']}")
        operator, tls = Client(interface.url, "en"), client_context()
        link = aulario("web", "link", "--dir", directory).stdout.strip()
        operator.sign_in(link)

        began_s = time.monotonic()
        for number in range(connections):
            connection = stack.enter_context(socket.create_connection((HOST, interface.port), 60))
            if (request := REQUESTS[number % len(REQUESTS)]) is not None:
                stack.enter_context(tls.wrap_socket(connection, server_hostname=HOST)).sendall(request.encode())
        click.echo(f"opened {connections} connections in {time.monotonic() - began_s:.0f} s")
        click.echo(f"open files: {len(list((process / 'fd').iterdir()))}")
        click.echo(f"status of People: {operator.get('/sistema/accesos').status}")
        peak_kb = int(re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text())[0])
        click.echo(f"peak memory: {peak_kb * 1_024 / 1e6:.0f} MB")
        click.echo(f"log: {(directory / 'logs/web.log').stat().st_size} bytes")


if __name__ == "__main__":
    main()
