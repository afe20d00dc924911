"""Stored logs of every released format, each with a summary that later versions must reproduce.

    python -m tests.replay.kept_logs NAME      store a log as this version writes it

Run it with a new NAME before releasing a change to the storage format, the batch encoding or an event version. Never
regenerate a stored log: it represents logs that users have. Each is a gzipped LMDB file with every kind of event.
"""

import gzip
import json
import sys
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import date
from hashlib import sha256
from pathlib import Path
from typing import Any

import msgpack

from es.codec import FORMAT, Batch
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.snapshot import Projection, catch_up
from es.machine import Machine
from es.replication import events as kernel
from es.replication.fold import Fold
from ops.services.bookings.booking_editor import BookingEditor
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    CloseTerm,
    Correct,
    CorrectPlacements,
    OpenTerm,
    RaiseAlert,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.domain.catalog import OwningFaculty
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import VERSIONS
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.undo import inverse_of
from projections.rooms.replay import EventDigest
from tests.replay.activated_history import add_activated_history
from tests.replay.closure_link_history import add_closure_link_history
from tests.replay.denied_class_history import add_denied_class_history
from tests.replay.department_history import add_department_history
from tests.replay.exchange_history import add_exchange_history
from tests.replay.fourth_level_history import add_fourth_level_history
from tests.replay.instructor_history import add_instructor_history
from tests.replay.left_out_history import add_left_out_history
from tests.replay.named_answers_history import add_named_answers_history
from tests.replay.question_history import add_question_history
from tests.replay.renames_history import add_renames_history
from tests.replay.reversed_release_history import add_reversed_releases
from tests.replay.second_level_history import add_requests_history, add_second_level_history
from tests.replay.sign_out_history import add_sign_out_history
from tests.replay.sixth_level_history import add_sixth_level_history
from tests.replay.table_history import add_table_history
from tests.replay.third_level_history import add_people_history, add_third_level_history
from tests.unit.rooms.driver import START, Driver
from tests.unit.rooms.histories import CATALOG, HOLD_MS, LABELLED

LOGS_DIR = Path(__file__).parent / "logs"
IDENTITY = NodeIdentity("kept", "a", "1")
LONG_HOLD_MS = 1_000 * HOLD_MS
OTHER_KERNEL_EVENTS = kernel.InSyncChanged(("a",)), kernel.ClockAnomaly(-3_600_000_000), kernel.ReadConfirmed()


def rooms() -> RoomsMachine:
    """Return the state machine that replays the stored logs."""
    return RoomsMachine(CATALOG, hold_ms=LONG_HOLD_MS)


def stored_log_names() -> list[str]:
    return sorted(path.stem for path in LOGS_DIR.glob("*.json"))


@contextmanager
def open_stored_log(name: str) -> Iterator[LmdbLog]:
    """Open a temporary, read-only copy of a stored log."""
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory)
        (path / DATA_FILE).write_bytes(gzip.decompress((LOGS_DIR / f"{name}.mdb.gz").read_bytes()))
        log = LmdbLog.open(path, readonly=True)
        try:
            yield log
        finally:
            log.close()


def event_kinds(batch: Batch) -> set[str]:
    """Return the batch's event kinds as application/type/version."""
    return {f"{entry.application}/{entry.type}/{entry.version}" for entry in batch.entries}


def summarize(log: LmdbLog) -> dict[str, Any]:
    """Return the log's head, its event kinds, and digests of the replayed state and of the export."""
    fold, exporter, kinds = Fold([rooms()]), EventExporter(), set()
    export_hash = sha256()
    for batch in log.batches():
        fold.apply(batch)
        kinds |= event_kinds(batch)
        for line in exporter.export_batch(batch):
            if line["type"] == "TermRelisted":
                # These follow from the catalogs, and are newer than the recorded digests.
                for field in ("changed", "added", "removed"):
                    line["body"].pop(field, None)
            export_hash.update(json.dumps(line, ensure_ascii=False, sort_keys=True).encode())
    head = log.head()
    return {
        "seq": head.seq,
        "epoch": head.epoch,
        "hash": head.hash.hex(),
        "commit_seq": log.commit_seq(),
        "kinds": sorted(kinds),
        "state": digest(fold.machines["rooms"]),
        "export": export_hash.hexdigest(),
    }


def digest(machine: Machine) -> str:
    """Return the SHA-256 of the machine's whole state."""
    assert isinstance(machine, RoomsMachine)
    return sha256(msgpack.packb(machine.inventory.to_plain())).hexdigest()


def event_digest(batches: Iterable[Batch]) -> str:
    computed = EventDigest()
    assert computed.apply(list(batches)) is None
    return computed.hexdigest()


def current_event_kinds() -> set[str]:
    """Return every event kind that this version can write."""
    kernel_kinds = {f"{kernel.APPLICATION}/{name}/{version}" for name, version in kernel.TYPES}
    return kernel_kinds | {f"rooms/{name}/{version}" for name, version in VERSIONS.items()}


def full_history() -> Driver:
    """Build a history that has every event kind and ends with a pending hold."""
    driver = first_release_history()
    correct_rooms(driver)
    share_rooms(driver)
    restrict_rooms(driver)
    add_term_dates(driver)
    add_dated_bookings(driver)
    cancel_bookings(driver)
    add_activated_history(driver)
    add_second_level_history(driver)
    add_requests_history(driver)
    restore_meeting_in_pause(driver)
    add_third_level_history(driver)
    add_people_history(driver)
    add_instructor_history(driver)
    add_fourth_level_history(driver)
    add_table_history(driver)
    add_sixth_level_history(driver)
    add_left_out_history(driver)
    add_question_history(driver)
    add_named_answers_history(driver)
    add_reversed_releases(driver)
    add_renames_history(driver)
    add_closure_link_history(driver)
    add_sign_out_history(driver)
    add_denied_class_history(driver.do, lambda: RequestHistory.of(driver.batches))
    add_exchange_history(driver)
    add_department_history(driver)
    driver.do(Reserve("held last", 1, "F1", 1, "P1", "2031-1", 1, 0, False))
    for event in OTHER_KERNEL_EVENTS:
        driver.commit(kernel.APPLICATION, kernel.encode_event(event))
    return driver


def first_release_history() -> Driver:
    """Build a history that uses only the features of the first release."""
    driver = Driver(rooms())
    driver.begin_epoch(START)
    for number in range(30):
        term, faculty = ("2025-2", "2026-1", "2026-2")[number % 3], number % 3 + 1
        driver.do(
            Reserve(
                f"t{number}",
                faculty,
                f"F{faculty}",
                number % 4,
                f"P{number % 4}",
                term,
                number % 4,
                number % 2,
                number % 2 == 0,
            )
        )
        if number % 5:
            driver.do(Answer(f"t{number}", faculty, number % 4 != 1))
        if number % 7 == 0:
            driver.do(Release(f"t{number - 3}", (number - 3) % 3 + 1, "operator:ana", "roof"))
        driver.now_us += HOLD_MS * 100_000
    driver.do(RaiseAlert("OVERLOAD", None))
    driver.extend(1_000)
    driver.now_us += LONG_HOLD_MS * 1_000
    driver.expire()
    driver.do(CloseTerm("2026-1", "operator:ana", drops_meetings=True))
    driver.do(Reserve("held", 1, "F1", 1, "P1", "2025-2", 1, 1, False))
    return driver


def correct_rooms(driver: Driver) -> None:
    """Open a term from a room list, correct an allocation, replace the list and rename a room."""
    driver.do(OpenTerm("open", "2027-1", LABELLED.rooms, "operator:ana"))
    driver.do(Reserve("labelled", 1, "F1", 1, "P1", "2027-1", 1, 1, False))
    for number, classrooms in enumerate((1, 4)):
        requirements = Requirements(40, ("Accesible",), ("A",))
        driver.do(Reserve(f"fit {number}", 1, "F1", 1, "P1", "2027-1", classrooms, 0, False, requirements))
    driver.do(Answer("fit 0", 1, True))
    [allocated_room] = driver.accept("fit 0").classrooms
    changes = (Change(1, "fit 0", allocated_room, "A3"),)
    driver.do(Correct("correct", "2027-1", "operator:ana", "flood", (allocated_room,), (), changes))
    remaining_rooms = (*LABELLED.rooms[:1], *LABELLED.rooms[2:5])
    driver.do(OpenTerm("relist", "2027-1", remaining_rooms, "operator:ana"))
    renamed_rooms = tuple(room._replace(id="Turing") if room.id == "A3" else room for room in reversed(remaining_rooms))
    driver.do(OpenTerm("rename", "2027-1", renamed_rooms, "operator:ana", (("A3", "Turing"),)))


def share_rooms(driver: Driver) -> None:
    """Share rooms by hour and by week, with a move and with requests that are denied for an overlap."""
    driver.do(OpenTerm("small", "2027-2", LABELLED.rooms[:1], "operator:ana"))
    for number, hours in enumerate((("MO 08:00-09:50", "WE 08:00-09:50"), ("MO 10:00-11:50",), ("WE 09:00-10:50",))):
        requirements = Requirements(20, (), (), parse_meeting_times(hours), f"0{number}")
        driver.do(Reserve(f"group {number}", 1, "F1", 1, "P1", "2027-2", 1, 0, False, requirements))
        driver.do(Answer(f"group {number}", 1, True))
    driver.do(OpenTerm("larger", "2027-2", LABELLED.rooms[:2], "operator:ana"))
    changes = (Change(1, "group 1", LABELLED.rooms[0].id, None),)
    driver.do(Correct("move", "2027-2", "operator:ana", "wheelchair", (), (), changes))
    for number, weeks in enumerate(("1-7", "8", "7")):
        requirements = Requirements(
            20, (), ("A2",), parse_meeting_times(["TU 08:00-09:50"]), "lab", parse_week_ranges([weeks])
        )
        driver.do(Reserve(f"weeks {number}", 1, "F1", 1, "P1", "2027-2", 1 + number // 2, 0, False, requirements))
        driver.do(Answer(f"weeks {number}", 1, True))


def restrict_rooms(driver: Driver) -> None:
    """Restrict a room to one faculty. Another faculty is denied the room, then gets it through an operator's swap."""
    common_room, restricted_room = LABELLED.rooms[0], LABELLED.rooms[1]._replace(kept_for=(OwningFaculty(2, "F2"),))
    driver.do(OpenTerm("kept", "2028-1", (common_room, restricted_room), "operator:ana"))
    driver.do(Reserve("both", 1, "F1", 1, "P1", "2028-1", 2, 0, False))
    for faculty in (1, 2):
        driver.do(Reserve(f"one {faculty}", faculty, f"F{faculty}", 1, "P1", "2028-1", 1, 0, False))
        driver.do(Answer(f"one {faculty}", faculty, True))
    changes = (
        Change(1, "one 1", common_room.id, restricted_room.id),
        Change(2, "one 2", restricted_room.id, common_room.id),
    )
    driver.do(Correct("swap", "2028-1", "operator:ana", "flood", (), (), changes))


def add_term_dates(driver: Driver) -> None:
    """Set a term's dates, close a room for two weeks, undo and repeat the closure, and amend a request."""
    term, (first, second) = "2028-2", LABELLED.ids[:2]
    driver.do(OpenTerm("dated", term, LABELLED.rooms[:2], "operator:ana"))
    holiday = ("2028-09-04", "2028-09-04", "Labor Day")
    driver.do(SetTermDates("dates", term, "operator:ana", "2028-08-28", "2028-12-15", (holiday,)))
    weekly = Requirements(
        20, (), (first,), parse_meeting_times(["MO 08:00-10:00", "WE 08:00-10:00"]), "A", also=("BIOL 3560 B",)
    )
    exam = weekly._replace(
        wishes=(second,), hours=parse_meeting_times(["WE 09:00-11:00"]), weeks=parse_week_ranges(["8"])
    )
    for name, rooms, requirements in (("weekly", 1, weekly), ("exam", 1, exam), ("denied", 2, weekly)):
        driver.do(Reserve(name, 1, "F1", 1, "P1", term, rooms, 0, False, requirements))
        driver.do(Answer(name, 1, True))
    closure = CorrectPlacements(
        "close",
        term,
        "operator:ana",
        "painting",
        (first,),
        changes=(Change(1, "weekly", first, None),),
        at=(Period(weeks=parse_week_ranges(["7-8"])),),
        allow_unplaced=True,
    )
    driver.do(closure)
    history = RequestHistory.of(driver.batches)
    driver.do(inverse_of(history, history.seq, "undo", "operator:ana", "late"))
    driver.do(closure._replace(transaction_id="close again"))
    amendment = Amendment(1, "weekly", 25, parse_meeting_times(["WE 08:00-10:00", "FR 08:00-10:00"]))
    driver.do(CorrectPlacements("amend", term, "faculty:1", "", amendments=(amendment,)))


def add_dated_bookings(driver: Driver) -> None:
    """Add bookings by date in two overlapping terms, changes from a date, a release and a dismissed import row."""
    term, other_term, today = "2029-1", "2029-1 short", "2029-01-24"
    for name, first, breaks in (
        (term, "2029-01-08", (("2029-02-05", "2029-02-09", "Winter break"),)),
        (other_term, "2029-01-28", ()),
    ):
        driver.do(OpenTerm(f"open {name}", name, LABELLED.rooms[:2], "operator:ana"))
        driver.do(SetTermDates(f"dates {name}", name, "operator:ana", first, "2029-03-02", breaks))
    monday = Requirements(20, hours=parse_meeting_times(["MO 08:00-10:00"]))
    requests = {
        "series": (term, monday._replace(first="2029-01-10", last="2029-02-26", details=(("title", "Genética"),))),
        "released": (
            term,
            monday._replace(weeks=parse_week_ranges(["1-6"]), skips_breaks=True, origin=(("id", "4711"),)),
        ),
        "talks": (term, Requirements(dates=(("2029-02-06", 540, 600), ("2029-02-13", 570, 660)))),
        "too large": (term, monday._replace(seats=900, origin=(("id", "4712"),))),
        "late": (other_term, Requirements(hours=parse_meeting_times(["TU 09:00-10:00"]), since="2029-02-01")),
    }
    for name, (term_name, requirements) in requests.items():
        driver.do(
            Reserve(name, 1, "F1", 1, "P1", term_name, 1, 0, False, requirements._replace(group=name), accept=True)
        )
    driver.do(Release("released", 1, "operator:ana", "not in the list", since=today, by_import=True))
    for name, amendment, day in (
        ("later", Amendment(1, "series", 25, parse_meeting_times(["MO 10:00-12:00"])), ""),
        ("cancel", Amendment(1, "series", cancels=True), "2029-02-12"),
        ("postpone", Amendment(1, "series", dates=(("2029-02-21", 840, 960),)), "2029-02-19"),
    ):
        correction = CorrectPlacements(name, term, "operator:ana", name, amendments=(amendment,))
        driver.do(correction._replace(since=today, first=day, last=day))
    driver.do(CorrectPlacements("dismiss", term, "operator:ana", "online", dismisses=((1, "too large"),)))


def cancel_bookings(driver: Driver) -> None:
    """Cancel all meetings of two bookings, and restore those of the second."""
    term = "2029-1"
    for name, day in (("cancelled", "2029-02-15"), ("restored", "2029-02-22")):
        requirements = Requirements(group=name, dates=((day, 840, 900),))
        driver.do(Reserve(name, 1, "F1", 1, "P1", term, 1, 0, False, requirements, planned="A2", accept=True))
        history = RequestHistory.of(driver.batches)
        booking = history.bookings_with_id(name)[0].to_state()
        [meeting] = booking.dated_times(booking.meetings).occurrences()
        base = CorrectPlacements(f"cancel {name}", term, "operator:ana", "speaker is ill")
        driver.do(BookingEditor(booking, base).select_meeting(meeting.day).cancel())
    history = RequestHistory.of(driver.batches)
    driver.do(inverse_of(history, history.seq, "restore", "operator:ana", "recovered"))


def restore_meeting_in_pause(driver: Driver) -> None:
    """Cancel two weeks of a series, and restore one of their meetings. Only format level 2 stores that."""
    term, name = "2029-1", "paused"
    requirements = Requirements(hours=parse_meeting_times(["FR 08:00-10:00"]), group=name)
    driver.do(Reserve(name, 1, "F1", 1, "P1", term, 1, 0, False, requirements, accept=True))
    pause = CorrectPlacements("pause", term, "operator:ana", "trip", amendments=(Amendment(1, name, cancels=True),))
    driver.do(pause._replace(first="2029-02-12", last="2029-02-25"))
    [booking] = RequestHistory.of(driver.batches).bookings_with_id(name)
    base = CorrectPlacements("restore in pause", term, "operator:ana", "back early")
    driver.do(BookingEditor(booking.to_state(), base).restore_meeting(date(2029, 2, 23)))


def projections() -> tuple[Projection, ...]:
    """Return an empty instance of each projection that servers save snapshots of."""
    return Fold([rooms()]), RequestHistory()


def store_log(name: str) -> None:
    """Store the log, its summary and its snapshots. Raise FileExistsError rather than overwrite a stored log."""
    LOGS_DIR.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as directory:
        log = LmdbLog.create(Path(directory), IDENTITY)
        batches = full_history().batches
        log.write(LogWrite(batches=batches, commit_seq=batches[-1].last_seq))
        expected = summarize(log) | {"format": FORMAT}
        snapshots = {}
        for projection in projections():
            catch_up(projection, log, log.commit_seq())
            snapshots[projection.name] = msgpack.packb(projection.to_plain())
        log.close()
        data = (Path(directory) / DATA_FILE).read_bytes()
    with (LOGS_DIR / f"{name}.json").open("x", encoding="utf-8") as file:
        file.write(json.dumps(expected, indent=1) + "\n")
    (LOGS_DIR / f"{name}.mdb.gz").write_bytes(gzip.compress(data, mtime=0))
    (LOGS_DIR / f"{name}.snapshots.gz").write_bytes(gzip.compress(msgpack.packb(snapshots), mtime=0))


if __name__ == "__main__":
    store_log(sys.argv[1])
