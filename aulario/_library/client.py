"""Internal: the classes that a program calls. Each method passes its arguments to the worker, which checks them."""

import os
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from datetime import date, datetime
from typing import Any, Self, cast
from uuid import uuid4

from aulario._library.errors import Error, InvalidArgument, Refused, UnknownOutcome
from aulario._library.process import WorkerProcess
from aulario._library.results import Booking, Event, Result


class Log:
    """A log to read, from `open_log`. Threads may share it; their calls run one at a time."""

    def __init__(self, path: str | os.PathLike[str], *options: str) -> None:
        if not isinstance(path, str | os.PathLike):
            raise InvalidArgument(f"path: expected a path, got {type(path).__name__}")
        self._worker_arguments = os.path.abspath(os.path.expanduser(path)), *options
        self._lock, self._is_closed = threading.Lock(), False
        self._worker = self._start_worker()
        try:
            self._call("open", {})
        except Error:
            self.close()
            raise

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

    def events(self, *, after: int = 0) -> Iterator[Event]:
        """Yield the events after number `after`, up to the last that is committed when the iteration starts."""
        with closing(self._start_worker()) as worker:  # its own, so that the loop's body can make other calls
            while events := worker.call("next_events", {"after": after}):
                yield from events

    def close(self) -> None:
        with self._lock:
            self._is_closed = True
            self._worker.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _start_worker(self) -> WorkerProcess:
        if self._is_closed:
            raise ValueError(f"this {type(self).__name__} is closed")
        return WorkerProcess(*self._worker_arguments)

    def _call(self, function: str, arguments: Mapping[str, object]) -> object:
        with self._lock:
            if not self._worker.is_usable:
                self._worker = self._start_worker()
            return self._worker.call(function, {name: value for name, value in arguments.items() if name != "self"})


class Client(Log):
    """A client of a cluster, from `connect`. Every call waits out a failover."""

    def __init__(self, path: str | os.PathLike[str], *options: str) -> None:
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
        except (UnknownOutcome, KeyboardInterrupt):
            self._plans_in_doubt[key] = plan
            raise
        except Refused:
            self._plans_in_doubt.pop(key, None)
            raise
        self._plans_in_doubt.pop(key, None)
        return result

    def _write(self, function: str, arguments: dict[str, Any], **ids: str) -> Result:
        remedy = "repeat the call with " + ", ".join(f"{name}={value!r}" for name, value in ids.items())
        try:
            return cast(Result, self._call(function, arguments))
        except KeyboardInterrupt as interrupt:
            interrupt.add_note(f"The outcome is unknown; {remedy}")
            raise
        except Error as error:
            if type(error) is not Error:  # each subclass promises that nothing was changed
                raise
            raise UnknownOutcome(f"the outcome is unknown: {error}; {remedy}", **ids) from error


def connect(path: str | os.PathLike[str] = "cluster", *, operator: str | None = None) -> Client:
    """Return a client of the cluster with this directory or configuration file.

    It uses the key of `operator`, by default `local`. If that default key is not here, it uses each faculty's keys.
    """
    if operator is not None and not isinstance(operator, str):
        raise InvalidArgument(f"operator: expected a name, got {type(operator).__name__}")
    return Client(path, "" if operator is None else f"operator:{operator}")


def open_log(path: str | os.PathLike[str]) -> Log:
    """Open a backup, a server's data directory or a copy of one. This needs no key and no running cluster."""
    return Log(path)
