"""`aulario up`: a whole cluster on this host, in the foreground."""

from __future__ import annotations

import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from es.limits import MEMBERS_MAX
from nodes.config.cluster import BOTH, CHAT, PATTERNS, PROFILES, ROOMS, SECURITY, SERVERS_MIN
from nodes.process.parent import die_with_parent
from nodes.rooms.catalog_file import catalog_text
from ops.cluster.directory import is_cluster, prepare
from ops.cluster.observe import fetch_status
from ops.cluster.prometheus.command import PROGRAM, grafana_command, is_ready, observed_url, program_path
from ops.cluster.running import (
    READY_WITHIN_S,
    RunningCluster,
    interrupt_on_signals,
    process_command,
    running_cluster,
)
from ops.rooms.first_rooms import first_rooms, refuse_others
from ops.rooms.list_files import faculties_of, room_list_options
from ops.terminal.exits import OutputLost, Stopped
from ops.terminal.options import FILE_THERE, directory_option, parent_option, pasteable_command, pasteable_option
from ops.terminal.output import JSON, TABLE, count, output_option, print_json
from ops.web.command import is_in_journal, link_command, new_link, page_url

if TYPE_CHECKING:
    from ops.chat.standby import Standby

TURN_S = 0.1
WEB = "web"
PAGES_WITHIN_S = 20.0


@click.command()
@directory_option
@click.option("--servers", type=click.IntRange(SERVERS_MIN, MEMBERS_MAX),
              help="How many servers a new cluster gets (default: 2).")  # fmt: skip
@click.option("--base-port", type=int, help="Use the ports from here to 199 above instead of the usual ones.")
@click.option("--security", type=click.Choice(SECURITY), help="How peers are known (default: as configured).")
@click.option("--faculties", type=click.IntRange(0), help="How many faculties to run (default: as configured, 10).")
@click.option("--pattern", type=click.Choice((*PATTERNS, BOTH)),
              help="For every faculty (default: as configured, async). both: odd ids async, even ids lbb.")  # fmt: skip
@click.option("--profile", type=click.Choice(list(PROFILES)), help="Timings: slow suits machines that pause.")
@click.option("--apart", is_flag=True, help="Run every faculty as a process of its own.")
@click.option("--restart", is_flag=True, help="Bring back a process that died.")
@click.option("--observe", is_flag=True, help="Run a Prometheus beside it; it ends with the cluster.")
@click.option("--engine", is_flag=True, help="Try a NATS server that holds the log, instead of a witness.")
@click.option("--no-web", is_flag=True, help="Serve no pages.")
@click.option("--chat/--no-chat", default=None, help="Run messages for groups beside it: see aulario chat.")
@click.option("--guests", is_flag=True, help="With --chat: make four people to try it with.")
@click.option("--rooms", "file", type=FILE_THERE, metavar="FILE",
              help="Begin with the rooms of a CSV file or spreadsheet, not with sample rooms.")  # fmt: skip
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
    profile: str | None,
    apart: bool,
    restart: bool,
    observe: bool,
    engine: bool,
    no_web: bool,
    chat: bool | None,
    guests: bool,
    file: Path | None,
    parent: int | None,
    output: str,
    **reading: Any,
) -> None:
    """Run servers, witness and faculties as separate processes, until Ctrl-C. The faculties share one.

    When all are ready one line says where they are, and the last one is an address that opens the
    rooms in a browser on this host. Run again on the same directory it continues from the state that is
    there, with the options of the first start unless others are given: ports, security, faculties, patterns,
    timings, rooms and messages. --apart, --restart, --observe and --no-web hold for one start.

    Stopped with Ctrl-C or SIGTERM once it was ready it ends with exit code 0, before with 130; if every
    process has ended, with the code of the last one.

    A server or a faculty whose own data keep it from running (a damaged log, an old copy) is no
    reason to keep the others down: stderr says what to do about it.

    With --restart a process that dies is started again after a second; one that dies again
    and again waits longer each time, half a minute at most. One that says that its
    configuration is wrong (exit code 2) or its log not to be trusted (4) is left down.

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
        chat = is_cluster(directory.absolute() / CHAT)
    if guests and not chat:
        raise click.UsageError("--guests are people of a chat: give --chat, too")
    if file is None and any(reading.values()):
        raise click.UsageError("what says how to read a list needs one: give --rooms, too")
    if parent is not None:
        die_with_parent(parent)
    found = None
    if file is not None:
        found = first_rooms(file, reading, faculties_of(directory, number=faculties), quiet=output == JSON)
    overrides = {"security": security, "timing.profile": profile}
    config = prepare(
        directory,
        servers=servers,
        base_port=base_port,
        faculties=faculties,
        pattern=pattern,
        rooms=None if found is None else catalog_text(found.rooms),
        engine=engine,
        overrides={key: value for key, value in overrides.items() if value is not None},
    )
    if found is not None and file is not None:
        refuse_others(config, found, file, directory)
    if engine and config.engine is None:
        raise click.UsageError(f"--engine is for a new cluster, and the one in {directory} has a witness")
    if observe:
        program_path()
    interrupt_on_signals()
    with running_cluster(directory, config, whole=False, shared=not apart) as cluster:
        for name in cluster.absent:
            _say_ended(cluster, name, directory, restart=restart)
        if chat:
            from ops.chat.beside import found_chat, start_chat

            start_chat(cluster, directory, restart=restart)
        if observe:
            _observe(cluster, directory, chat=chat)
        if config.application == ROOMS:
            statuses = (fetch_status(server.http) or {} for server in config.servers)
            is_sample = any(status.get("sample_rooms") for status in statuses)
            cluster.ready["term"] = {"name": config.term, "sample_rooms": is_sample}
            if not no_web:
                _serve_pages(cluster, directory)
        if chat:
            cluster.ready[CHAT] = found_chat(cluster, directory, guests=guests)
        try:
            _say_ready(cluster.ready, directory, output)
        except OutputLost as lost:
            _say(f"the ready line was lost: {lost}; the cluster runs")
        with suppress(KeyboardInterrupt):
            _watch(cluster, directory, restart=restart)


def _observe(cluster: RunningCluster, directory: Path, *, chat: bool) -> None:
    """Start Prometheus under the supervisor, wait for its first scrapes, and add its URL to the ready line."""
    options = ["--chat"] if chat else []
    cluster.supervisor.start({PROGRAM: [PROGRAM, "--dir", str(directory.absolute()), *options]})
    url = observed_url(cluster.config)
    waiting = f"Prometheus at {url} does not respond, or has not scraped every process yet"
    cluster.supervisor.await_ready(lambda: None if is_ready(cluster.config) else waiting, READY_WITHIN_S)
    cluster.ready["prometheus"] = {"url": url}


def _serve_pages(cluster: RunningCluster, directory: Path) -> None:
    """Start the pages, wait until they answer, and add a link to the ready line. If they end before that, the cluster
    runs on, and `_watch` reports why."""
    supervisor, url = cluster.supervisor, page_url(cluster.config)
    try:
        supervisor.start_beside(WEB, [WEB, "--dir", str(directory.absolute())])
        deadline_s = time.monotonic() + PAGES_WITHIN_S
        while (fetch_status(url) or {}).get("pid") != supervisor.pids()[WEB]:
            if not supervisor.runs(WEB):
                return
            if time.monotonic() > deadline_s:
                raise TimeoutError(f"{url} does not answer yet")
            time.sleep(TURN_S)
        if is_in_journal():
            cluster.ready[WEB] = {"url": f"{url}/entrar"}
            _say(f"`{link_command(directory.absolute())}` prints an address that signs in")
        else:
            cluster.ready[WEB] = {"url": new_link(directory.absolute(), cluster.config)}
    except OSError as error:
        _say(f"no address of the pages: {error}; `{link_command(directory)}` gives one")


def _watch(cluster: RunningCluster, directory: Path, *, restart: bool) -> None:
    """Watch the processes until Ctrl-C. Raises Stopped when all have ended for good, with the exit code of the last
    one."""
    supervisor = cluster.supervisor
    refused: list[str] = []
    standby = _standby(cluster, directory)
    while True:
        ended = supervisor.turn()
        if standby is not None and (replaced := standby.turn(ended)):
            _say(replaced)
            ended = [name for name in ended if name in supervisor.pids()]
        for name in ended:
            _say_ended(cluster, name, directory, restart=restart)
        if ended and supervisor.is_over(restarts=restart):
            raise Stopped("every process of the cluster has ended", supervisor.failure(ended[-1]).exit_code)
        if restart:
            before, refused = refused, supervisor.restart()
            for sentence in refused:
                if sentence not in before:
                    _say(f"{sentence}; trying again")
        time.sleep(TURN_S)


def _standby(cluster: RunningCluster, directory: Path) -> Standby | None:
    """The standby of a chat's lock service."""
    if cluster.config.application != CHAT:
        return None
    from ops.chat.standby import Standby

    return Standby(cluster, directory)


def _say_ended(cluster: RunningCluster, name: str, directory: Path, *, restart: bool) -> None:
    """Report why a process ended, and what happens next or must be done."""
    pause_s = cluster.supervisor.restarts_in_s(name)
    if pause_s is None:
        consequence = "it is left down until a person has seen to it" if restart else ""
    elif restart:
        consequence = f"restarting it in {pause_s:g} s"
    else:
        consequence = f"to start it again run `{_start_command(cluster, name, directory)}`"
    _say("; ".join([str(cluster.supervisor.failure(name)), *filter(None, [consequence])]))


def _start_command(cluster: RunningCluster, name: str, directory: Path) -> str:
    """The command that starts one process of this cluster, from any directory."""
    members = cluster.supervisor.members(name)
    verb, *own = process_command(cluster.config, members[0])
    own += [process_command(cluster.config, member)[-1] for member in members[1:]]
    return pasteable_command(verb, own, pasteable_option("--dir", directory.absolute()))


def _say(sentence: str) -> None:
    """Print to stderr. A full disk or a closed pipe does not stop the cluster."""
    with suppress(OSError):
        click.echo(sentence, err=True)


def _say_ready(ready: dict[str, Any], directory: Path, output: str) -> None:
    if output == JSON:
        print_json(ready)
        return
    servers = ", ".join(f"{one['name']} {one['requests']} ({one['role'] or 'down'})" for one in ready["servers"])
    faculties = ready["faculties"]
    ends = dict.fromkeys([faculties[0]["endpoint"], faculties[-1]["endpoint"]] if faculties else [])
    told = " ".join([count(len(faculties), "faculty", "faculties"), *filter(None, [" … ".join(ends)])])
    place = f"witness {ready['witness']['endpoint']}" if "witness" in ready else f"log in {ready['engine']['urls'][0]}"
    click.echo(f"ready: servers {servers}; {place}; {told}")
    if "term" in ready:
        _say_term(ready["term"], directory)
    if "prometheus" in ready:
        url = ready["prometheus"]["url"]
        click.echo(f"prometheus: {url}")
        click.echo(f"dashboards: {grafana_command(url)}")
    if WEB in ready:
        click.echo(f"rooms: {ready[WEB]['url']}")
    if CHAT in ready:
        _say_chat(ready[CHAT])


def _say_term(term: Mapping[str, Any], directory: Path) -> None:
    own = pasteable_command("term open", [term["name"]], "--rooms FILE", pasteable_option("--dir", directory))
    click.echo(f"term: {term['name']}{f', with sample rooms; `{own}` brings yours' if term['sample_rooms'] else ''}")


def _say_chat(chat: Mapping[str, Any]) -> None:
    if "trouble" in chat:
        click.echo(f"chat: not ready: {chat['trouble']}")
        return
    click.echo(f"chat: {count(chat['groups'], 'group')}{'. Open two of these side by side:' if chat['links'] else ''}")
    for who, url in chat["links"].items():
        click.echo(f"  {who:<20} {url}")
