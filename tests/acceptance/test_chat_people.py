"""The messenger with several devices per user, accented names and broken connections."""

import asyncio
import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import quote

import pytest

from nodes.chat.clients import DeliveryUnknown, User
from nodes.chat.message_database import MessageRecord
from nodes.chat.principals import MANAGER
from nodes.chat.quorum_client import STORES, QuorumClient
from nodes.chat.rpc_client import RequestFailed
from nodes.config.cluster import BASE_PORTS
from nodes.replication.status_client import fetch_status
from ops.config.directory import prepare_cluster
from ops.lab.scratch_directory import find_free_base_port
from projections.chat.group_membership import CreateGroup, Join, Leave
from tests.process.running_chat import Guest, Party, RunningChat, party, running_chat, until
from tests.process.running_cluster import aulario, environ, wait_for
from tests.unit.ops.command import REPOSITORY, json_lines
from tests.waiting import WITHIN_S


@pytest.fixture(scope="module")
def campus(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A rooms cluster that is configured but not started, which is enough to build a user's page URL."""
    directory = tmp_path_factory.mktemp("campus")
    prepare_cluster(directory, base_port=find_free_base_port(BASE_PORTS), faculties=1, overrides={})
    return directory


@pytest.fixture(scope="module")
def chat(campus: Path) -> Iterator[RunningChat]:
    with running_chat(campus / "chat", "--restart") as active_name:
        yield active_name


def new_device(chat: RunningChat, clients: Party, name: str) -> Guest[User]:
    guest: Guest[User] = Guest(None, [])  # type: ignore[arg-type]
    return guest._replace(person=User(chat.config, name, clients.sockets, guest.seen.append))


async def stored_records(clients: Party, group: str) -> list[MessageRecord]:
    return list((await QuorumClient(clients.operator).read(group))[0])


def test_user_with_two_devices_receives_messages_on_both(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["devices"], "luis": ["devices"]}) as clients:
            ana, phone = clients.users["ana"], clients.users["luis"]
            computer = new_device(chat, clients, "luis")
            for guest in (ana, phone, computer):
                await guest.person.login()
            await ana.person.send("devices", "to both")
            for guest in (phone, computer):
                await until(guest.texts, "the message")
            await phone.person.logout()
            await ana.person.send("devices", "to the computer")
            await until(lambda: len(computer.texts()) == 2, "the message")
            assert ("GONE", "luis") not in ana.notices()
            await computer.person.logout()
            await until(lambda: ("GONE", "luis") in ana.notices(), "luis is gone once his last device logs out")
            assert phone.texts() == ["to both"]
            assert "REPLACED" not in [event.kind for event in phone.seen]
            await computer.person.close()

    asyncio.run(scenario())


def test_resending_after_an_unknown_outcome_stores_the_message_once(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["again"], "luis": ["again"]}) as clients:
            ana, luis = clients.users["ana"], clients.users["luis"]
            for guest in (ana, luis):
                await guest.person.login()
            frozen_pids = await asyncio.to_thread(chat.pids, STORES[:4])
            for pid in frozen_pids:
                chat.kill(pid, signal.SIGSTOP)
            with pytest.raises(DeliveryUnknown) as failure:
                await ana.person.send("again", "is the lab open?")
            assert failure.value.code == "NOT_KNOWN"
            with pytest.raises(DeliveryUnknown):
                await ana.person.send_again(failure.value.message)
            chat.thaw()
            for _ in range(2):
                await ana.person.send_again(failure.value.message)
            await ana.person.send("again", "is the lab open?")  # a new message with the same text
            for guest in (ana, luis):
                await until(lambda guest=guest: len(guest.texts()) == 2, "both messages")
            assert [record.text for record in await stored_records(clients, "again")] == ["is the lab open?"] * 2

    asyncio.run(scenario())


@contextmanager
def terminal(chat: RunningChat, name: str) -> Iterator[subprocess.Popen[str]]:
    """Run `aulario chat user` without typing anything."""
    command = [sys.executable, "-m", "ops.cli", "chat", "user", name, "--dir", str(chat.directory)]
    with subprocess.Popen(
        command, cwd=REPOSITORY, env=environ(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def test_frozen_client_reports_how_many_messages_it_missed(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["frozen"], "luis": ["frozen"]}) as clients:
            ana = clients.users["ana"]
            await ana.person.login()
            with terminal(chat, "luis") as luis:
                await until(lambda: ("HERE", "luis") in ana.notices(), "luis is here")
                await ana.person.send("frozen", "seen")
                await line_with(luis, "seen")
                luis.send_signal(signal.SIGSTOP)
                await until(lambda: ("GONE", "luis") in ana.notices(), "luis is gone")
                for number in range(12):
                    await ana.person.send("frozen", f"missed {number}")
                luis.send_signal(signal.SIGCONT)
                assert await line_with(luis, "missed") == "* 12 messages missed\n"

    asyncio.run(scenario())


async def line_with(process: subprocess.Popen[str], text: str) -> str:
    assert process.stdout is not None
    while line := await asyncio.to_thread(process.stdout.readline):
        if text in line:
            return line
    pytest.fail(f"the program ended without saying {text!r}")


def test_manager_failover_never_drops_a_message_silently(chat: RunningChat) -> None:
    """Each client either receives every message or reports how many it missed."""

    async def scenario() -> None:
        names = ("ana", "luis", "eva")
        async with party(chat, {name: ["takeover"] for name in names}) as clients:
            guests = clients.users.values()
            for guest in guests:
                await guest.person.login()
            sent: list[str] = []

            async def write(name: str) -> None:
                number = 0
                while True:
                    number += 1
                    text = f"{name} {number}"
                    try:
                        await clients.users[name].person.send("takeover", text)
                    except DeliveryUnknown as failure:
                        await clients.users[name].person.send_again(failure.message)
                    except RequestFailed:
                        continue  # nothing was sent
                    sent.append(text)

            senders = [asyncio.create_task(write(name)) for name in names]
            await until(lambda: len(sent) > 10, "messages")
            leader = await asyncio.to_thread(chat.active)
            await asyncio.to_thread(chat.kill, leader["pid"])
            sent_before = len(sent)
            await until(lambda: len(sent) > sent_before + 10, "messages of the next manager")
            for task in senders:
                task.cancel()
            await asyncio.gather(*senders, return_exceptions=True)
            for guest in guests:
                await until(
                    lambda guest=guest: len({*sent} - {*guest.texts()}) <= guest.missed(), "all received or counted"
                )
                assert len(guest.texts()) == len({*guest.texts()}), "duplicate message"
            await asyncio.to_thread(chat.wait_in_sync)

    asyncio.run(scenario())


def test_binder_restart_does_not_restart_the_lock_service(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["binder"]}) as clients:
            ana = clients.users["ana"].person
            await ana.send("binder", "before")
            active_name = chat.lock_service()["part"]
            pid, binder = chat.part(active_name)["pid"], chat.part("binder")
            chat.kill(binder["pid"])

            def new_binder_knows_lock_service() -> bool:
                status = fetch_status(binder["http"])
                return status is not None and status["pid"] != binder["pid"] and status["lock_services"] == 1

            while not new_binder_knows_lock_service():
                await ana.send("binder", "meanwhile")
            assert chat.part(active_name)["pid"] == pid

    asyncio.run(scenario())


def test_client_is_notified_when_its_user_joins_or_leaves_a_group(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["first"]}) as clients:
            ana = clients.users["ana"]
            await clients.operator.ask(MANAGER, CreateGroup("second"))
            groups = lambda: [event.said["shown"].keys() for event in ana.seen if event.kind == "GROUPS"]  # noqa: E731
            initial_groups = {*await ana.person.login(shown={})}
            await until(groups, "its groups")
            await clients.operator.ask(MANAGER, Join("ana", "second"))
            await until(lambda: groups()[-1] == initial_groups | {"second"}, "one more")
            await clients.operator.ask(MANAGER, Leave("ana", "second"))
            await until(lambda: groups()[-1] == initial_groups, "one less")

    asyncio.run(scenario())


def test_trace_without_a_group_finds_an_authors_messages_in_every_group(chat: RunningChat, campus: Path) -> None:
    async def scenario() -> None:
        async with party(chat, {"tracy": ["north", "south"], "tom": ["north"]}) as clients:
            await clients.users["tracy"].person.send("north", "first")
            await clients.users["tom"].person.send("north", "from another author")
            await clients.users["tracy"].person.send("south", "second")

    def traced() -> set[tuple[str, str]]:
        result = aulario("chat", "trace", "--author", "tracy", "-o", "json", "--dir", campus)
        return {(row["group"], row["text"]) for row in map(json.loads, result.stdout.splitlines())}

    asyncio.run(scenario())
    wait_for(lambda: traced() == {("north", "first"), ("south", "second")}, "both messages of the author")
    empty = aulario("chat", "trace", "south", "--author", "tom", "--dir", campus)
    assert (empty.returncode, empty.stdout, empty.stderr) == (0, "", "tom has not written to south\n")


def test_message_numbers_keep_increasing_after_a_lock_service_failover(chat: RunningChat, campus: Path) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["numbered"]}) as clients:
            await clients.users["ana"].person.send("numbered", "before")
            active_name = chat.lock_service()["part"]
            chat.kill(chat.part(active_name)["pid"])
            async with asyncio.timeout(WITHIN_S):
                while True:
                    try:
                        await clients.users["ana"].person.send("numbered", "after")
                        return
                    except RequestFailed:
                        pass

    asyncio.run(scenario())
    table = aulario("chat", "trace", "numbered", "--dir", campus).stdout
    numbers = [(int(service), int(number)) for service, number in re.findall(r"^ *(\d+)\.(\d+) ", table, re.MULTILINE)]
    assert len(numbers) == 2, table
    assert numbers == sorted({*numbers})


@pytest.mark.parametrize("name", ["maría", "José Ñandú", "محمد"])
def test_person_with_a_non_ascii_name_can_be_added_removed_and_added_again(
    chat: RunningChat, campus: Path, name: str
) -> None:
    def add() -> str:
        add_result = aulario("chat", "person", "add", name, "--dir", campus)
        assert add_result.returncode == 0, add_result.stderr
        return add_result.stdout

    async def scenario() -> None:
        async with party(chat, {"ana": ["Avisos"]}) as clients:
            await clients.users["ana"].person.login()
            assert f"/chat/{quote(name)}/#" in await asyncio.to_thread(add)
            remove_result = await asyncio.to_thread(aulario, "chat", "person", "remove", name, "--dir", campus)
            assert remove_result.returncode == 0
            await asyncio.to_thread(add)
            person = new_device(chat, clients, name).person
            assert await person.login() == ["Avisos"]
            await person.send("Avisos", "hola")
            await until(lambda: ("HERE", name) in clients.users["ana"].notices(), "the name as it is")
            await person.close()

    asyncio.run(scenario())


def test_people_are_added_from_a_csv_list(chat: RunningChat, campus: Path, tmp_path: Path) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["Avisos", "Biología", "Física"]}):
            pass

    asyncio.run(scenario())
    path = tmp_path / "estudiantes.csv"
    rows = ("Código;Nombres;Apellidos;Programa", "17;Íñigo;Peña;biologia", "18;Zoë;Ruiz;Física")
    path.write_text("\r\n".join(rows), encoding="cp1252")
    arguments = "chat", "person", "add", "--list", path, "--dir", campus, "-o", "json"
    assert "-o json --encoding windows-1252" in aulario(*arguments).stderr
    for _ in range(2):
        add_result = aulario(*arguments, "--encoding", "windows-1252")
        assert add_result.returncode == 0, add_result.stderr
        assert [record["person"] for record in json_lines(add_result.stdout)] == ["Íñigo Peña", "Zoë Ruiz"]
    show_result = aulario("chat", "person", "show", "Íñigo Peña", "--dir", campus)
    assert show_result.stdout.split() == ["Avisos", "Biología"]


def test_person_command_reports_duplicate_and_unknown_names(chat: RunningChat, campus: Path, tmp_path: Path) -> None:
    def person(*arguments: object) -> subprocess.CompletedProcess[str]:
        return aulario("chat", "person", *arguments, "--dir", campus)

    async def create_notices() -> None:
        async with party(chat, {"ana": ["Avisos"]}):
            pass

    asyncio.run(create_notices())
    path = tmp_path / "namesakes.csv"
    path.write_text("First name,Last name\nInés,Soto\nInés,Soto\n")
    merge_result = person("add", "--list", path)
    assert (merge_result.returncode, "Inés Soto is on lines 2, 3" in merge_result.stderr) == (0, True)
    assert person("list").stdout.count("Soto") == 1
    assert person("add", "--list", path, "--same-name", "separate").returncode == 0
    for arguments in (("remove", "ines soto"), ("show", "Inés Sotto"), ("join", "Soto", "Avisos")):
        result = person(*arguments)
        assert (result.returncode, "similar names: Inés Soto, Inés Soto (2)" in result.stderr) == (1, True)
    assert "Inés Soto (user)" in person("remove", "Inés Soto", "--as", "advertiser").stderr
    assert [person("remove", "Inés Soto").returncode for _ in range(2)] == [0, 1]
