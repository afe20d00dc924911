"""Import files into a state machine, in the steps of their previews."""

from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch
from uuid import uuid4

from es.replication.fold import Fold
from nodes.config.cluster import single_host_config
from nodes.rooms.clients.routing import SenderIdentity
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import faculty, principal
from nodes.rooms.wire.messages import ProgramRequest, ReleaseRequest
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.log.logged_settings import logged_settings_from_history
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.errors import ImportInterrupted
from ops.services.imports.import_preview import unreadable_row_sections
from ops.services.imports.import_results import ImportReport
from ops.services.imports.import_undo import plan_undo
from ops.services.imports.list_import import with_list_choices
from ops.services.imports.term_for_import import inherit_denied_row_origin, read_import_history, term_details
from ops.services.imports.undo_sending import UndoPreview, send_undo
from ops.services.plans import Actor
from ops.text.translations import get_translations
from projections.rooms.commands import (
    Amendment,
    CorrectPlacements,
    Proposal,
    Release,
    Reserve,
    SetTermDates,
    TermChangeResult,
)
from projections.rooms.domain.meeting_times import format_hours_compactly, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.preview import ImportPreview
from projections.rooms.planning.trial.dry_run import requirements_to_send
from projections.rooms.queries.import_changes import import_changes
from projections.rooms.queries.placements import PlacementQuery
from tests.laws.memory_server import MemoryConnection
from tests.unit.rooms.planning.campus import ROOMS, TERM, campus

HEADER = "Course,Section,Students,Hours,Needs\n"
ANA, BO, CY = "ana@example.edu", "bo@example.edu", "cy@example.edu"
FACULTIES, OPERATOR, TEXTS = {1: "Ingeniería", 2: "Artes"}, "operator:ana", get_translations("en")
_CONFIG = replace(single_host_config(Path("unused"), cluster_id="campus", faculties=0), security="none")


class _Connection(MemoryConnection):
    """Requests rooms as the faculties do, with the same program ids as `Registrar.book`."""

    def __init__(self, registrar, config, answers_releases):
        super().__init__(registrar.driver, config, principal(OPERATOR))
        self._programs, self._answers_releases = registrar.programs, answers_releases

    def start_calls(self, calls):
        for call in calls:
            if isinstance(call.request, ReleaseRequest) and not self._answers_releases:
                call.on_done(None)
            else:
                is_booking = isinstance(call.request, Reserve)
                self.principal = faculty(call.request.faculty_id) if is_booking else principal(OPERATOR)
                super().start_calls([call])

    def _booking_call(self, submission, message, started_us):
        program_id = self._programs.setdefault(message.program, len(self._programs) + 1)
        return super()._booking_call(submission, message._replace(by_name=False, program_id=program_id), started_us)


class _DriverLog(NamedTuple):
    registrar: Registrar

    def query(self, read):
        return read(self.registrar.history)

    def query_after(self, read, _receipt):
        return self.query(read)

    def state(self):
        state = Fold([self.registrar.driver.machine])
        for batch in self.registrar.driver.batches:
            state.apply(batch)
        return state


class Registrar:
    """Imports files into a term whose classrooms are computers (30 seats, pc), plain (40) and large (90).

    `report` has the results of the latest preview, and `now` is the time that events record.
    """

    def __init__(self, *, has_dates=False, rooms=ROOMS):
        self.now, self._history = datetime(2026, 8, 1), RequestHistory()  # noqa: DTZ001 - local time
        self.driver, self.programs, self.import_id = campus(lambda _: self.now, rooms), {}, ""
        if has_dates:
            exams = ("2026-12-14", "2026-12-18", "Exams")
            self.driver.do(SetTermDates("dates", TERM, OPERATOR, "2026-08-31", "2026-12-18", (exams,)))

    @property
    def history(self):
        for batch in self.driver.batches:
            if batch.first_seq > self._history.seq:
                self._history.apply(batch)
        return self._history

    @property
    def seq(self):
        return self.driver.batches[-1].last_seq

    def read(self, text, answers=None, **options):
        details = term_details(self.history, None, TERM)
        return read_list(text.encode(), ListOptions(TERM, FACULTIES, faculty_id=1, details=details, **options), answers)

    def preview(
        self, rows, header=HEADER, *, cross_listed=False, apart=False, keeps_rooms=False, faculty_ids=None, **options
    ):
        imported = self.read(header + rows, apart=apart)
        imported = with_list_choices(imported, cross_listed=cross_listed, keep_rooms=keeps_rooms)
        machine = self.driver.machine.fresh()
        machine.restore(self.driver.machine.to_plain())
        context = ListContext(
            read_import_history(self.history, TERM),
            unreadable_row_sections(imported),
            faculty_ids,
            keeps_rooms=keeps_rooms,
            roomless_sections=imported.roomless_sections,
        )
        dry_run = ImportPreview(machine, self.seq, self.driver.now_us, FACULTIES)
        preview = dry_run.run(imported.requests, TERM, ImportOptions(**{"replaces": True} | options), context=context)
        self.report = ImportReport(imported, preview, TEXTS)
        return preview

    def send(self, rows, header=HEADER, *, releases=True, **options):
        """Send an import as previewed, checking that no listed section loses its room.

        Without `releases`, it is interrupted before it releases a booking that it has replaced.
        """
        preview, sender = self.preview(rows, header, **options), self._sender(answers_releases=releases)
        withdrawn_ids = {booking.transaction_id for booking in preview.withdrawn_bookings}
        names_before = self.names(without=withdrawn_ids)
        names_before -= {member.name for member in preview.missing_members if member.is_removed}
        cancelled_before = {(section.name, day) for section in self.sections() for day in section.fit.cancelled}
        submission = BulkSubmission(preview.imported_requests, TERM, sender, preview, operator=principal(OPERATOR))
        submission.start()
        self.import_id = submission.import_id
        with nullcontext() if releases else suppress(ImportInterrupted):
            submission.send()
            assert submission.is_complete, (submission.mismatches, submission.move_refusal)
        assert not submission.mismatches
        is_renamed = any(change.field == "sections" for row in preview.rows for change in row.changes)
        for section in self.sections():
            # A replacement needs no room if all its meetings had already been cancelled.
            cancelled = {(section.name, day) for day in section.fit.cancelled}
            if section.fit.is_cancelled and cancelled and cancelled <= cancelled_before:
                names_before -= set(section.names)
        assert names_before <= self.names() or is_renamed
        return preview

    def undo(self, now=None):
        """Undo the latest import, and return the changes that are left alone."""
        log, actor = _DriverLog(self), Actor.with_key(principal(OPERATOR))
        imported = import_changes(self.history, self.import_id, now)
        plan = plan_undo(log.state(), imported, dict.fromkeys(FACULTIES, OPERATOR))
        preview = UndoPreview(imported, self.seq, plan, whole_term=now is None)
        assert send_undo(log, self._sender(), actor, preview, lambda *_: None).refused == []
        return plan.skipped_changes

    @contextmanager
    def attributed(self, attribution):
        def decide_attributed(command, **options):
            return decide(command._replace(attribution=attribution), **options)

        decide = self.driver.decide
        with patch.object(self.driver, "decide", decide_attributed):
            yield

    def _sender(self, *, answers_releases=True):
        config = replace(_CONFIG, logged=logged_settings_from_history(self.history)._replace(faculties=FACULTIES))
        return Sender(config, SenderIdentity(), _Connection(self, config, answers_releases))

    def place_by_hand(self, transaction_id, *, classrooms=1, since="", **values):
        """Request a denied row again with other values, as the form does. Return the result."""
        history = self.history
        [row] = history.rows_with_id(transaction_id)
        requirements = history.parameters_of(row).fit._replace(origin=(), since=since, **values)
        request = ProgramRequest(history.booking(row).program, classrooms, 0, TERM, fit=requirements)
        faculty_id = history.requester_of(row).faculty_id
        requirements = inherit_denied_row_origin(history, history.decided[row], faculty_id, request).fit
        return self._reserve(f"by hand {self.seq}", (0, "", faculty_id, request.program, classrooms, 0), requirements)

    def request(self, row, since=""):
        request = row.request
        return self._reserve(request.transaction_id, request, requirements_to_send(request.fit, since), row.planned)

    def submit(self, request, faculty_id=1):
        """Send a `ProgramRequest`, and return the result."""
        row = 0, "", faculty_id, request.program, request.classrooms, request.labs
        return self._reserve(request.transaction_id, row, request.fit, request.planned)

    def _reserve(self, transaction_id, request, requirements, planned=None):
        number = self.programs.setdefault(request[3], len(self.programs) + 1)
        answer = self.driver.reserve(
            transaction_id,
            *request[4:6],
            fit=requirements,
            planned=planned,
            program=request[3],
            program_id=number,
            faculty_id=request[2],
            faculty=FACULTIES.get(request[2], f"Faculty {request[2]}"),
        )
        return self.driver.accept(transaction_id, request[2]) if isinstance(answer, Proposal) else answer

    def send_as_released(self, rows, header=HEADER, *, cross_listed=False):
        """Send rows without their dates, details and origin, as earlier releases did."""
        imported = self.read(header + rows)
        for request in (
            imported.with_combined_sections(imported.combinable_listings) if cross_listed else imported
        ).requests:
            self._reserve(request.transaction_id, request, Requirements(*request.fit[:7]))

    def book(self, name, seats, *hours, labs=0, **fields):
        """Book a room by hand, and return the transaction id."""
        program, group = name.split()
        transaction_id, requirements = (
            str(uuid4()),
            Requirements(seats, hours=parse_meeting_times(hours), group=group, **fields),
        )
        self._reserve(transaction_id, (0, "", 1, program, 1 - labs, labs), requirements)
        return transaction_id

    def correct(self, reason, **fields):
        answer = self.driver.do(CorrectPlacements(str(uuid4()), TERM, OPERATOR, reason, **fields))
        assert isinstance(answer, TermChangeResult), answer

    def amend(self, index, **values):
        """Change the booking of a row of the latest import by hand."""
        self.correct("by hand", amendments=(Amendment(1, self.report.rows[index].transaction_id, **values),))

    def release(self, index):
        self.driver.do(Release(self.report.rows[index].transaction_id, 1, OPERATOR, "by hand"))

    def kinds(self):
        """Return the kind of each result of the latest import, followed by the names of its missing rows."""
        return [*(str(row.kind) for row in self.report.rows), *(row.name for row in self.report.missing_bookings)]

    def sections(self):
        return PlacementQuery(self.history, TERM).sections

    def names(self, without=()):
        sections = [section for section in self.sections() if section.transaction_id not in without]
        return {name for section in sections if section.placements for name in section.names}

    def rooms(self):
        return [
            f"{' / '.join(section.names)} {section.fit.seats} {format_hours_compactly(section.fit.hours)[:5]} "
            f"{placement.room}"
            for section in self.sections()
            for placement in section.placements
        ]

    def count(self, event):
        return len(self.driver.events(event))


def open_registrar():
    return Registrar(has_dates=True)
