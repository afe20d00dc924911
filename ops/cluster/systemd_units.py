"""Generate the systemd units that `aulario join` and `aulario init` write for the processes on this machine."""

import os
import re
import shlex
import sys
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from es.atomic_files import create_directory, write_file
from nodes.config.cluster import ClusterConfig
from nodes.config.web_interfaces import web_interface

STOP_TIMEOUT_S: Final = 90
"""systemd's default. The units add the time for a handover, which precedes the exit of a primary."""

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
SyslogIdentifier=%N
Restart=on-failure
RestartPreventExitStatus=1 2 4
RestartForceExitStatus=SIGHUP
RestartSec=5
OOMPolicy=continue
TimeoutStartSec=infinity
TimeoutStopSec={stop_timeout_s:.0f}
{watchdog}# Enough for a server, or for 39 faculties in one process: n faculties need 832 * n + 257 open files.
LimitNOFILE=32768

{sandbox}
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
SyslogIdentifier=%N

{sandbox}"""
SANDBOX: Final = """\
ProtectSystem=strict
ProtectHome=read-only
ReadWritePaths={paths}
{temporary_files}
CapabilityBoundingSet={capabilities}
AmbientCapabilities={capabilities}
NoNewPrivileges=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
LockPersonality=yes
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
# ZeroMQ lists the network interfaces through netlink.
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
SystemCallArchitectures=native
SystemCallFilter=@system-service
SystemCallErrorNumber=EPERM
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
    create_directory(directory / "systemd")
    paths = []
    for unit in build_units(config, directory):
        path = directory / "systemd" / unit.name
        write_file(path, unit.text)
        paths.append(path)
    return paths


def describe_installation(paths: Sequence[Path]) -> str:
    """Return the commands that install and start the units at `paths`."""
    if not paths:
        return "no units were written, because no process has its data on this machine"
    names = [path.name for path in paths if path.name != "aulario-backup.service"]  # its timer starts it
    return (
        "next: install and start the units:\n"
        f"  sudo cp -r {shlex.quote(str(paths[0].parent))}/. /etc/systemd/system\n"  # only root may be able to list it
        f"  sudo systemctl enable --now {' '.join(names)}"
    )


def build_units(config: ClusterConfig, directory: Path) -> Iterator[SystemdUnit]:
    """Yield the units for the processes whose data is on this machine. They run as the owner of `directory`."""
    user = directory.owner()
    own_paths = [directory, *(path for _, path in config.directories())]
    default_sandbox = _build_sandbox(own_paths)

    def exec_start_line(*arguments: str) -> str:
        return " ".join(map(_quote_for_systemd, (*_executable_arguments(), *arguments, "--dir", str(directory))))

    def build_service_unit(
        name: str, description: str, *arguments: str, type_: str = "notify", sandbox: str = default_sandbox
    ) -> SystemdUnit:
        watchdog = "WatchdogSec=30\n" if type_ == "notify" else ""
        log_option = "" if name == "web" else " --log-text"  # the web interface never logs JSON
        text = SERVICE.format(
            what=description,
            type=type_,
            user=user,
            command=exec_start_line(*arguments) + log_option,
            stop_timeout_s=STOP_TIMEOUT_S + config.timing.handover_wait_s,
            watchdog=watchdog,
            sandbox=sandbox,
        )
        return SystemdUnit(f"aulario-{name}.service", text)

    servers = [server for server in config.servers if server.data.exists()]
    for server in servers:
        yield build_service_unit(f"server-{server.name}", f"server {server.name}", "server", server.name)
    if config.witness.data.exists():
        yield build_service_unit("witness", "witness", "witness")
    if faculties := [str(faculty.id) for faculty in config.faculties if faculty.data.exists()]:
        yield build_service_unit("faculties", "faculties", "faculty", *faculties)
    if web_servers := [server for server in servers if server.has_web_interface]:
        interface = web_interface(config, web_servers[0])
        socket_paths = [] if interface.socket is None else [interface.socket.parent]
        sandbox = _build_sandbox(own_paths + socket_paths, "CAP_NET_BIND_SERVICE" if interface.port < 1024 else "")
        yield build_service_unit("web", "pages", "web", type_="exec", sandbox=sandbox)

        target = directory.with_name(f"{directory.name}-backup")
        # The first backup creates the target, which may also be a link to another disk.
        sandbox = _build_sandbox([target, *own_paths, target.parent])
        command = exec_start_line("backup", str(target))
        yield SystemdUnit("aulario-backup.service", BACKUP.format(user=user, command=command, sandbox=sandbox))
        yield SystemdUnit("aulario-backup.timer", TIMER)


def _build_sandbox(writable_paths: Iterable[Path], capabilities: str = "") -> str:
    paths: list[Path] = []
    for path in map(Path.resolve, writable_paths):
        # ReadWritePaths has no escape for control characters.
        printable = next(each for each in (path, *path.parents) if str(each).isprintable())
        if not any(printable.is_relative_to(earlier) for earlier in paths):
            paths.append(printable)
    is_in_tmp = any(path.is_relative_to("/tmp") or path.is_relative_to("/var/tmp") for path in paths)
    return SANDBOX.format(
        # With "-", a path may be missing. Unlike in a command, "$" is not special.
        paths=" ".join(_quote_for_systemd(f"-{path}").replace("$$", "$") for path in paths),
        temporary_files="ReadWritePaths=/tmp" if is_in_tmp else "PrivateTmp=yes",
        capabilities=capabilities,
    )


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
    printable = (char if char.isprintable() else _hex_escape(char) for char in escaped)
    return f'"{"".join(printable)}"'


def _hex_escape(char: str) -> str:
    return "".join(f"\\x{byte:02x}" for byte in os.fsencode(char))
