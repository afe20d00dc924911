"""The durable event log, stored in LMDB. This is the only module that imports lmdb.

    <path>/data.mdb     batches   big-endian first_seq -> hash + batch bytes
                        meta      name -> hash + value: format, identity, head, commit_seq, writes, records
    <path>/lock.mdb     LMDB's reader table
    <path>/last_write   number of durable writes (es.log.last_write_marker)
    <path>/holder.lock  the writer's lock and process id (es.log.directory_lock)

py-lmdb 3 bundles LMDB 0.9 and 1.0, whose file formats are incompatible. Logs use 0.9 (`lib_version=0`).

LMDB has no checksums, so most flipped bits would go unnoticed. Every stored value is therefore prefixed with a SHA-256
checksum (for a batch, its hash in the chain), which every read verifies.

An LMDB commit writes pages, calls fdatasync and then writes one meta page synchronously. py-lmdb releases the GIL
throughout, so a commit in the writer thread does not block the event loop (R9).

The memory map never extends past the end of the file, and the file is extended with durable zeros before the map grows
(`es.durable_files`). A commit therefore never changes the file's size. This matters because a size change goes through
the file system's journal, which is slow and can falsely report that the change is durable.
"""

import errno
import mmap
import os
import struct
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from errno import EACCES, EPERM
from hashlib import sha256
from itertools import chain
from pathlib import Path
lazy import shutil

import lmdb
import lmdb.verify
import msgpack

from es.codec import HASH_BYTES, Batch, BatchStamp, decode_batch, decode_stamp
from es.durable_files import DISK_REFUSES, flush_directory, preallocate
from es.errors import LogDamaged, LogError, LogMissing, LogWriteFailed, RemoteProtocolError
from es.file_descriptors import open_with_spare_descriptor
from es.log.base import EMPTY, EventLog, LogHead, LogWrite, NodeIdentity
from es.log.chain_rules import CachedLogState, find_link_error, head_of
from es.log.directory_lock import DirectoryLock
from es.log.file_identity import FileIdentity, FileLost
from es.log.last_write_marker import LAST_WRITE_FILE, LastWriteMarker, read_write_count

FORMAT = b"1"
DATA_FILE = "data.mdb"
_LOCK_FILE = "lock.mdb"
_LOCK_FILE_BYTES = 8_192
"""Size of LMDB's lock file with the default 126 reader slots."""

FIRST_BYTES = 16 * mmap.PAGESIZE
"""Initial size of the data file. LMDB uses the system's page size.

A full file doubles, or grows by the size of the current write if that is larger.
"""
GROWTH_BYTES = 1 << 20
"""Cap on each doubling step, so that growing the file does not stall the writer."""
MAP_BYTES_MAX = 1 << 40
"""Maximum size of a log."""
CHUNK_BATCHES_MAX = 256
CHUNK_BYTES_MAX = 1 << 20
"""Limits on how much an iteration copies per read transaction, because an open transaction pins pages."""

_PERMISSION_ERRNOS = frozenset({EACCES, EPERM})
_RECORD_PREFIX = b"record/"
_WRITES = b"writes"
_key = struct.Struct(">Q")


def has_log(directory: Path) -> bool:
    """Return whether a directory holds a log. Raise PermissionError if access to it is denied."""
    try:
        (directory / DATA_FILE).stat()  # `exists` would also return False if access is denied
    except FileNotFoundError, NotADirectoryError:
        return False
    return True


class LmdbLog(EventLog):
    """An event log in a dedicated directory on a local disk (never NFS).

    One process writes, and any number of others may read with `open(..., readonly=True)`. A child forked after opening
    keeps the directory locked until it exits, so spawn child processes instead of forking.
    """

    @classmethod
    def create(cls, path: Path, identity: NodeIdentity) -> LmdbLog:
        """Create an empty log in `path` atomically and durably, and open it. The directory is created if needed.

        Raise `LogError` if a log already exists, `LogWriteFailed` if it cannot be stored, and `LogInUse` if another
        process has locked the directory.
        """
        path = Path(path)
        parents = [directory.parent for directory in (path, *path.parents) if not directory.exists()]
        try:
            path.mkdir(mode=0o700, parents=True, exist_ok=True)
            lock = DirectoryLock(path)
            try:
                _create_empty_log(path, identity)
            finally:
                lock.release()
            for directory in (path, *parents):
                flush_directory(directory)
        except (OSError, lmdb.Error) as error:
            raise LogWriteFailed(f"could not create a log in {path}: {error}") from error
        return cls.open(path)

    @classmethod
    def open(cls, path: Path, *, readonly: bool = False) -> LmdbLog:
        """Open the log in `path` as its only writer or, with `readonly`, as a concurrent reader.

        Raise `LogMissing` if there is no log, `LogInUse` if another process is writing, `LogError` for an unsupported
        format, `LogDamaged` if the metadata fails its checksums or writes were lost, and `PermissionError` (with the
        file name) if access is denied.
        """
        path = Path(path)
        data = path / DATA_FILE
        if not has_log(path) or not data.is_file():
            raise LogMissing(f"there is no log in {path}")
        file_bytes = data.stat().st_size
        if file_bytes == 0:  # LMDB would silently initialize a new database
            raise log_damaged_error(path, f"{DATA_FILE} is empty")
        lock = None
        try:
            lock = None if readonly else DirectoryLock(path)
            return cls(path, _open_environment(path, readonly, file_bytes), lock)
        except BaseException as error:
            if lock is not None:
                lock.release()
            if isinstance(error, OSError) and not isinstance(error, PermissionError):
                raise _open_error(path, error, error.errno, readonly) from error
            raise

    def __init__(self, path: Path, environment: lmdb.Environment, lock: DirectoryLock | None) -> None:
        """Initialize the log; call `create` or `open` instead of this constructor. `lock` is None for a reader."""
        self._path = path
        self._environment = environment
        self._directory_lock = lock
        self._closed = False
        self._write_failure: str | None = None
        # No read transaction may be open while the map is resized. Reads hold this lock briefly; commits do not take
        # it.
        self._map_lock = threading.Lock()
        durable_writes = read_write_count(path)  # read first, because a concurrent writer may advance it
        try:
            self._data_file = FileIdentity(path / DATA_FILE)
            self._open_databases()
            self._cached_state = self._load_state()
            self._write_count = self._load_write_count()
            if self._write_count < durable_writes:  # LMDB silently serves its previous state if the newest is damaged
                raise self._damage_error(f"it contains only {self._write_count} of {durable_writes} durable writes")
            if lock is not None:
                self._preallocate_map()
            self._last_write_marker = None if lock is None else LastWriteMarker(path)
            self._directory_fd = None if lock is None else os.open(path, os.O_PATH | os.O_CLOEXEC)
        except BaseException:
            environment.close()
            raise

    @property
    def identity(self) -> NodeIdentity:
        return self._identity

    def head(self) -> LogHead:
        return self._current_state().head

    def commit_seq(self) -> int:
        return self._current_state().commit_seq

    def record(self, name: str) -> bytes | None:
        return self._current_state().records.get(name)

    def records(self) -> Mapping[str, bytes]:
        """Return all named records."""
        return self._current_state().records

    def write(self, write: LogWrite) -> LogHead:
        assert self._directory_lock is not None, "cannot write to a log that was opened read-only"
        if self._write_failure is not None:  # the disk's contents are unknown, so a retry is unsafe
            raise LogWriteFailed(self._write_failure)
        self._verify_write_count()  # before the commit stores a new count
        retained_head = self._head_after_truncation(write.truncate_after)
        new_state = self._cached_state.after_write(write, retained_head)
        while True:
            try:
                self._commit(write, retained_head, new_state)
            except lmdb.MapFullError as error:
                self._grow_map(error, write)
            except lmdb.Error as error:
                raise self._record_write_failure(error) from error
            else:
                self._cached_state = new_state
                self._write_count += 1
                if self._last_write_marker is not None:
                    self._last_write_marker.save_write_count(self._write_count)
                self._data_file.verify()
                return new_state.head

    def verify_storage(self) -> None:
        self._data_file.verify()
        self._verify_write_count()

    @property
    def access_error(self) -> str | None:
        return self._data_file.access_error

    def _verify_write_count(self) -> None:
        """Detect an older copy written over the open file, as by `cp`, which keeps the inode."""
        if self._load_write_count() < self._write_count:
            raise FileLost(f"{self._path / DATA_FILE} was overwritten while in use")

    def batch_at(self, seq: int) -> Batch | None:
        item = self._raw_batch_at(seq)
        if item is None:
            return None
        batch = self._decode(*item)
        return batch if seq <= batch.last_seq else None

    def stamp_at(self, seq: int) -> BatchStamp | None:
        item = self._raw_batch_at(seq)
        if item is None:
            return None
        batch_stamp = _decode_and_verify(self._path, decode_stamp, *item)
        return batch_stamp if seq <= batch_stamp.last_seq else None

    def _raw_batch_at(self, seq: int) -> tuple[bytes, bytes] | None:
        if seq < 1:
            return None
        with self._read_transaction() as txn, txn.cursor(self._batches_db) as cursor:
            return cursor.item() if _seek_at_or_before(cursor, seq) else None

    def batches(self, from_seq: int = 1) -> Iterator[Batch]:
        return decode_stored_batches(self._path, chain.from_iterable(self.stored_chunks(from_seq)))

    def stored_chunks(self, from_seq: int) -> Iterator[Sequence[tuple[bytes, bytes]]]:
        """Yield the keys and values of `batches`, unchecked, for `decode_stored_batches` in any process."""
        previous = None
        while chunk := self._read_chunk(max(from_seq, 1), previous):
            previous = chunk[-1]
            yield chunk

    def find_batches_containing(self, text: bytes, last_seq: int) -> list[Batch]:
        """Return the batches that begin by `last_seq` and whose encoding contains `text`. No other batch is decoded."""
        found = []
        with self._read_transaction() as txn, txn.cursor(self._batches_db) as cursor:
            for key, value in cursor:
                if _first_seq_from_key(key) > last_seq:
                    break
                if text in value:
                    found.append((key, value))
        return [self._decode(key, value) for key, value in found]

    def bytes_used(self) -> int:
        with self._read_transaction() as txn:
            stat = txn.stat(self._batches_db)
        return stat["psize"] * (stat["branch_pages"] + stat["leaf_pages"] + stat["overflow_pages"])

    def last_transaction_id(self) -> int:
        """Return the id of the last LMDB commit that readers can see, or 0 if the log is closed. Cheap to poll."""
        if self._closed:
            return 0
        # Not `info()["last_txnid"]`: that advances while the writer is still flushing, before the commit is readable.
        with self._read_transaction() as txn:
            return txn.id()

    def close(self) -> None:
        with self._map_lock:
            if not self._closed:
                self._closed = True
                self._environment.close()
                if self._last_write_marker is not None:
                    self._last_write_marker.close()
                if self._directory_fd is not None:
                    os.close(self._directory_fd)
                if self._directory_lock is not None:
                    self._directory_lock.release()

    def _open_databases(self) -> None:
        try:
            self._meta_db = self._retry_on_resize(lambda: self._environment.open_db(b"meta", create=False))
            self._batches_db = self._retry_on_resize(lambda: self._environment.open_db(b"batches", create=False))
        except lmdb.NotFoundError:
            raise LogMissing(f"{self._path / DATA_FILE} is not an event log") from None
        except lmdb.Error as error:
            raise self._damage_error(str(error)) from error
        with self._read_transaction() as txn:
            stored_value = self._read_meta_value(txn, b"format")
            if stored_value != FORMAT:
                raise LogError(f"the log in {self._path} has format {stored_value!r}; this version supports {FORMAT!r}")
            names = (b"cluster_id", b"node", b"incarnation")
            self._identity = NodeIdentity(*(self._read_meta_value(txn, name).decode() for name in names))

    def _preallocate_map(self) -> None:
        """Extend the data file with zeros to the size of the memory map, and flush it to disk.

        Commits rely on the file's full size being durable. The flush is needed even if the file is already large
        enough, because the previous writer may have been killed after extending the file but before flushing it.
        """
        data = self._path / DATA_FILE
        map_bytes = self._environment.info()["map_size"]
        if map_bytes > data.stat().st_size + GROWTH_BYTES:  # LMDB sized the map for a last page that is missing
            raise self._damage_error("its file ends long before its last page")
        preallocate(data, map_bytes)

    def _current_state(self) -> CachedLogState:
        """Return the log's last position, commit point and metadata records.

        The writer keeps them in memory. A reader loads them on each call, because the writer may have changed them.
        """
        return self._load_state() if self._directory_lock is None else self._cached_state

    def _load_state(self) -> CachedLogState:
        with self._read_transaction() as txn:
            head = LogHead(*msgpack.unpackb(self._read_meta_value(txn, b"head")))
            commit_seq = int(self._read_meta_value(txn, b"commit_seq"))
            with txn.cursor(self._batches_db) as cursor:
                last_item = cursor.item() if cursor.last() else None
            with txn.cursor(self._meta_db) as cursor:
                names = [name for name in cursor.iternext(values=False) if name.startswith(_RECORD_PREFIX)]
            records = {name[len(_RECORD_PREFIX) :].decode(): self._read_meta_value(txn, name) for name in names}
        if (EMPTY if last_item is None else head_of(self._decode(*last_item))) != head:
            raise self._damage_error(f"its last batch does not match the recorded head at seq {head.seq}")
        if commit_seq > head.seq:
            raise self._damage_error(f"its commit point {commit_seq} is past its head {head.seq}")
        return CachedLogState(head, commit_seq, records)

    def _load_write_count(self) -> int:
        with self._read_transaction() as txn:
            if txn.get(_WRITES, db=self._meta_db) is None:
                return 0  # no write has happened since the counter was introduced
            return int(self._read_meta_value(txn, _WRITES))

    def _head_after_truncation(self, truncate_after: int | None) -> LogHead:
        """Return the last position of the log after truncating at `truncate_after`, which must end a batch."""
        if truncate_after is None or truncate_after >= self._cached_state.head.seq:
            return self._cached_state.head
        if truncate_after == 0:
            return EMPTY
        batch = self.batch_at(truncate_after)
        assert batch is not None and batch.last_seq == truncate_after, f"seq {truncate_after} is inside a batch"
        return head_of(batch)

    def _commit(self, write: LogWrite, retained_head: LogHead, new_state: CachedLogState) -> None:
        with self._environment.begin(write=True) as txn:
            if retained_head.seq < self._cached_state.head.seq:
                with txn.cursor(self._batches_db) as cursor:
                    while cursor.last() and _first_seq_from_key(cursor.key()) > retained_head.seq:
                        cursor.delete()
            for batch in write.batches:
                # put() returns False for an out-of-order key, which means the file differs from our cached state.
                if not txn.put(_key.pack(batch.first_seq), batch.hash + batch.data, append=True, db=self._batches_db):
                    raise self._damage_error(f"unexpected data is stored past its head, seq {retained_head.seq}")
            _put_meta(txn, self._meta_db, _encode_position_meta(new_state, self._write_count + 1))
            _put_meta(txn, self._meta_db, [(_RECORD_PREFIX + name.encode(), value) for name, value in write.records])

    def _grow_map(self, map_full_error: lmdb.MapFullError, write: LogWrite) -> None:
        size = self._environment.info()["map_size"]
        map_bytes = size + max(
            min(size, GROWTH_BYTES), _round_down_to_pages(sum(len(batch.data) for batch in write.batches))
        )
        if map_bytes > MAP_BYTES_MAX:
            raise self._record_write_failure(map_full_error) from map_full_error
        self._data_file.verify()  # the file is extended by name
        self._environment.reader_check()  # a killed reader pins pages until its slot is cleared
        try:
            # Through the open directory, because the directories above it may have become inaccessible.
            preallocate(Path(f"/proc/self/fd/{self._directory_fd}", DATA_FILE), map_bytes)
        except OSError as error:
            raise self._record_write_failure(error) from error
        with self._map_lock:
            self._environment.set_mapsize(map_bytes)

    def _record_write_failure(self, error: lmdb.Error | OSError) -> LogWriteFailed:
        self._write_failure = f"the log in {self._path} could not be written: {error}"
        return LogWriteFailed(self._write_failure)

    @contextmanager
    def _read_transaction(self) -> Iterator[lmdb.Transaction[bytes]]:
        """Open a short read transaction for the duration of the block.

        An LMDB error is raised as `LogDamaged`. If an earlier write failed, that failure is the likely cause, and
        `LogWriteFailed` is raised instead.
        """
        with self._map_lock:
            if self._closed:
                raise LogError(f"the log in {self._path} is closed")
            try:
                with self._retry_on_resize(self._environment.begin) as txn:
                    yield txn
            except lmdb.Error as error:
                if self._write_failure is not None:
                    raise LogWriteFailed(self._write_failure) from error
                raise self._damage_error(str(error)) from error

    def _retry_on_resize[Result](self, begin: Callable[[], Result]) -> Result:
        """Call `begin`, adopting the new map size and retrying whenever the writer process has grown the map."""
        while True:
            try:
                return begin()
            except lmdb.MapResizedError:
                self._environment.set_mapsize(0)

    def _read_chunk(self, from_seq: int, previous_batch: tuple[bytes, bytes] | None) -> Sequence[tuple[bytes, bytes]]:
        """Read the next chunk of stored batches, starting after `previous_batch` or, if that is None, at `from_seq`.

        The result is empty if a truncation has removed `previous_batch`.
        """
        chunk: list[tuple[bytes, bytes]] = []
        size = 0
        with self._read_transaction() as txn, txn.cursor(self._batches_db) as cursor:
            if previous_batch is None:
                has_more = self._seek_containing(cursor, from_seq)
            else:
                key, value = previous_batch
                has_more = cursor.set_key(key) and cursor.value()[:HASH_BYTES] == value[:HASH_BYTES] and cursor.next()
            while has_more and len(chunk) < CHUNK_BATCHES_MAX and size < CHUNK_BYTES_MAX:
                chunk.append(cursor.item())
                size += len(chunk[-1][1])
                has_more = cursor.next()
        return chunk

    def _seek_containing(self, cursor: lmdb.Cursor[bytes], seq: int) -> bool:
        """Move the cursor to the batch that contains event `seq`.

        Return False if `seq` is past the end of the log. Raise `LogDamaged` if its batch is missing.
        """
        if _seek_at_or_before(cursor, seq) and self._decode(*cursor.item()).last_seq >= seq:
            return True
        if cursor.last() and _first_seq_from_key(cursor.key()) > seq:
            raise self._damage_error(f"no batch holds seq {seq}")
        return False

    def _decode(self, key: bytes, value: bytes) -> Batch:
        return _decode_and_verify(self._path, decode_batch, key, value)

    def _read_meta_value(self, txn: lmdb.Transaction[bytes], name: bytes) -> bytes:
        stored_value = txn.get(name, db=self._meta_db)
        if stored_value is None:
            raise self._damage_error(f"its {name.decode()} is missing")
        value = stored_value[HASH_BYTES:]
        if _checksum(name, value) != stored_value[:HASH_BYTES]:
            raise self._damage_error(f"its {name.decode()} does not match its hash")
        return value

    def _damage_error(self, description: str) -> LogDamaged:
        return log_damaged_error(self._path, description)


def decode_stored_batches(path: Path, items: Iterable[tuple[bytes, bytes]]) -> Iterator[Batch]:
    """Decode and verify consecutive batches of the log in `path`, without opening it. Raise `LogDamaged`."""
    previous = None
    for item in items:
        batch = _decode_and_verify(path, decode_batch, *item)
        if previous is not None and (link_error := find_link_error(head_of(previous), batch)):
            raise log_damaged_error(path, link_error)
        previous = batch
        yield batch


def _decode_and_verify[Read: (Batch, BatchStamp)](
    path: Path, read: Callable[[bytes], Read], key: bytes, value: bytes
) -> Read:
    """Decode a stored batch with `read` and verify its hash and key. Raise `LogDamaged` on a mismatch."""
    try:
        decoded_value = read(value[HASH_BYTES:])
    except RemoteProtocolError as error:
        raise log_damaged_error(path, f"at seq {_first_seq_from_key(key)}: {error}") from error
    if decoded_value.hash != value[:HASH_BYTES]:
        raise log_damaged_error(path, f"the batch at seq {_first_seq_from_key(key)} does not match its hash")
    if decoded_value.first_seq != _first_seq_from_key(key):
        raise log_damaged_error(
            path, f"the batch of seq {decoded_value.first_seq} is stored at seq {_first_seq_from_key(key)}"
        )
    return decoded_value


def log_damaged_error(path: Path, what: str) -> LogDamaged:
    """Return a `LogDamaged` exception with the standard message for the log in `path`."""
    return LogDamaged(f"the log in {path} is damaged: {what}")


def find_structural_damage(path: Path) -> Sequence[str]:
    """Return the page-level problems that py-lmdb's checker finds in the log in `path`.

    The checker parses the file itself instead of opening it with LMDB, which can crash on a damaged file. No process
    may write during the check. Raise `LogMissing` if there is no data file.
    """
    try:
        problems: list[str] = lmdb.verify.verify(str(path))  # type: ignore[no-untyped-call]
    except FileNotFoundError:
        raise LogMissing(f"there is no log in {path}") from None
    except lmdb.verify.VerifyError as error:
        return [str(error)]
    return problems


def move_log(source: Path, target: Path) -> None:
    """Atomically and durably replace the log in `target` with the closed one in `source`. Raise `OSError`.

    The caller must hold the lock of `target`.
    """
    # Both files describe the old log. A reader that still has it open keeps the old reader table.
    for name in (LAST_WRITE_FILE, _LOCK_FILE):
        (target / name).unlink(missing_ok=True)
    flush_directory(target)
    os.rename(source / DATA_FILE, target / DATA_FILE)
    _reserve_lock_file(target)
    flush_directory(target)


def _create_empty_log(path: Path, identity: NodeIdentity) -> None:
    if has_log(path):
        raise LogError(f"there is a log in {path} already")
    staging_directory = path / "building"
    shutil.rmtree(staging_directory, ignore_errors=True)  # left over from an interrupted attempt
    staging_directory.mkdir(mode=0o700)
    with _open_environment(staging_directory, False, FIRST_BYTES) as environment:
        meta = environment.open_db(b"meta")
        environment.open_db(b"batches")
        values = (
            (b"format", FORMAT),
            (b"cluster_id", identity.cluster_id.encode()),
            (b"node", identity.node.encode()),
            (b"incarnation", identity.incarnation.encode()),
            *_encode_position_meta(CachedLogState(), 0),
        )
        with environment.begin(write=True) as txn:
            _put_meta(txn, meta, values)
    preallocate(staging_directory / DATA_FILE, FIRST_BYTES)
    (path / LAST_WRITE_FILE).unlink(missing_ok=True)  # the counter belongs to a previous log
    os.rename(staging_directory / DATA_FILE, path / DATA_FILE)
    shutil.rmtree(staging_directory)


def _open_environment(path: Path, readonly: bool, file_bytes: int) -> lmdb.Environment:
    map_bytes = max(FIRST_BYTES, _round_down_to_pages(file_bytes))

    def open_lmdb(lock: bool) -> lmdb.Environment:
        return lmdb.open(
            str(path),
            map_size=map_bytes,
            max_dbs=2,
            mode=0o700,
            readonly=readonly,
            lock=lock,
            sync=True,
            metasync=True,
            writemap=False,
            lib_version=0,
        )

    if not readonly:
        _reserve_lock_file(path)
    # Even a reader would create the reader table, and the server could not open one that belongs to root.
    may_lock = (path / _LOCK_FILE).exists() or path.stat().st_uid == os.geteuid()
    try:
        opened_environment = open_lmdb(lock=may_lock)
    except (lmdb.InvalidError, lmdb.CorruptedError) as error:
        raise log_damaged_error(path, str(error)) from error
    except lmdb.Error as error:
        if not (readonly and error.code == EACCES):
            raise _open_error(path, error, error.code, readonly) from error
        try:
            opened_environment = open_lmdb(lock=False)  # no write access to the reader table: read without locking
        except lmdb.Error as unlocked_error:
            raise _open_error(path, unlocked_error, unlocked_error.code, readonly) from unlocked_error
    if not readonly:
        opened_environment.reader_check()  # clear the slots of readers that were killed
    return opened_environment


def _open_error(path: Path, reason: object, error_number: int | None, readonly: bool) -> LogError | PermissionError:
    if error_number in _PERMISSION_ERRNOS:  # a permission error says nothing about the state of the log
        return PermissionError(error_number, os.strerror(error_number), str(path / DATA_FILE))
    error_class = LogWriteFailed if not readonly and error_number in DISK_REFUSES else LogError
    return error_class(f"the log in {path} cannot be opened: {reason}")


def _reserve_lock_file(path: Path) -> None:
    """Allocate disk space for LMDB's lock file before LMDB opens it.

    LMDB writes to that file through a memory map, so a full disk would kill the process with SIGBUS. Allocating the
    space first raises `OSError` instead.
    """
    fd = open_with_spare_descriptor(path / _LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        os.posix_fallocate(fd, 0, _LOCK_FILE_BYTES)
    except OSError as error:
        if error.errno != errno.EOPNOTSUPP:  # unlike glibc, musl does not emulate the call if a file system lacks it
            raise
    finally:
        os.close(fd)


def _round_down_to_pages(size_bytes: int) -> int:
    return size_bytes - size_bytes % mmap.PAGESIZE


def _seek_at_or_before(cursor: lmdb.Cursor[bytes], seq: int) -> bool:
    """Move the cursor to the last batch that starts at or before event `seq`. Return False if there is none."""
    if cursor.set_range(_key.pack(seq)):
        return _first_seq_from_key(cursor.key()) == seq or cursor.prev()
    return cursor.last()


def _first_seq_from_key(key: bytes) -> int:
    return int.from_bytes(key, "big")


def _encode_position_meta(new_state: CachedLogState, writes: int) -> Sequence[tuple[bytes, bytes]]:
    head = msgpack.packb(new_state.head)
    commit_seq = b"%d" % new_state.commit_seq
    return (b"head", head), (b"commit_seq", commit_seq), (_WRITES, b"%d" % writes)


def _put_meta(txn: lmdb.Transaction[bytes], meta: lmdb._Database, values: Sequence[tuple[bytes, bytes]]) -> None:
    for name, value in values:
        txn.put(name, _checksum(name, value) + value, db=meta)


def _checksum(name: bytes, value: bytes) -> bytes:
    return sha256(name + b"\0" + value).digest()
