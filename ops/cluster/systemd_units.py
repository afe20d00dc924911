"""Generate the systemd units that `aulario join` and `aulario init` write for the processes on this machine."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.config.directory import write_file_atomically

SERVICE: Final = """\
[Unit]
Description=Aulario {what}
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type={type}
User={user}
ExecStart={command}
Restart=on-failure
RestartPreventExitStatus=1 2 4
RestartSec=5
OOMPolicy=continue
TimeoutStartSec=infinity
{watchdog}# Enough for a server, or for 39 faculties in one process: n faculties need 832 * n + 257 open files.
LimitNOFILE=32768

[Install]
WantedBy=multi-user.target
"""
"""The service unit template. Exit statuses 1, 2 and 4 need operator action, so they prevent a restart."""

BACKUP: Final = """\
[Unit]
Description=Aulario backup

[Service]
Type=oneshot
User={user}
ExecStart={command}
"""
TIMER: Final = """\
[Unit]
Description=Aulario backup every night

[Timer]
OnCalendar=*-*-* 03:00
Persistent=true

[Install]
WantedBy=timers.target
"""


class SystemdUnit(NamedTuple):
    """The name and content of a systemd unit file."""

    name: str
    text: str


def write_units(config: ClusterConfig, directory: Path) -> list[Path]:
    """Write the units for this machine's processes to `directory`/systemd, and return their paths."""
    (directory / "systemd").mkdir(exist_ok=True)
    paths = []
    for unit in build_units(config, directory):
        path = directory / "systemd" / unit.name
        write_file_atomically(path, unit.text)
        paths.append(path)
    return paths


def build_units(config: ClusterConfig, directory: Path) -> Iterator[SystemdUnit]:
    """Yield the units for the processes whose data is on this machine. They run as the owner of `directory`."""
    user = directory.owner()

    def exec_start_line(*arguments: str) -> str:
        return " ".join(map(_quote_for_systemd, (*_executable_arguments(), *arguments, "--dir", str(directory))))

    def build_service_unit(name: str, description: str, *arguments: str, type_: str = "notify") -> SystemdUnit:
        watchdog = "WatchdogSec=30\n" if type_ == "notify" else ""
        text = SERVICE.format(
            what=description, type=type_, user=user, command=exec_start_line(*arguments), watchdog=watchdog
        )
        return SystemdUnit(f"aulario-{name}.service", text)

    servers = [server for server in config.servers if server.data.exists()]
    for server in servers:
        yield build_service_unit(f"server-{server.name}", f"server {server.name}", "server", server.name)
    if config.witness.data.exists():
        yield build_service_unit("witness", "witness", "witness")
    if faculties := [str(faculty.id) for faculty in config.faculties if faculty.data.exists()]:
        yield build_service_unit("faculties", "faculties", "faculty", *faculties)
    if servers:
        yield build_service_unit("web", "pages", "web", type_="exec")
        target = str(directory.with_name(f"{directory.name}-backup"))
        yield SystemdUnit("aulario-backup.service", BACKUP.format(user=user, command=exec_start_line("backup", target)))
        yield SystemdUnit("aulario-backup.timer", TIMER)


def _executable_arguments() -> list[str]:
    """Return the `ExecStart` arguments that run this installation of Aulario."""
    script = Path(sys.argv[0]).absolute()
    program = [sys.executable, "-m", "aulario"] if script.suffix == ".py" else [str(script)]
    if re.search(r"""['"\\$]""", program[0]) or not program[0].isprintable():
        # systemd rejects or misreads these characters in the path of an executable, however they are quoted.
        return ["/bin/sh", "-c", 'exec "$0" "$@"', *program]
    return program


def _quote_for_systemd(argument: str) -> str:
    """Quote an argument for `ExecStart`; see "Quoting" in systemd.syntax(7)."""
    if re.fullmatch(r"[\w/.:+=-]+", argument):
        return argument
    escaped = argument.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%").replace("$", "$$")
    printable = (
        char if char.isprintable() else "".join(f"\\x{byte:02x}" for byte in os.fsencode(char)) for char in escaped
    )
    return f'"{"".join(printable)}"'
