"""The wheel includes the templates, texts, scripts and manual of the web interface."""

import os
import pty
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.request import Request, urlopen

from ops.lab.scratch_directory import find_free_base_port
from tests.bench.page_reader import signed_in
from tests.packaging.environments import Environment
from tests.waiting import WITHIN_S


@contextmanager
def web(installed: Environment, reader: int, stdout: int) -> Iterator[str]:
    """Run the web server, and yield the address that it prints to `stdout`."""
    with (
        open(reader, encoding="utf-8") as printed,
        subprocess.Popen(
            [installed.directory / "bin/aulario", "web", "--dir", "pages"],
            cwd=installed.home,
            env=installed.environ,
            stdout=stdout,
            stderr=subprocess.PIPE,
            text=True,
        ) as pages,
    ):
        os.close(stdout)
        try:
            line = printed.readline()
            assert line.startswith("rooms: http"), pages.communicate()[1]
            yield line.removeprefix("rooms: ").strip()
        finally:
            pages.terminate()
    assert pages.returncode == 0


def test_installed_package_serves_the_web_pages(from_wheel: Environment) -> None:
    process = from_wheel.run("aulario", "init", "--dir", "pages", "--base-port", find_free_base_port())
    assert process.returncode == 0, process.stderr
    with web(from_wheel, *pty.openpty()) as link:
        cookie, _ = signed_in(link)
        for file in ("static/live.js", "static/rooms/campus.js", "static/rooms/rooms.css"):
            fetch(link, file)
        assert b'<img src="/ayuda/pictures/week.webp"' in fetch(link, "ayuda", cookie)
        assert fetch(link, "ayuda/pictures/week.webp", cookie).startswith(b"RIFF")
    with web(from_wheel, *os.pipe()) as printed:
        assert "#" not in printed, "only a terminal gets an address that signs in"
        assert "aulario web link --dir" in printed
        fetch(printed, "status")


def fetch(printed: str, file: str, cookie: str = "") -> bytes:
    """Fetch a file from the web server. Raises an error if it is missing or too slow."""
    request = Request(f"{printed.partition('entrar')[0]}{file}", headers={"Cookie": cookie})
    with urlopen(request, timeout=WITHIN_S) as response:
        return response.read()
