"""Draw random commands for terms with rules: publication, requesters, instructors, imports and their undoing.

These terms have their own dates and faculties, so that they do not disturb the booking model.
"""

from datetime import date, timedelta
from operator import attrgetter
from uuid import UUID

from projections.rooms import commands
from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange, Reserve, RoomPeriod
from projections.rooms.decisions.expected_values import dates_digest, rules_digest
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.meeting_times import is_weekly, spans_of
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requested_dates import listed_dates, resolve_dates
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.term_calendar import InvalidDates
from projections.rooms.domain.term_rules import EVERYONE, OPEN_TO, REQUESTER_ROLE
from projections.rooms.events import faculty_actor
from tests.property.bookings.campus import to_hours, to_weeks
from tests.property.bookings.operations import NotApplicable
from tests.replay.directory_operations import ACCOUNTS, FACULTIES, OPERATORS, RandomCommands
from tests.replay.list_edits import with_other_terms

WEIGHTS = {
    "open_ruled_term": 3, "date_ruled_term": 8, "set_rules": 5, "open_to_everyone": 5, "close_ruled_term": 0.3,
    "book_class": 16, "ask_for_room": 9, "answer_request": 4, "amend_class": 5, "cancel_class": 2, "move_class": 4,
    "restore_class": 2, "close_ruled_room": 2, "release_class": 4, "reinstate_class": 5, "dismiss_class": 2,
    "relist_ruled_term": 1, "propose_class": 3, "raise_ruled_alert": 0.5, "book_whole_days": 3,
    "ask_without_approval": 4, "assign_instructors": 4, "overbook_undated_term": 10, "reopen_ruled_rooms": 2,
    "book_around_dates": 4, "reschedule_around_dates": 3,
}  # fmt: skip
FIRST_MONDAY = date(2031, 3, 3)
WEEKS = 6
PREFIX = "ruled "


class RuledOperations(RandomCommands):
    """Each method named in WEIGHTS returns a command."""

    def open_ruled_term(self):
        if len(self._terms()) >= 2:
            raise NotApplicable
        rooms = tuple(self._new_room(f"R{number}") for number in self._some(range(8), 3, 5))
        rooms += (self._new_room("Hall")._replace(kind="classroom", kept_for=()),)  # the probes need one
        if self._happens(0.5):
            parts = tuple(Room(name, "classroom", "East", 15) for name in sorted(self._some("WXYZ", 2, 2)))
            names = tuple(part.id for part in parts)
            rooms += (*parts, Room("+".join(names), "classroom", "East", 30, parts=names))
        if self._happens(0.6):  # enough for an exam to move
            rooms += tuple(self._new_room(f"E{number}") for number in range(5))
        return self._operator_command(commands.OpenTerm, PREFIX + self._campus.new_id(), rooms=rooms)

    def date_ruled_term(self):
        undated = [term for term in self._terms() if not self._campus.calendar(term)]
        term = self._pick(undated or (self._terms() if self._happens(0.05) else ()))
        last = FIRST_MONDAY + timedelta(weeks=WEEKS, days=self._random.randrange(4))
        pauses = tuple((day, day, self._text("Holiday")) for day in self._some([self._day()], 0, 1))
        zone = (None, "UTC", "America/Bogota")[last.day % 3]
        command = self._operator_command(
            commands.SetTermDates, term, first=str(FIRST_MONDAY), last=str(last), pauses=pauses, zone=zone
        )
        if pauses:
            return command
        expected = dates_digest(self._campus.calendar(term), self._history.directory.time_zone, command)
        return command._replace(expected=expected)

    def relist_ruled_term(self):
        """Rename or remove a room, which the rules may name."""
        term = self._pick(self._terms())
        rooms = list(self._rooms(term))
        room, renamed = self._pick(room for room in rooms if room.id.startswith("R")), ()
        if self._happens(0.6):
            renamed = ((room.id, f"R {self._campus.new_id()}"),)
            rooms.append(room._replace(id=renamed[0][1]))
        rooms.remove(room)
        command = self._operator_command(commands.OpenTerm, term, rooms=tuple(rooms), renamed=renamed)
        command = command._replace(keeps_allocations=self._happens(0.5))
        return with_other_terms(command, self._history, self._terms())

    def set_rules(self):
        term = self._pick(self._terms())
        names = [name for room in self._rooms(term) for name in (room.id, room.building, *room.labels)]
        values = {
            "open_to": self._choice(OPEN_TO),
            "hours": to_hours([(day, self._choice([420, 540]), 1_200) for day in range(self._choice([0, 4, 5]))]),
            "lock_past": self._happens(0.5),
            "request_rooms": self._some(names, 0, 6),
            "without_approval": self._some(names, 0, 3),
            "notice_hours": self._random.randrange(48),
            "answer_days": self._random.randint(1, 9),
            "pending_max": self._random.randint(1, 4),
            "published": self._happens(0.4),
            "longest_hours": self._random.randrange(5),
            "days_ahead": self._choice([0, 40, 60]),
        }
        chosen = {name: values[name] for name in self._some(values, 1, len(values))}
        command = self._operator_command(commands.SetTermRules, term, **chosen)
        if len(chosen) % 2:
            return command
        return command._replace(expected=rules_digest(self._history.rules(term), command))

    def open_to_everyone(self):
        term = self._pick(term for term in self._terms() if not self._is_open_to_everyone(term))
        buildings = self._some((room.building for room in self._rooms(term)), 0, 1)
        return self._operator_command(commands.SetTermRules, term, open_to=EVERYONE, without_approval=buildings)

    def close_ruled_term(self):
        sender = self._sender(self._choice(OPERATORS))
        return commands.CloseTerm(self._dated_term(), sender.role, sender, drops_meetings=self._happens(0.7))

    def raise_ruled_alert(self):
        return commands.RaiseAlert(self._text("ALERT"), self._pick(self._terms()))

    def book_class(self):
        return self._class_request(self._pick(self._terms()))

    def book_around_dates(self):
        term = self._dated_term()
        request, rooms = self._class_request(term), [room.id for room in self._rooms(term)]
        fit = request.fit._replace(seats=self._choice([0, 10]), needs=(), hours=self._hours(), weeks=0, dates=())
        meetings = self._some(self._meetings(term, fit))
        elsewhere = tuple(Substitute(meeting, self._choice(["", *rooms])) for meeting in meetings)
        return request._replace(**_one_room(self._choice(self._rooms(term))), fit=fit, elsewhere=elsewhere)

    def reschedule_around_dates(self):
        booking, hours = self._pick(each for each in self._bookings("confirmed") if each.hours), self._hours()
        unplaced = self._some(self._meetings(booking.term.name, Requirements(hours=hours)))
        return self._correction(booking, amendments=(Amendment(*booking.key, hours=hours, unplaced=tuple(unplaced)),))

    def _meetings(self, term, fit):
        if (calendar := self._campus.calendar(term)) is None:
            raise NotApplicable
        try:
            times = resolve_dates(fit, calendar).times
        except InvalidDates:
            raise NotApplicable from None
        return listed_dates(calendar, spans_of(times), is_weekly(times))

    def _class_request(self, term):
        faculty_id = self._choice(FACULTIES)
        room, sender = self._choice(self._rooms(term)), self._staff(faculty_id)
        program_id, is_lab = self._random.randint(1, 6), self._happens(0.3)
        request = Reserve(
            self._new_id(),
            faculty_id,
            f"F{faculty_id}",
            program_id,
            f"Course {self._choice([program_id, self._random.randint(1, 3)])}",
            term,
            classrooms=0 if is_lab else self._choice([1, 1, 1, 2, 20]),
            labs=self._choice([1, 2, 20]) if is_lab else 0,
            partial=self._happens(0.2),
            fit=self._requirements(term, room),
            planned=self._choice([None, room.id]),
            accept=self._happens(0.85),
            hold_ms=self._choice([None, 2_000, 300_000]),
            attribution=sender,
            by_name=self._happens(0.3),
            checks=self._happens(0.2),
        )
        request = request._replace(local_id=not request.by_name)
        # Any other current term would take the request to the booking model, which does not expect it.
        if self._history.directory.current_term in (None, *self._terms()):
            request = request._replace(default_term=self._happens(0.4))
        if sender.role in OPERATORS and self._happens(0.3):
            too_many = request.fit._replace(seats=room.seats + 1, needs=())
            request = request._replace(**_one_room(room), fit=too_many, planned_only=True, over_capacity=True)
        return request

    def propose_class(self):
        """Leave a proposal unanswered, so that snapshots contain it."""
        request = self.book_class()
        building = self._choice(self._rooms(request.term)).building
        return request._replace(fit=request.fit._replace(needs=(building,)), accept=False, hold_ms=300_000)

    def book_whole_days(self):
        """Ask for a room all week, which the primary limits to the remaining days of a term whose past is locked."""
        term = self._pick(term for term in self._terms() if (rules := self._history.rules(term)) and rules.lock_past)
        faculty_id = self._choice(FACULTIES)
        sender = self._sender(faculty_actor(faculty_id))
        request = Reserve(self._new_id(), faculty_id, f"F{faculty_id}", 7, "Course 7", term, 1, 0)
        return request._replace(accept=True, attribution=sender)

    def overbook_undated_term(self):
        """Get a denial before the term has dates, which it usually gets within a few operations."""
        request = self._class_request(self._pick(term for term in self._terms() if not self._campus.calendar(term)))
        return request._replace(classrooms=20, partial=False, planned_only=False, over_capacity=False)

    def ask_for_room(self):
        term = self._term_for_requesters()
        room = self._pick(filter(self._history.rules(term).may_request, self._rooms(term)))
        return self._room_request(term, room, self._dates())

    def ask_without_approval(self):
        term = self._term_for_requesters()
        rules = self._history.rules(term)
        room = self._pick(room for room in self._rooms(term) if not rules.needs_approval(room, meeting_count=1))
        return self._room_request(term, room, self._dates()[-1:])

    def _room_request(self, term, room, dates):
        faculty_id = self._choice(FACULTIES)
        request = Reserve(self._new_id(), faculty_id, f"F{faculty_id}", 0, self._text("Talk"), term, 0, 0)
        requirements = Requirements(self._choice([0, 10]), dates=dates)
        return request._replace(**_one_room(room), fit=requirements, attribution=self._sender(REQUESTER_ROLE))

    def answer_request(self):
        booking = self._pick(self._history.pending_requests())
        sender = self._sender(self._choice([faculty_actor(booking.faculty_id), *OPERATORS]))
        if self._happens(0.2):
            sender = self._as_requester(booking.owner)
        accept, reason = self._happens(0.4), self._text("reason")
        return commands.Answer(booking.transaction_id, booking.faculty_id, accept, sender, reason)

    def amend_class(self):
        booking = self._booking("confirmed")
        values = {
            "accounts": self._accounts(),
            "seats": self._random.randint(5, 70),
            "name": self._text("Name"),
            "details": (("title", self._text("Title")),),
            "hours": self._hours(),
            "origin": self._origin(booking.term.name),
        }
        chosen = {name: values[name] for name in self._some(values)}
        if "accounts" in chosen and self._happens(0.5):
            chosen["assignments"] = self._assignments()
        amendment = Amendment(*booking.key, **chosen)
        return self._correction(booking, amendments=(amendment,), allow_unplaced=self._happens(0.5))

    def assign_instructors(self):
        booking, assignments = self._booking("confirmed"), self._assignments()
        if not assignments:
            raise NotApplicable
        accounts = tuple(account for account, _, _ in assignments)
        return self._correction(
            booking, amendments=(Amendment(*booking.key, accounts=accounts, assignments=assignments),)
        )

    def cancel_class(self):
        booking = self._booking("confirmed")
        day = str(self._pick(booking.dated_times(booking.placements[0].times).occurrences()).day)
        command = self._correction(booking, amendments=(Amendment(*booking.key, cancels=True),), first=day, last=day)
        if (people := booking.requirements.instructors) and self._happens(0.5):
            sender = self._as_requester(self._choice(people))
            command = command._replace(actor=faculty_actor(booking.faculty_id), attribution=sender)
        return command

    def restore_class(self):
        booking = self._pick(each for each in self._bookings("confirmed") if each.requirements.cancelled and each.hours)
        day = self._choice(booking.requirements.cancelled)
        start, end = (slot % 288 * 5 for slot in booking.requirements.hours[:2])
        amendment = Amendment(*booking.key, restores=((day, start, end),))
        return self._correction(booking, amendments=(amendment,), first=day, last=day)

    def move_class(self):
        booking = self._booking("confirmed")
        room = booking.term.catalog.ids[self._choice(booking.placements).room]
        destination = self._choice([None, "", self._choice(self._rooms(booking.term.name)).id])
        changes = (Change(*booking.key, room, destination),)
        if self._happens(0.25):
            fields = {"reason": self._text("reason"), "changes": changes, "read_seq": self._read_seq()}
            return self._operator_command(commands.Correct, booking.term.name, **fields)
        if self._happens(0.5):
            return self._correction(booking, changes=changes, first=self._day())
        change = PlacementChange(*booking.key, room, destination, weeks=self._weeks())
        return self._correction(booking, changes=(change,))

    def close_ruled_room(self):
        term = self._dated_term()
        if self._happens(0.4):
            closed = (self._choice(self._rooms(term)).id,)
            return self._operator_command(commands.Correct, term, reason=self._text("reason"), closes=closed)
        closures = tuple(
            RoomPeriod(room.id, self._happens(0.7), self._choice([(), self._hours()]), self._weeks())
            for room in self._some(self._rooms(term), 1, 2)
        )
        return self._operator_command(CorrectPlacements, term, reason=self._text("reason"), closures=closures)

    def reopen_ruled_rooms(self):
        term = self._history.terms[self._dated_term()]
        closed = self._some(term.catalog.ids[position] for position in term.closures_at(self._history.seq))
        if not closed:
            raise NotApplicable
        return self._operator_command(commands.Correct, term.name, reason=self._text("reason"), reopens=closed)

    def release_class(self):
        # Prefer corrected bookings, of which a release must keep more for a reinstatement.
        corrected = [booking for booking in self._bookings("confirmed") if booking.revision_seqs]
        booking = self._choice([self._booking("confirmed"), *corrected])
        sender = self._staff(booking.faculty_id)
        periods = self._choice([None, (Period(weeks=to_weeks(range(self._random.randint(1, WEEKS), 54))),)])
        return commands.Release(
            booking.transaction_id,
            booking.faculty_id,
            sender.role,
            self._text("reason"),
            by_import=self._happens(0.7),
            attribution=sender,
            at=periods,
            is_undo=self._happens(0.3),
            read_seq=self._read_seq(),
            **self._sender_time(),
        )

    def reinstate_class(self):
        released = [each for each in self._bookings("released") if each.has_reversible_release]
        booking = self._pick(sorted(released, key=attrgetter("ended_seq"))[-2:])  # older ones can seldom return
        sender, periods = (
            self._staff(booking.faculty_id),
            (Period(self._choice([(), booking.requirements.hours]), self._weeks()),),
        )
        arguments = booking.transaction_id, booking.faculty_id, sender.role, self._text("reason"), booking.ended_seq
        return commands.Reinstate(*arguments, sender, at=periods if self._happens(0.7) else None)

    def dismiss_class(self):
        booking = self._pick(each for each in self._bookings("denied") if not each.dismissed_seq)
        command = self._correction(booking, dismisses=(booking.key,))
        senders = (self._history.attribution(seq) for seq in self._history.dismissed.values())
        if import_ids := [sender.import_id for sender in senders if sender and sender.import_id]:
            fields = {"import_id": "", "undone_import_id": import_ids[0], "request_digest": ""}
            return command._replace(attribution=command.attribution._replace(**fields))
        return command

    # -- senders

    def _staff(self, faculty_id):
        """Return a sender who may change a faculty's bookings, perhaps within an import or its undoing."""
        sender = self._sender(self._choice([faculty_actor(faculty_id), self._choice(OPERATORS)]))
        directory = self._history.directory
        import_ids = [*directory.latest_imports.values(), *list(directory.superseded_imports)[-1:]]
        if import_ids and self._happens(0.6):
            field = self._choice(["import_id", "import_id", "undone_import_id"])
            return sender._replace(**{field: self._choice(import_ids)})
        return sender._replace(request_digest=self._choice(["", self._hash()[:16]]))

    def _as_requester(self, name):
        return self._sender(REQUESTER_ROLE)._replace(name=name)

    def _operator_command(self, kind, term, **fields):
        sender = self._sender(self._choice(OPERATORS))
        return kind(self._campus.new_id(), term, actor=sender.role, attribution=sender, **fields)

    def _correction(self, booking, **fields):
        sender = self._staff(booking.faculty_id)
        arguments = self._campus.new_id(), booking.term.name, sender.role, self._text("reason")
        return CorrectPlacements(
            *arguments, attribution=sender, read_seq=self._read_seq(), **self._sender_time(), **fields
        )

    # -- existing terms and bookings

    def _terms(self):
        return [name for name, term in self._history.terms.items() if name.startswith(PREFIX) and not term.closed_seq]

    def _dated_term(self):
        return self._pick(filter(self._campus.calendar, self._terms()))

    def _term_for_requesters(self):
        return self._pick(filter(self._is_open_to_everyone, filter(self._campus.calendar, self._terms())))

    def _is_open_to_everyone(self, term):
        rules = self._history.rules(term)
        return rules is not None and rules.open_to == EVERYONE

    def _rooms(self, term):
        return self._history.terms[term].catalog.current_rooms

    def _bookings(self, state):
        return [booking for term in self._terms() for booking in self._history.bookings(term, (state,))]

    def _booking(self, state):
        return self._pick(booking for booking in self._bookings(state) if booking.placements)

    # -- values

    def _new_id(self):
        """Return an id in one of the three stored forms: short text, long text or UUID."""
        text = self._campus.new_id()
        return self._choice([text, text.ljust(60, "x"), str(UUID(int=self._random.getrandbits(128)))])

    def _read_seq(self):
        """Return no position, the current one, or one that a change may have overtaken."""
        seq = self._history.seq
        return self._choice([0, 0, seq, max(seq - self._random.randrange(30), 0)])

    def _sender_time(self):
        if self._happens(0.7):
            return {}
        day = self._choice([str(FIRST_MONDAY), self._day(), WHOLE_TERM])
        return {"since": day, "since_minute": self._choice([0, *self._times()])}

    def _origin(self, term):
        """Return the origin of an imported row, which may replace earlier requests, or one of another program."""
        if self._happens(0.5):
            return ((self._choice(["id", "key"]), self._text("row")),)
        earlier = self._some((booking.number for booking in self._history.bookings(term)), 0, 2)
        return Origin(Requirements(), row_id=self._text("row"), replaces=earlier).to_stored()

    def _new_room(self, name):
        kept_for = tuple(OwningFaculty(each, f"F{each}") for each in self._some(FACULTIES, 1, 2))
        return Room(
            name,
            self._choice(["classroom", "classroom", "lab"]),
            self._choice(["North", "South"]),
            self._random.randint(20, 60),
            tuple(sorted(self._some(["piano", "ramp"], 0, 2))),
            kept_for=tuple(sorted(kept_for)) if self._happens(0.15) else (),
        )

    def _requirements(self, term, room):
        values = {
            "seats": self._choice([10, 15, 20, 30, 900]),
            "needs": self._choice([room.labels, (room.building,)]),
            "wishes": self._some(["North", "South"], 1, 1),
            "group": self._text("Group"),
            "also": (self._text("Other"),),
            "details": tuple((name, self._text(name)) for name in sorted(self._some(["instructor", "title"]))),
            "origin": self._origin(term),
            "skips_breaks": True,
        }
        weekly = {"hours": self._hours()}
        times = self._choice(
            [
                self._choice([{}, {"weeks": self._weeks()}]),
                weekly,
                weekly,
                weekly | {"weeks": self._weeks()},
                weekly | {self._choice(["since", "first", "last"]): self._day()},
                weekly | {"first": str(FIRST_MONDAY), "last": self._day()},
                {"dates": self._dates()},
            ]
        )
        if not self._campus.calendar(term) and self._happens(0.7):
            term_start = FIRST_MONDAY + timedelta(weeks=self._random.randrange(2))
            times = weekly | {"weeks": self._weeks(), "term_start": str(term_start)}
        chosen = {name: values[name] for name in self._some(values, 0, 5)}
        accounts = self._accounts()
        return Requirements(accounts=accounts, assignments=self._assignments() or (), **times, **chosen)

    def _assignments(self):
        if self._history.directory.format_level < 4:
            return None
        return tuple((account, self._choice([(), self._hours()]), self._weeks()) for account in self._accounts())

    def _accounts(self):
        return tuple(sorted(self._some(ACCOUNTS, 0, 2)))

    def _day(self):
        return str(FIRST_MONDAY + timedelta(weeks=self._random.randrange(WEEKS), days=self._random.randrange(4)))

    def _dates(self):
        return tuple(sorted({(self._day(), *self._times()) for _ in range(self._choice([1, 1, 2]))}))

    def _times(self):
        start = self._random.randrange(480, 1_020, 30)
        return start, start + self._choice([50, 60, 120])

    def _hours(self):
        return to_hours([(weekday, *self._times()) for weekday in sorted(self._some(range(4), 1, 2))])

    def _weeks(self):
        return to_weeks(self._some(range(1, WEEKS + 1), 2, 4))


def _one_room(room):
    return {"planned": room.id, "classrooms": int(room.kind != "lab"), "labs": int(room.kind == "lab")}
