"""`aulario up`: run a whole cluster, or the processes of a joined machine, in the foreground."""

import os
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from es.limits import MEMBERS_MAX
from nodes.config.cluster import BOTH, CHAT, PATTERNS, PROFILES, ROOMS, SECURITY, SERVERS_MIN, ClusterConfig
from nodes.config.file import unused_profile_warning
from nodes.keys.key_file import KeysError
from nodes.process.interrupts import interrupt_on_signals
from nodes.process.parent_death import die_with_parent
from nodes.process.service import is_journal
from nodes.replication.status_client import fetch_status
from nodes.rooms.principals import OPERATOR
from ops.cluster.launcher import READY_WITHIN_S, RunningCluster, running_cluster
from ops.cluster.listen_address import IpAddress, is_exposed
from ops.cluster.sign_in_codes import sign_in_link_command
from ops.cluster.status_polling import fetch_cluster_status as observe_cluster
from ops.cluster.supervisor import READY_POLL_S
from ops.commands.cluster.listen_option import listen_option
from ops.commands.cluster.metrics import exposed_metrics_warning
from ops.commands.cluster.prometheus import PROGRAM, find_prometheus, is_ready, prometheus_url
from ops.commands.rooms.options.import_files import load_faculty_names, room_list_options
from ops.commands.terminal.exit_codes import StdoutWriteFailed
from ops.commands.terminal.options import FILE_THERE, directory_option, parent_option
from ops.commands.terminal.output import output_option, print_json
from ops.commands.web.command import create_sign_in_link, exposed_web_warning
from ops.config.catalog_file import (
    catalog_encoding_note,
    cell_format_note,
    describe_reserved_rooms_column,
    format_catalog_csv,
)
from ops.config.directory import (
    config_in_force,
    config_path,
    is_cluster_directory,
    load_next_start_config,
    prepare_cluster,
)
from ops.config.machines import machine_of_directory
from ops.config.sample_faculties import is_sample_faculty
from ops.config.time_zone import set_display_zone, set_logged_zone
from ops.config.web_address import local_web_interface
from ops.errors import OperationError
from ops.launch.console import print_ready_cluster, print_started_machine, warn
from ops.launch.event_monitor import EventMonitor
from ops.services.logged_settings import fetch_logged_settings
from ops.services.server_requests import send_directory_change
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
lazy from ops.chat.launcher import initialize_chat, start_chat
lazy from ops.chat.lock_standby import LockServiceStandby
lazy from ops.commands.rooms.terms.initial_rooms import read_initial_rooms, require_same_rooms

TURN_S = 0.1
WEB = "web"
METRICS = "metrics"


@click.command()
@directory_option
@click.option(
    "--servers", type=click.IntRange(SERVERS_MIN, MEMBERS_MAX), help="Number of servers in a new cluster (default: 2)."
)
@click.option(
    "--base-port",
    type=int,
    help="Use the 200 ports that start here instead of the default ones. A new chat (--chat) uses the 200 after those.",
)
@click.option("--security", type=click.Choice(SECURITY), help="How peers authenticate (default: as configured).")
@click.option("--faculties", type=click.IntRange(0), help="How many faculties to run (default: as configured, 10).")
@click.option(
    "--pattern",
    type=click.Choice((*PATTERNS, BOTH)),
    help="Messaging pattern (default: as configured, async). both: async for odd faculty ids, lbb for even ones.",
)
@click.option("--full-exchange", is_flag=True, help="Make async faculties wait for each proposal before accepting it.")
@click.option("--profile", type=click.Choice(list(PROFILES)), help="Timeouts; use slow on machines that pause.")
@click.option("--apart", is_flag=True, help="Run each faculty in a separate process.")
@click.option("--restart", is_flag=True, help="Restart processes that die.")
@click.option("--observe", is_flag=True, help="Also run Prometheus; it stops with the cluster.")
@listen_option("--metrics-listen", "Serve all metrics on this IP address for another Prometheus; see aulario metrics.")
@click.option("--engine", is_flag=True, help="Keep the log in a local NATS server instead of using a witness.")
@click.option("--no-web", is_flag=True, help="Do not start the web interface.")
@listen_option("--web-listen", "Let the web interface also listen on this IP address; see aulario web --help.")
@click.option("--chat/--no-chat", default=None, help="Also run the group messenger; see aulario chat.")
@click.option("--guests", is_flag=True, help="With --chat: create four sample users.")
@click.option(
    "--rooms",
    "file",
    type=FILE_THERE,
    metavar="FILE",
    help="Load rooms from a CSV file or spreadsheet instead of the sample rooms.",
)
@room_list_options
@parent_option
@output_option(TABLE, JSON)
def up(
    directory: Path,
    servers: int | None,
    base_port: int | None,
    security: str | None,
    faculties: int | None,
    pattern: str | None,
    full_exchange: bool,
    profile: str | None,
    apart: bool,
    restart: bool,
    observe: bool,
    metrics_listen: IpAddress | None,
    engine: bool,
    no_web: bool,
    web_listen: IpAddress | None,
    chat: bool | None,
    guests: bool,
    file: Path | None,
    parent: int | None,
    output: str,
    **read_options: Any,
) -> None:
    """Run servers, witness and faculties as separate processes, until Ctrl-C. The faculties share processes.

    When the cluster is ready, its addresses are printed, followed by a link to the web interface. Running the command
    again on the same directory resumes from the stored state. Ports, security, faculties, patterns, timings, rooms and
    the chat are remembered from the first start unless given again; --apart, --restart, --observe, --metrics-listen,
    --no-web and --web-listen apply to one run only.

    On a machine set up by aulario join, only that machine's processes run, and the others may start later.

    While the cluster runs, a line on stderr reports each change of primary, a lost or restored copy of the log, an
    alert such as a shortage of rooms, and five seconds without a primary.

    After Ctrl-C or SIGTERM the exit code is 0, or 130 if the cluster was not ready yet. If all processes
    exit, it is the exit code of the last one.

    If a server or faculty cannot start because of its data (a damaged log, an outdated copy), the others
    still start if min_copies allows it, and the remedy is printed to stderr.

    With --restart, a process that dies is restarted after a second. The delay grows if it keeps dying,
    up to half a minute. A process that exits because of invalid configuration (exit code 2) or a log
    that cannot be trusted (4) is not restarted. A start that takes over a minute is reported, and does not fail.

    \b
    Examples:
      aulario up --dir cluster
      aulario up --dir cluster --servers 3
      aulario up --dir cluster --base-port 20000 --faculties 2 --restart -o json
      aulario up --dir cluster --rooms rooms.xlsx
      aulario up --dir cluster --observe
      aulario up --dir cluster --engine
      aulario up --dir campus --chat --guests
    """
    if chat is None:
        chat = is_cluster_directory(directory.absolute() / CHAT)
    _check_options(
        chat=chat, guests=guests, no_web=no_web, web_listen=web_listen, observe=observe, metrics_listen=metrics_listen
    )
    if file is None and any(read_options.values()):
        raise click.UsageError("options for reading a room list require --rooms")
    if parent is not None:
        die_with_parent(parent)
    overrides = {"security": security, "timing.profile": profile}
    config = _prepare_cluster_with_rooms(
        directory,
        file,
        read_options,
        quiet=output == JSON,
        faculties=faculties,
        servers=servers,
        base_port=base_port,
        pattern=pattern,
        engine=engine,
        one_round_trip=not full_exchange,
        overrides={key: value for key, value in overrides.items() if value is not None},
    )
    if engine and config.engine is None:
        raise click.UsageError(f"--engine is for a new cluster, and the one in {directory} has a witness")
    machine = machine_of_directory(directory, load_next_start_config(directory.absolute()))
    if machine is not None and (base_port is not None or faculties is not None):
        raise click.UsageError("--base-port and --faculties cannot be used on a joined machine; edit aulario.toml")
    _warn_of_configuration(directory, config, has_profile_option=profile is not None)
    if observe:
        find_prometheus()
    if faculties is not None:
        _warn_of_omitted_faculties(directory, config)
    interrupt_on_signals()
    has_web = config.application == ROOMS and not no_web and (machine is None or machine.has_web_interface)
    preload = ["ops.web.process"] if has_web else []
    with running_cluster(
        directory, config, whole=False, shared=not apart, preload=preload, on_slow_start=warn if restart else None
    ) as cluster:
        for name in cluster.failed_processes:
            _report_exit(cluster, name, restart=restart)
        _start_optional_services(
            cluster, directory, metrics_listen, chat=chat, observe=observe, restart=restart, web=has_web
        )
        if config.application == ROOMS:
            _adopt_logged_settings(config, may_activate=machine is None)
            cluster.ready["term"] = _term_status(config)
        if has_web:
            start_web(cluster, directory, web_listen, keep_waiting=restart)
        if chat:
            cluster.ready[CHAT] = _await_chat_status(cluster, directory, web_listen, guests=guests)
        set_display_zone(config.time_zone)
        monitors = _create_event_monitors(cluster, directory)
        with suppress(KeyboardInterrupt):
            _announce_ready(cluster, directory, output)
            supervise(cluster, directory, monitors, restart=restart)


def _check_options(
    *,
    chat: bool,
    guests: bool,
    no_web: bool,
    web_listen: IpAddress | None,
    observe: bool,
    metrics_listen: IpAddress | None,
) -> None:
    """Raise UsageError for options that contradict each other."""
    if guests and not chat:
        raise click.UsageError("--guests requires --chat")
    if no_web and web_listen is not None:
        raise click.UsageError("give either --no-web or --web-listen")
    if observe and metrics_listen is not None:
        raise click.UsageError("give either --observe or --metrics-listen; they use the same port")


def _prepare_cluster_with_rooms(
    directory: Path,
    file: Path | None,
    read_options: dict[str, Any],
    *,
    quiet: bool,
    faculties: int | None,
    **options: Any,
) -> ClusterConfig:
    """Create or open the cluster. If `file` is given, the cluster must be new or already have the file's rooms."""
    if file is None:
        return prepare_cluster(directory, faculties=faculties, **options)
    room_import = read_initial_rooms(file, read_options, load_faculty_names(directory, number=faculties), quiet=quiet)
    config = prepare_cluster(directory, faculties=faculties, rooms=format_catalog_csv(room_import.rooms), **options)
    require_same_rooms(config, room_import, file, directory)
    return config


def _warn_of_configuration(directory: Path, config: ClusterConfig, *, has_profile_option: bool) -> None:
    """Warn of settings and catalog cells that may not have the effect that the user expects."""
    unused_profile = (
        None if has_profile_option else unused_profile_warning(config_path(directory.absolute()), os.environ)
    )
    catalog_notes = describe_reserved_rooms_column(config), cell_format_note(config), catalog_encoding_note(config)
    for note in filter(None, (*catalog_notes, unused_profile)):
        warn(note)


def _warn_of_omitted_faculties(directory: Path, config: ClusterConfig) -> None:
    """Warn if `--faculties` leaves out faculties of the university."""
    running_names = config.faculty_names()
    stored_names = load_next_start_config(directory.absolute()).faculty_names()
    omitted = [
        name
        for number, name in stored_names.items()
        if number not in running_names and not is_sample_faculty(number, name)
    ]
    if omitted:
        warn(f"--faculties leaves out {printable_text(', '.join(omitted))}; omit the option to run every faculty")


def _start_optional_services(
    cluster: RunningCluster,
    directory: Path,
    metrics_address: IpAddress | None,
    *,
    chat: bool,
    observe: bool,
    restart: bool,
    web: bool,
) -> None:
    """Start the chat, Prometheus and the metrics gateway, as far as they were requested."""
    if chat:
        start_chat(cluster, directory, restart=restart)
    if observe:
        start_prometheus(cluster, directory, chat=chat, web=web)
    if metrics_address is not None:
        start_metrics_gateway(cluster, directory, metrics_address, chat=chat)


def _adopt_logged_settings(config: ClusterConfig, *, may_activate: bool) -> None:
    """Apply the settings in the log, and activate an upgraded cluster whose processes all run here."""
    settings = fetch_logged_settings(config)
    if settings is None:
        return
    config.set_logged_settings(settings)
    set_logged_zone(settings.time_zone)
    for faculty in config.faculties:
        if (name := settings.faculties.get(faculty.id, faculty.name)) != faculty.name:
            warn(printable_text(f"warning: faculty {faculty.id} was added as {name}; give {faculty.name} another id"))
    if may_activate and settings.format_level < NEWEST_LEVEL:
        try:
            send_directory_change(config, FormatLevelRaised(NEWEST_LEVEL), OPERATOR, "activate the cluster")
        except (OperationError, KeysError) as error:
            warn(f"{error}; run `aulario upgrade finish`")


def _term_status(config: ClusterConfig) -> dict[str, Any]:
    """Return the current term's name, and whether it still has the sample rooms."""
    statuses = (fetch_status(server.http) or {} for server in config.servers)
    return {"name": config.current_term, "sample_rooms": any(status.get("sample_rooms") for status in statuses)}


def _await_chat_status(
    cluster: RunningCluster, directory: Path, web_address: IpAddress | None, *, guests: bool
) -> Mapping[str, Any]:
    """Wait for the chat, and return its part of the output of `aulario up`."""
    status = initialize_chat(cluster, directory, guests=guests)
    if not guests and _would_leak_sign_in_links(cluster.config, web_address) and "links" in status:
        return {**status, "links": {}}  # the links belong to guests of an earlier run
    return status


def _announce_ready(cluster: RunningCluster, directory: Path, output: str) -> None:
    """Print the cluster's addresses. The cluster keeps running if stdout cannot be written."""
    try:
        if output == JSON:
            print_json(cluster.ready)
        elif cluster.machine is not None:
            failed = cluster.failed_processes
            servers = tuple(server for server in cluster.machine.servers if f"server-{server.name}" not in failed)
            print_started_machine(cluster.machine._replace(servers=servers), cluster.ready, directory)
        else:
            print_ready_cluster(cluster.ready, directory)
    except StdoutWriteFailed as error:
        warn(f"the ready line was lost: {error}; the cluster runs")


def start_prometheus(cluster: RunningCluster, directory: Path, *, chat: bool, web: bool = True) -> None:
    """Start Prometheus, wait until it has scraped every process, and add its URL to the output of `aulario up`."""
    options = ["--chat"] if chat else []
    if not web:
        options.append("--no-web")
    cluster.supervisor.start({PROGRAM: [PROGRAM, "--dir", str(directory.absolute()), *options]})
    url = prometheus_url(cluster.config)
    waiting_reason = f"Prometheus at {url} does not respond, or has not scraped every process yet"
    cluster.supervisor.await_ready(lambda: None if is_ready(cluster.config) else waiting_reason, READY_WITHIN_S)
    cluster.ready["prometheus"] = {"url": url}


def start_metrics_gateway(cluster: RunningCluster, directory: Path, address: IpAddress, *, chat: bool) -> None:
    """Start the metrics gateway. If it exits, the cluster keeps running and `supervise` reports the reason."""
    if is_exposed(address):
        warn(exposed_metrics_warning(cluster.config, address))
    options = ["--listen", str(address), *(["--chat"] if chat else [])]
    cluster.supervisor.start_auxiliary(METRICS, [METRICS, "--dir", str(directory.absolute()), *options])


def _would_leak_sign_in_links(config: ClusterConfig, web_address: IpAddress | None) -> bool:
    """Return whether a printed sign-in link could reach a log whose readers can use it from another machine."""
    has_https = local_web_interface(config).https_host is not None
    return (has_https or is_exposed(web_address)) and not sys.stdout.isatty()


def start_web(
    cluster: RunningCluster, directory: Path, address: IpAddress | None, *, keep_waiting: bool = False
) -> None:
    """Start the web interface, wait until it responds, and add its link to the output of `aulario up`.

    If it exits first, the cluster keeps running and `supervise` reports the reason.
    """
    supervisor = cluster.supervisor
    interface = local_web_interface(cluster.config)
    if is_exposed(address) and cluster.config.web.certificate is None:
        warn(exposed_web_warning(cluster.config, address))
    options = [] if address is None else ["--listen", str(address)]
    try:
        supervisor.start_auxiliary(WEB, [WEB, "--dir", str(directory.absolute()), *options])
        deadline_s = time.monotonic() + READY_WITHIN_S
        while (fetch_status(interface.url) or {}).get("pid") != supervisor.pids()[WEB]:
            if not supervisor.is_process_running(WEB):
                return
            if time.monotonic() > deadline_s:
                if not keep_waiting or supervisor.has_unreported_exit():  # nothing is restarted during this wait
                    raise TimeoutError(f"{interface.url} does not answer yet")
                warn(f"still waiting for the web interface at {interface.url}")
                deadline_s = time.monotonic() + READY_WITHIN_S
            time.sleep(READY_POLL_S)
        # Other users may be able to read the journal.
        if is_journal(1) or _would_leak_sign_in_links(cluster.config, address):
            cluster.ready[WEB] = {"url": f"{interface.browser_url}/entrar"}
            warn(f"`{sign_in_link_command(directory.absolute())}` prints a sign-in link")
        else:
            cluster.ready[WEB] = {"url": create_sign_in_link(directory.absolute(), cluster.config)}
    except OSError as error:
        warn(f"could not create a link to the web interface: {error}; run `{sign_in_link_command(directory)}`")


def _create_event_monitors(cluster: RunningCluster, directory: Path) -> list[EventMonitor]:
    """Return a monitor for the cluster, and one for its chat, whose own `aulario up` prints only to a log file."""
    monitors = [EventMonitor(cluster.ready)]
    if CHAT in cluster.ready and "trouble" not in cluster.ready[CHAT]:
        chat_config = config_in_force(directory.absolute() / CHAT)
        monitors.append(EventMonitor(observe_cluster(chat_config), prefix=f"{CHAT}: "))
    return monitors


def supervise(
    cluster: RunningCluster,
    directory: Path,
    monitors: Sequence[EventMonitor],
    *,
    restart: bool,
    on_turn: Callable[[], None] = lambda: None,
) -> None:
    """Supervise the processes until Ctrl-C, and call `on_turn` several times a second.

    If all processes exit permanently, raise OperationError with the last exit code.
    """
    supervisor = cluster.supervisor
    refused: list[str] = []
    standby = _create_lock_service_standby(cluster, directory)
    while True:
        exited = supervisor.poll_exited()
        if standby is not None and (replaced := standby.fail_over_if_needed(exited)):
            warn(replaced)
            exited = [name for name in exited if name in supervisor.pids()]
        for name in exited:
            _report_exit(cluster, name, restart=restart)
        if exited and supervisor.have_all_exited(restarts=restart):
            raise OperationError("every process of the cluster has ended", supervisor.exit_error(exited[-1]).kind)
        if restart:
            previously_refused = refused
            refused = supervisor.restart_due_processes()
            for message in refused:
                if message not in previously_refused:
                    warn(f"{message}; trying again")
        for monitor in monitors:
            monitor.poll_and_print()
        on_turn()
        time.sleep(TURN_S)


def _create_lock_service_standby(cluster: RunningCluster, directory: Path) -> LockServiceStandby | None:
    """Return the failover controller for a chat's lock service, or None for other clusters."""
    if cluster.config.application != CHAT:
        return None
    return LockServiceStandby(cluster, directory)


def _report_exit(cluster: RunningCluster, name: str, *, restart: bool) -> None:
    """Report why a process exited, and whether it will be restarted or how to restart it."""
    pause_s = cluster.supervisor.restart_delay_s(name)
    if pause_s is None:
        consequence = "it will not be restarted; fix the cause and start it again" if restart else ""
    elif restart:
        consequence = f"restarting it in {pause_s:g} s"
    else:
        consequence = f"to start it again run `{cluster.supervisor.command_line(name)}`"
    warn("; ".join([str(cluster.supervisor.exit_error(name)), *filter(None, [consequence])]))
