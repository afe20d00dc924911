"""The classes that a program calls. Each method passes its arguments to a channel, whose peer checks them."""

import operator
import os
import sys
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime
from functools import partial
from pathlib import Path
from typing import Any, Final, Self, cast
from uuid import uuid4

from aulario._library.errors import Error, InvalidArgument, Refused, UnknownOutcome
from aulario._library.pool import ChannelPool
from aulario._library.results import Booking, Event, ImportResult, Meeting, Question, Receipt, Result, Settlement
lazy from aulario._library.addresses import Addresses
lazy from aulario._library.process import WorkerProcess
lazy from aulario._library.remote import HttpChannel, fetch_time_zone

FILE_MB_MAX: Final = 100
"""A copy of the limit in `ops.lists.files.tables`. The caller may have its own `ops`, so it cannot be imported."""


class Log:
    """A log to read, from `open_log`. Threads may share it; their calls run one at a time."""

    def __init__(self, path: str | os.PathLike[str] | ChannelPool, *options: str) -> None:
        self._channels = path if isinstance(path, ChannelPool) else _start_worker(path, None, *options)

    def bookings(
        self,
        *,
        term: str | None = None,
        faculty: int | None = None,
        program: str | None = None,
        room: str | None = None,
        at: int | datetime | date | str | None = None,
        include_ended: bool = False,
    ) -> list[Booking]:
        """Return the bookings in force now or `at` an event's number, a time, or the end of a day."""
        if isinstance(at, datetime):
            at = at.isoformat(timespec="microseconds")  # a shorter text would mean the end of that second
        return cast(list[Booking], self._call("bookings", locals()))

    def meetings(self, id: str, *, faculty: int, at: int | None = None) -> tuple[Meeting, ...]:
        """Return all meetings of a booking, as they are now or as they were after the event with the number `at`."""
        return cast(tuple[Meeting, ...], self._call("meetings", locals()))

    def events(
        self, *, after: int | Event | Receipt = 0, follow: bool = False, types: Iterable[str] | None = None
    ) -> Iterator[Event]:
        """Yield the events that follow `after`, or only those of some `types`. Raises PositionNotInLog.

        It ends at the last event that is committed when it starts or, with `follow`, waits for more until `close`.
        """
        position = {"after": after.seq, "hash": after.hash} if isinstance(after, Event | Receipt) else {"after": after}
        if isinstance(seq := position["after"], bool) or not hasattr(seq, "__index__") or operator.index(seq) < 0:
            raise InvalidArgument("after: expected an event's number, an Event or a Receipt")
        if isinstance(types, Iterable) and not isinstance(types, str):
            types = list(types)
        for event in self._channels.read_events({"hash": "", **position, "follow": bool(follow), "types": types}):
            if types is None or event.type in types:
                yield event

    def close(self) -> None:
        """Wait for the current call, and end every `events(follow=True)`. Any thread may call this."""
        self._channels.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _call(self, function: str, arguments: Mapping[str, object], *, is_write: bool = False) -> object:
        values = {name: value for name, value in arguments.items() if name != "self"}
        return self._channels.call(function, values, is_write=is_write)


class Client(Log):
    """A client of a cluster, from `connect`. Every call waits out a failover."""

    def __init__(self, path: str | os.PathLike[str] | ChannelPool, *options: str) -> None:
        super().__init__(path, *options)
        self._plans_in_doubt: dict[str, object] = {}

    def book(
        self,
        program: str,
        *,
        faculty: int,
        when: str | None = None,
        seats: int | None = None,
        id: str | None = None,
        term: str | None = None,
        classrooms: int | None = None,
        labs: int = 0,
        needs: Sequence[str] = (),
        prefers: Sequence[str] = (),
        group: str | None = None,
        details: Mapping[str, str] | None = None,
        accounts: Sequence[str] | None = None,
        weeks: str | None = None,
        first: date | None = None,
        last: date | None = None,
        partial: bool = False,
        spread: bool = False,
    ) -> Result:
        """Book rooms, by default one classroom, and return ACCEPTED or DENIED. Repeating an `id` repeats its result."""
        return self._request("book", locals())

    def hold(
        self,
        program: str,
        *,
        faculty: int,
        when: str | None = None,
        seats: int | None = None,
        id: str | None = None,
        term: str | None = None,
        classrooms: int | None = None,
        labs: int = 0,
        needs: Sequence[str] = (),
        prefers: Sequence[str] = (),
        group: str | None = None,
        details: Mapping[str, str] | None = None,
        accounts: Sequence[str] | None = None,
        weeks: str | None = None,
        first: date | None = None,
        last: date | None = None,
        partial: bool = False,
        spread: bool = False,
    ) -> Result:
        """Like `book`, but the rooms are HELD for a few minutes, until `confirm` or `reject`."""
        return self._request("hold", locals())

    def confirm(self, id: str, *, faculty: int) -> Result:
        """Accept held rooms. The first answer counts, so the result may also be REJECTED or EXPIRED."""
        return self._write("confirm", locals(), id=id)

    def reject(self, id: str, *, faculty: int, reason: str | None = None) -> Result:
        """Give up held rooms. The first answer counts, so the result may also be ACCEPTED or EXPIRED."""
        return self._write("reject", locals(), id=id)

    def change(
        self,
        id: str,
        *,
        faculty: int,
        when: str | None = None,
        seats: int | None = None,
        needs: Sequence[str] | None = None,
        name: str | None = None,
        details: Mapping[str, str] | None = None,
        accounts: Sequence[str] | None = None,
        weeks: str | None = None,
        on: date | None = None,
        first: date | None = None,
        last: date | None = None,
        during: str | None = None,
        reason: str | None = None,
        change_id: str | None = None,
    ) -> Result:
        """Change a booking from now on, or only on some days. Return CHANGED, or DENIED if no room is free."""
        return self._plan_and_send("plan_change", locals())

    def release(
        self,
        id: str,
        *,
        faculty: int,
        reason: str,
        on: date | None = None,
        first: date | None = None,
        last: date | None = None,
        change_id: str | None = None,
    ) -> Result:
        """Release a booking from now on (RELEASED), or cancel its meetings on some days (CHANGED)."""
        return self._plan_and_send("plan_release", locals())

    def import_sections(
        self,
        term: str,
        rows: Iterable[Mapping[str, object]] | str | os.PathLike[str],
        *,
        plan: bool = False,
        release_missing: bool = False,
        release_limit: str | float | None = None,
        force: bool = False,
        keep: bool = False,
        replace: bool = False,
        whole_term: bool = False,
        list_name: str | None = None,
        faculty: int | None = None,
        sheets: Sequence[str] = (),
        keep_rooms: bool | None = None,
        cross_listed: bool = False,
        spread: bool = False,
        week_numbers: str | date | None = None,
        encoding: str | None = None,
        grid: bool = False,
        leave_out: Sequence[str] = (),
        include: Sequence[str] = (),
    ) -> ImportResult:
        """Import a term's whole list, as rows or the path of a file. With `plan`, only preview the results.

        It raises Refused instead of releasing more of the list than `release_limit`, by default "5%". Unless you pass
        `force`, it also refuses rows that are unlike their list.
        A row that conflicts with a change by hand becomes a question, unless `replace` lets it override the change.
        Unless `keep_rooms` is given, a new list keeps the rooms that its file names, and others do as before.
        A CSV file that is not Unicode needs an `encoding`, such as "windows-1252".
        With `grid`, the file is an exam grid or a make-up day, and `leave_out` and `include` choose its classes.
        """
        arguments = dict(locals())
        if encoding is None:  # 0.11.0 refuses this argument
            del arguments["encoding"]
        for name in ("force", "replace", "grid", "leave_out", "include"):  # likewise
            if not arguments[name]:
                del arguments[name]
        if keep_rooms is None:  # and this value
            del arguments["keep_rooms"]
        if release_limit is not None:
            arguments["release_limit"] = str(release_limit)
        if week_numbers is not None:
            arguments["week_numbers"] = str(week_numbers)
        if isinstance(rows, str | os.PathLike):
            arguments["file"] = b64encode(_read_file(arguments.pop("rows"))).decode()
        if plan:
            return cast(ImportResult, self._call("import_sections", arguments))
        return cast(ImportResult, self._call_with_ids("import_sections", arguments, {}))

    def questions(self, term: str, *, faculty: int | None = None) -> list[Question]:
        """Return a term's rows that imports did not apply, and that need a decision."""
        return cast(list[Question], self._call("questions", locals()))

    def settle(self, question: Question, *, use_list: bool) -> Settlement:
        """Give a booking the list's values, or keep its own. Repeating the call repeats its result.

        Raises Refused with the code OVERTAKEN if the question has changed or has another answer.
        """
        if not isinstance(question, Question):
            raise InvalidArgument("question: expected a Question from questions()")
        if not isinstance(use_list, bool):
            raise InvalidArgument("use_list: expected True or False")
        answer = "list" if use_list else "mine"
        arguments = {"id": question.id, "faculty": question.faculty, "seq": question.seq, "answer": answer}
        return cast(Settlement, self._call_with_ids("settle", arguments, {"id": question.id}))

    def _request(self, function: str, arguments: dict[str, Any]) -> Result:
        # Ids are drawn in this process, so that they are known even if the worker dies.
        if arguments["id"] is None:
            arguments = {**arguments, "id": str(uuid4())}
        return self._write(function, arguments, id=arguments["id"])

    def _plan_and_send(self, planner: str, arguments: dict[str, Any]) -> Result:
        """Send a change. A call whose outcome was unknown sends its first message again.

        A new plan would have a later position, and so could repeat a release that someone has undone since.
        """
        is_retry = arguments["change_id"] is not None
        if not is_retry:
            arguments = {**arguments, "change_id": str(uuid4())}
        key = repr((planner, arguments))
        plan = self._plans_in_doubt.get(key) or self._call(planner, {**arguments, "is_retry": is_retry})
        try:
            result = self._write("send_change", {"plan": plan}, id=arguments["id"], change_id=arguments["change_id"])
        except UnknownOutcome, KeyboardInterrupt:
            self._plans_in_doubt[key] = plan
            raise
        except Refused:
            self._plans_in_doubt.pop(key, None)
            raise
        self._plans_in_doubt.pop(key, None)
        return result

    def _write(self, function: str, arguments: dict[str, Any], **ids: str) -> Result:
        return cast(Result, self._call_with_ids(function, arguments, ids))

    def _call_with_ids(self, function: str, arguments: dict[str, Any], ids: Mapping[str, str]) -> object:
        """Make a call that changes something. If its outcome is unknown, the error says how to repeat it."""
        named_ids = ", ".join(f"{name}={value!r}" for name, value in ids.items())
        remedy = f"repeat the call with {named_ids or 'the same rows'}"
        try:
            return self._call(function, arguments, is_write=True)
        except KeyboardInterrupt as interrupt:
            interrupt.add_note(f"The outcome is unknown; {remedy}")
            raise
        except Error as error:
            if type(error) is not Error:  # each subclass promises that nothing was changed
                raise
            raise UnknownOutcome(f"the outcome is unknown: {error}; {remedy}", **ids) from error


def connect(
    path: str | os.PathLike[str] | Sequence[str] = "cluster",
    *,
    operator: str | None = None,
    token: str | None = None,
    timeout: float | None = None,
    ca: str | os.PathLike[str] | None = None,
    proxy: str | None = None,
    allow_http: bool = False,
) -> Client:
    """Return a client of the cluster with this directory or configuration file, or with these URLs.

    For a directory, it uses the key of `operator`, by default `local`. If that default key is not here, it uses each
    faculty's keys. For URLs, it needs a `token`; `ca` is the file of a private certificate authority.
    """
    _check_timeout(timeout)
    urls = [path] if isinstance(path, str) and ("://" in path or token is not None) else path
    if isinstance(urls, list | tuple):
        if operator is not None:
            raise InvalidArgument("operator: applies only to a directory; over HTTP, the token has the roles")
        addresses = Addresses(urls, token, ca, proxy, allow_http)
        return Client(ChannelPool(partial(HttpChannel, addresses, fetch_time_zone(addresses, timeout)), timeout))
    for name, value in (("token", token), ("ca", ca), ("proxy", proxy), ("allow_http", allow_http)):
        if value:
            raise InvalidArgument(f"{name}: applies only to a URL")
    if operator is not None and not isinstance(operator, str):
        raise InvalidArgument(f"operator: expected a name, got {type(operator).__name__}")
    return Client(_start_worker(path, timeout, "" if operator is None else f"operator:{operator}"))


def open_log(path: str | os.PathLike[str], *, timeout: float | None = None) -> Log:
    """Open a backup, a server's data directory or a copy of one. This needs no key and no running cluster."""
    _check_timeout(timeout)
    return Log(_start_worker(path, timeout))


def _read_file(path: str | os.PathLike[str]) -> bytes:
    bytes_max = FILE_MB_MAX * 1_000_000
    try:
        with Path(path).open("rb") as file:
            content = file.read(bytes_max + 1)
    except (OSError, ValueError) as error:
        raise InvalidArgument(f"rows: could not read the file: {error}") from None
    if len(content) > bytes_max:
        raise InvalidArgument(f"rows: the file is larger than {FILE_MB_MAX} MB; copy the table to a new file")
    return content


def _check_timeout(timeout: object) -> None:
    if timeout is not None and not (isinstance(timeout, int | float) and 0 < timeout < 1e9):
        raise InvalidArgument("timeout: expected a positive number of seconds")


def _start_worker(path: object, timeout: float | None, *options: str) -> ChannelPool:
    if not isinstance(path, str | os.PathLike):
        raise InvalidArgument(f"path: expected a path, got {type(path).__name__}")
    if sys.platform != "linux":
        raise InvalidArgument("path: a directory needs Linux; connect to the URL of a web interface instead")
    return ChannelPool(partial(WorkerProcess, os.path.abspath(os.path.expanduser(path)), *options), timeout)
