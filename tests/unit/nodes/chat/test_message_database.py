"""A message store's SQLite database: adding, paging, copying, and opening files from earlier releases."""

import lzma
import select
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from nodes.chat import message_database
from nodes.chat.message_database import FILE, DatabaseWorker, MessageDatabase, MessageRecord, StoreFailed
from tests.waiting import WITHIN_S

SAMPLE = Path(__file__).parent / "messages-format-1.sqlite.xz"
"""Written by the first release that had a chat."""

HELLO = MessageRecord("Biología", 1, "user:ana", "¡Hola! 👩‍🏫", 1_766_000_000_000_000)


@pytest.fixture
def database(tmp_path: Path) -> Iterator[MessageDatabase]:
    with closing(MessageDatabase(tmp_path, "chat")) as database:
        yield database


def test_duplicate_message_is_stored_once_and_a_conflicting_one_is_refused(database: MessageDatabase) -> None:
    conflicting = HELLO._replace(text="Adiós")
    codes = database.run_jobs([lambda db: db.add(HELLO), lambda db: db.add(HELLO), lambda db: db.add(conflicting)])
    assert codes == ["OK", "OK", "CONFLICT"]
    assert database.read_group_page("Biología", 0).records == [HELLO]
    assert database.messages == 1


def test_paging_returns_all_messages_in_order(database: MessageDatabase, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(message_database, "PAGE_BYTES_MAX", 100)
    records = [HELLO._replace(number=number) for number in range(1, 9)]
    database.run_jobs([lambda db, record=record: db.add(record) for record in records])
    paged_records: list[MessageRecord] = []
    page = database.read_group_page("Biología", 0)
    while not page.is_all:
        paged_records += page.records
        page = database.read_group_page("Biología", page.last)
    assert [*paged_records, *page.records] == records


def test_copying_from_another_store_is_idempotent(database: MessageDatabase, tmp_path: Path) -> None:
    source = MessageDatabase(tmp_path / "..", "chat")
    source.run_jobs([lambda db: db.add(HELLO)])
    page = source.read_by_arrival(0)
    source.close()
    for _ in range(2):
        database.run_jobs([lambda db: db.copy("store:2", source.file, page.records, page.last)])
    assert database.read_by_arrival(0).records == [HELLO]
    assert database.copy_progress("store:2") == (source.file, page.last)


def test_another_clusters_file_is_refused(database: MessageDatabase, tmp_path: Path) -> None:
    database.close()
    with pytest.raises(StoreFailed, match="belongs to cluster 'chat', not to 'other'"):
        MessageDatabase(tmp_path, "other")


@pytest.mark.parametrize("fault", ["owner", "format", "damage"])
def test_a_refused_database_is_closed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fault: str) -> None:
    MessageDatabase(tmp_path, "other" if fault == "owner" else "chat").close()
    if fault == "format":
        monkeypatch.setattr(message_database, "FORMAT", 2)
    if fault == "damage":
        (tmp_path / FILE).write_bytes(b"no database" * 500)
    connect, connections = sqlite3.connect, []

    def recording_connect(*args, **kwargs):
        connections.append(connect(*args, **kwargs))
        return connections[-1]

    monkeypatch.setattr(sqlite3, "connect", recording_connect)
    with pytest.raises(StoreFailed):
        MessageDatabase(tmp_path, "chat")
    with pytest.raises(sqlite3.ProgrammingError, match="closed database"):
        connections[0].cursor()


def test_error_for_a_damaged_database_suggests_refilling_it(database: MessageDatabase, tmp_path: Path) -> None:
    database.close()
    (tmp_path / FILE).write_bytes(b"no database" * 500)
    with pytest.raises(StoreFailed, match="refill it from the other stores"):
        MessageDatabase(tmp_path, "chat")


def test_stored_sample_of_format_1_opens(tmp_path: Path) -> None:
    (tmp_path / FILE).write_bytes(lzma.decompress(SAMPLE.read_bytes()))
    with closing(MessageDatabase(tmp_path, "chat")) as database:
        assert database.read_group_page("Biología", 0).records == [HELLO]
        assert database.messages == 1


def test_recent_message_numbers_are_limited_to_the_newest_that_fit_in_a_page(
    database: MessageDatabase, monkeypatch: pytest.MonkeyPatch
) -> None:
    groups = ["Biología", "Física", "Biología", "Química"]
    database.run_jobs(
        [lambda db, pair=pair: db.add(HELLO._replace(group=pair[1], number=pair[0])) for pair in enumerate(groups)]
    )
    assert database.recent_numbers() == {"Química": [3], "Biología": [2, 0], "Física": [1]}
    monkeypatch.setattr(message_database, "PAGE_BYTES_MAX", 20)
    assert database.recent_numbers() == {"Química": [3], "Biología": [2]}


@pytest.mark.parametrize("name", [FILE, f"{FILE}-wal"])
def test_message_written_to_a_deleted_file_is_not_acknowledged(tmp_path: Path, name: str) -> None:
    replies: list[str] = []
    with closing(DatabaseWorker(MessageDatabase(tmp_path, "chat"))) as worker:
        (tmp_path / name).unlink()
        worker.submit(lambda db: db.add(HELLO), replies.append)
        assert select.select([worker.ready_fd], [], [], WITHIN_S)[0]
        with pytest.raises(StoreFailed, match=r"disappeared while in use.*refill it"):
            worker.deliver()
    assert replies == []
