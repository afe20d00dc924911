"""A fixed history in which each collection in a command or event has many members, and single commands log many events.

Random histories mostly change one thing at a time, and a set with one member has only one order.
"""

from datetime import date, timedelta

from projections.rooms import commands
from projections.rooms.commands import Amendment, Change, ClosurePart, PlacementChange, RoomPeriod
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.import_answers import HEADERS_PER_FACULTY_MAX
from projections.rooms.directory.left_out_rows import REMARK_VALUES_MAX, REMARKS_MAX, LeftOutRow, Remark
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.origin import origin_of_answer
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import EVENTS_PROGRAM, Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.term_rules import EVERYONE, REQUESTER_ROLE
from projections.rooms.queries.undo import inverse_of
from tests.property.bookings.campus import OPERATOR, Campus, to_hours, to_weeks
from tests.unit.rooms.directory.office import grant

MEMBERS = range(6)
EVA = "eva@example.edu"
TERM, FIRST_MONDAY = "bulk", date(2031, 3, 3)


def names(pattern):
    return tuple(pattern.format(number) for number in MEMBERS)


def day(week, weekday=0):
    return str(FIRST_MONDAY + timedelta(weeks=week - 1, days=weekday))


def named_texts(pattern):
    return tuple(zip(names("field{}"), names(pattern), strict=True))


LABELS, ACCOUNTS, CLASSES = names("label{}"), names("person{}@example.edu"), names("class {}")
FACULTIES = tuple(OwningFaculty(number + 1, f"F{number + 1}") for number in MEMBERS)
HOURS = to_hours([(weekday, 480, 600) for weekday in MEMBERS])
PERIODS = tuple(Period(to_hours([(weekday, 480, 600)]), to_weeks([weekday + 2])) for weekday in MEMBERS)
ASSIGNMENTS = tuple((account, *period) for account, period in zip(ACCOUNTS, PERIODS, strict=True))
DATES = tuple((day(2, weekday), 720, 780) for weekday in MEMBERS)


class BulkHistory:
    """With other arguments, the same names stand for other rooms and dates, which exposes a cache keyed by name."""

    def __init__(self, seats=40, weeks=15):
        self._seats, self._weeks = seats, weeks
        self.campus, self.log = Campus(FIRST_MONDAY - timedelta(7)), []

    def steps(self):
        """Send each command, and yield after it."""
        bookings = self._bookings, self._corrections, self._exam, self._taken_dates, self._denied_class
        for part in (self._directory, self._term, *bookings, self._pending_requests):
            for command in part():
                self.log.append(str(command))
                answer, seq = self.campus.send(command)
                assert seq, answer
                yield

    def _directory(self):
        faculty_ids = tuple(faculty_id for faculty_id, _ in FACULTIES)
        roles = tuple(f"faculty:{faculty_id}" for faculty_id in faculty_ids)
        kept, ended, revoked = (
            [grant(name, *roles, creator=creator) for name in names(pattern)]
            for pattern, creator in (("kept {}", EVA), ("ended {}", EVA), ("revoked {}", ""))
        )
        meanings = tuple(("Type", value, "lab") for value in names("value {}"))
        remarks = tuple(Remark("unclear_day", names("day {}")[:REMARK_VALUES_MAX]) for _ in range(REMARKS_MAX))
        changes = [
            events.TimeZoneChosen("America/Bogota"),
            events.FacultiesAdded(tuple(map(tuple, FACULTIES))),
            *map(events.GrantCreated, (*kept, *ended, *revoked)),
            events.GrantsRevoked(tuple(link.id for link in revoked), "test"),
            events.RolesAssigned(EVA, roles),
            *map(events.SessionsEnded, ACCOUNTS),
            events.PersonRemoved(EVA, tuple(link.id for link in kept)),
            *(events.KeyRevoked(role, "key") for role in roles),
            events.ErasureOrdered(EVA, names("Name {}")),
            events.ImportStarted("import", TERM, faculty_ids),
            events.ImportAnswersSaved(
                "header",
                faculty_ids,
                "",
                meanings,
                names("Title {}"),
                tables=tuple(tuple(enumerate(names(role + " {}"))) for role in names("role {}")),
            ),
            events.RowsLeftOut(
                TERM, 1, "list", tuple(LeftOutRow(1, name, remarks=remarks) for name in names("Art {}"))
            ),
            events.MailPositionSaved("cluster", "a", 1, 1, 2, deferred=ACCOUNTS),
        ]
        # More headers than a faculty may keep, both with answers and with only a table.
        for number in range(HEADERS_PER_FACULTY_MAX + 1):
            table = events.ImportAnswersSaved(f"table {number}", (1,), titles=("Course",), tables=(((0, "program"),),))
            changes += table, events.ImportAnswersSaved(f"answers {number}", (1,), "program")
        return map(self._directory_change, changes)

    def _term(self):
        def classrooms(pattern, **fields):
            return tuple(Room(name, "classroom", name[0], self._seats, LABELS, **fields) for name in names(pattern))

        rooms = (
            *(room for building in "ABCDEFG" for room in classrooms(building + "{}")),
            *(room._replace(kind="lab") for room in classrooms("L{}")),
            *classrooms("K{}", kept_for=FACULTIES, departments=names("Department {}")),
            Room("Hall", "classroom", "E", 240, parts=names("E{}")),
        )
        yield commands.OpenTerm("open", TERM, rooms + classrooms("R{}") + classrooms("X{}"), OPERATOR)
        pauses = tuple((day(12, weekday), day(12, weekday), f"Holiday {weekday}") for weekday in MEMBERS)
        yield commands.SetTermDates("dates", TERM, OPERATOR, day(1), day(self._weeks), pauses)
        mistaken = tuple((day(13, weekday), day(13, weekday), "Mistake", day(11, weekday + 1)) for weekday in MEMBERS)
        yield commands.SetTermDates("add breaks", TERM, OPERATOR, pauses=mistaken)
        yield commands.SetTermDates("drop breaks", TERM, OPERATOR, drops=tuple(first for first, *_ in mistaken))
        yield commands.SetTermRules(
            "rules",
            TERM,
            OPERATOR,
            open_to=EVERYONE,
            hours=to_hours([(weekday, 420, 1_200) for weekday in MEMBERS]),
            request_rooms=names("D{}") + names("R{}"),
            without_approval=names("R{}"),
            pending_max=len(MEMBERS),
        )
        yield self._request("first", None, planned="R0")
        renamed = tuple(zip(names("R{}"), names("S{}"), strict=True))
        edits = []
        for term in names("other {}"):
            yield commands.OpenTerm(f"open {term}", term, classrooms("R{}") + classrooms("X{}"), OPERATOR)
            catalog_id = self.campus.history.terms[term].catalog.catalog_id
            edits.append(commands.RoomListEdit(term, catalog_id, classrooms("S{}"), renamed, names("X{}")))
        yield commands.OpenTerm("relist", TERM, rooms + classrooms("S{}"), OPERATOR, renamed, other_terms=tuple(edits))

    def _bookings(self):
        weekly = Requirements(
            needs=LABELS,
            wishes=tuple("ABCDEK"),
            hours=HOURS,
            also=names("Course {}"),
            details=named_texts("detail {}"),
            origin=named_texts("cell {}"),
            accounts=ACCOUNTS,
            assignments=ASSIGNMENTS,
            first=day(1, 2),
        )
        dated = Requirements(dates=DATES)
        for number in MEMBERS:
            yield self._request(CLASSES[number], weekly, planned=f"A{number}")
            yield self._request(f"denied {number}", dated if number else weekly)._replace(classrooms=100)
        yield self._request("many rooms", dated)._replace(classrooms=len(MEMBERS), labs=2 * len(MEMBERS))
        yield commands.Release("many rooms", 1, OPERATOR, "test")
        yield self._request("large", Requirements(50, hours=to_hours([(0, 1_080, 1_140)])))
        yield self._request("returning", weekly, planned="K0")
        yield commands.Release(
            "returning", 1, OPERATOR, "test", by_import=True, attribution=Attribution(import_id="import")
        )
        yield commands.Reinstate("returning", 1, OPERATOR, "test", self.campus.history.seq, at=PERIODS)
        yield self._request("ending", weekly, planned="K1")
        yield commands.Release("ending", 1, OPERATOR, "test", at=PERIODS)

    def _corrections(self):
        def amend(scope, **values):
            return self._correction(amendments=tuple(Amendment(1, name, **values) for name in CLASSES), **scope)

        def moves(building, **times):
            return tuple(
                PlacementChange(1, CLASSES[each], f"A{each}", building and f"{building}{each}", **times)
                for each in MEMBERS
            )

        yield self._correction(dismisses=tuple((1, name) for name in names("denied {}")))
        yield self._correction(changes=moves("B", hours=HOURS[:-2], weeks=to_weeks([10])))
        yield self._correction(closes=names("A{}"), changes=moves(None), at=PERIODS)
        closure_seq = self.campus.history.seq
        lifts = tuple(ClosurePart(closure_seq, names("A{}"), *period) for period in PERIODS)
        yield self._correction(reopens=names("A{}"), lifts=lifts)
        yield inverse_of(self.campus.history, self.campus.history.seq, "close again", OPERATOR, "test")
        yield self._correction(reopens=names("A{}"))
        yield self._correction(
            changes=tuple(
                PlacementChange(1, CLASSES[each], f"B{each}", f"A{each}", HOURS[:-2], to_weeks([10]))
                for each in MEMBERS
            ),
            refills=names("A{}"),
        )
        yield self._correction(changes=moves("B", hours=HOURS[:-2], weeks=to_weeks([10])), vacates=names("A{}"))
        yield commands.Correct("close", TERM, OPERATOR, "test", closes=names("G{}"))
        yield commands.Correct("reopen", TERM, OPERATOR, "test", reopens=names("G{}"))
        yield self._correction(closures=tuple(RoomPeriod(room, True, HOURS) for room in names("L{}")))
        lifts = (ClosurePart(self.campus.history.seq, names("L{}"), HOURS, to_weeks([2])),)
        yield self._correction(reopens=names("L{}"), at=(Period(HOURS, to_weeks([2])),), lifts=lifts)
        yield amend({}, details=named_texts("new {}"), origin=named_texts("new {}"), needs=LABELS[1:], name="New")
        yield amend({"since": day(3)}, accounts=names("substitute{}@example.edu"))
        yield amend({"first": day(9), "last": day(9, 6)}, cancels=True)
        yield amend({"first": day(2), "last": day(2, 6)}, dates=DATES)
        for number in MEMBERS:
            yield amend({"since": day(number + 3)}, seats=10 + number)
        yield amend({"since": day(2)}, seats=9, hours=to_hours([(weekday, 480, 570) for weekday in MEMBERS]))
        yield inverse_of(self.campus.history, self.campus.history.seq, "undo", OPERATOR, "test")
        yield amend({"first": day(9), "last": day(9, 6)}, restores=tuple((day(9, each), 480, 600) for each in MEMBERS))
        yield inverse_of(self.campus.history, self.campus.history.seq, "undo again", OPERATOR, "test")
        yield amend({}, accounts=ACCOUNTS, assignments=ASSIGNMENTS)

    def _taken_dates(self):
        """Book a class around a taken date of each weekly time, then give it times at which no room is free."""
        hours, later_hours = (to_hours([(weekday, start, start + 60) for weekday in MEMBERS]) for start in (960, 1_020))
        taken, later_taken = (tuple((day(5, each), start, start + 60) for each in MEMBERS) for start in (960, 1_020))
        yield self._request("talks", Requirements(dates=taken), planned="G0")
        elsewhere = tuple(Substitute(meeting, f"G{max(number, 1)}") for number, meeting in enumerate(taken))
        yield self._request("around", Requirements(hours=hours), planned="G0", elsewhere=elsewhere)
        every_room = self._request("fair", Requirements(dates=later_taken), partial=True)
        yield every_room._replace(classrooms=100)
        yield self._correction(amendments=(Amendment(1, "around", hours=later_hours, unplaced=later_taken),))

    def _denied_class(self):
        """Cancel meetings of a class without a room, which is denied again and then booked."""
        requirements = Requirements(hours=to_hours([(weekday, 1_140, 1_200) for weekday in MEMBERS]))
        yield self._request("roomless", requirements)._replace(classrooms=100)
        for number in MEMBERS:
            cancelled = day(number + 2, number)
            yield self._correction(
                amendments=(Amendment(1, "roomless", cancels=True),), first=cancelled, last=cancelled
            )
        origin = origin_of_answer(self.campus.history.bookings_with_id("roomless")[0].number)
        yield self._request("roomless again", requirements._replace(origin=origin))._replace(classrooms=100)
        origin = origin_of_answer(self.campus.history.bookings_with_id("roomless again")[0].number)
        yield self._request("placed", requirements._replace(origin=origin), planned="G1")

    def _exam(self):
        """Book an exam in planned rooms, and make the primary replace them after a closure and after releases."""

        def replace_rooms(destination):
            exam = self.campus.booking("exam")
            rooms = (exam.catalog.ids[placement.room] for placement in exam.placements)
            return tuple(Change(1, "exam", room, destination) for room in rooms)

        def reschedule(weekday):
            return self._correction(amendments=(Amendment(1, "exam", dates=((day(13, weekday), 840, 960),)),))

        first, *others = names("F{}")
        details = ("headcount", str(len(MEMBERS) * self._seats)), ("title", "Final exam")
        requirements = Requirements(details=details, dates=((day(13), 840, 960),))
        request = self._request("exam", requirements, planned=first, also_planned=tuple(others), planned_only=True)
        yield request._replace(program_id=0, program=EVENTS_PROGRAM, by_name=True, classrooms=len(MEMBERS))
        yield commands.Correct("displace", TERM, OPERATOR, "test", closes=names("F{}"), changes=replace_rooms(None))
        yield self._correction(reopens=names("F{}"))
        yield reschedule(1)
        yield self._correction(changes=replace_rooms("")[:1])
        yield self._correction(changes=(PlacementChange(1, "exam", "", None),))
        yield self._correction(changes=replace_rooms(""))
        yield reschedule(2)

    def _pending_requests(self):
        """End several requests at once, in each way that there is."""
        endings = [
            self._directory_change(events.PersonRemoved(ACCOUNTS[0])),
            self._correction(closes=names("D{}"), first=day(1, 1), last=day(1, 1)),
            commands.CloseTerm(TERM, OPERATOR, drops_meetings=True),
        ]
        for weekday, ending in enumerate(endings):
            sender = Attribution(ACCOUNTS[weekday], PROXY, role=REQUESTER_ROLE)
            requirements = Requirements(dates=((day(1, weekday), 900, 960),))
            for room in names("D{}"):
                request = self._request(self.campus.new_id(), requirements, planned=room, attribution=sender)
                yield request._replace(program_id=0, accept=False)
            assert self.campus.history.pending_request_count == len(MEMBERS)
            yield ending

    def _directory_change(self, change):
        return ChangeDirectory(self.campus.new_id(), change, OPERATOR)

    def _request(self, name, requirements, **fields):
        return commands.Reserve(name, 1, "F1", 1, "P", TERM, 1, 0, fit=requirements, accept=True, **fields)

    def _correction(self, **fields):
        return self.campus.correction(TERM)._replace(**fields)
