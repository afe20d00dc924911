"""Generate the operations that the booking model lacks: proposals, their answers, room lists and the ends of terms.

They use their own terms, whose dates overlap each other's but not those of the model's terms.
"""

from collections import defaultdict
from dataclasses import dataclass
from uuid import UUID

from projections.rooms import commands
from projections.rooms.commands import Amendment, Change, CorrectPlacements, Proposal, Reserve
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.requests import RequestQuery
from tests.property.bookings.campus import CATALOG, CONFIGURED_DATES, OPERATOR, to_hours, to_weeks
from tests.property.bookings.operations import PATTERNS, NotApplicable

WEIGHTS = {
    "request": 12,
    "request_together": 2,
    "request_too_many": 0.2,
    "accept": 4,
    "reject": 2,
    "expire": 4,
    "release_request": 4,
    "reinstate": 8,
    "open_term": 1.5,
    "replace_rooms": 3,
    "set_dates": 5,
    "close_term": 1.5,
    "move_room": 4,
    "close_room": 3,
    "amend_request": 4,
    "amend_name": 1,
    "amend_needs": 1.5,
    "dismiss": 1.5,
    "raise_alert": 0.7,
}
TERMS_MAX = 3
SHORT_HOLD_MS, LONG_HOLD_MS = 2_000, 300_000
FACULTIES = (1, 2, 3)
EXTRA_ROOMS = (
    Room("C1", "classroom", "C", 45, ("projector",)),
    Room("C2", "classroom", "C", 25, kept_for=(OwningFaculty(2, "F2"),)),
    Room("L3", "lab", "L", 20),
)
FIRST_DAYS, LAST_DAYS = ("2026-09-06", "2026-09-07", "2026-09-14"), ("2026-09-25", "2026-10-02", "2026-10-09")
DAYS = ("2026-09-14", "2026-09-16", "2026-09-21", "2026-09-23")
"""Mondays and Wednesdays within all of these terms."""


@dataclass
class Request:
    """A request and its result, as known from the answers alone."""

    command: Reserve
    result: str
    release_reason: str | None = None
    times: tuple | None = None
    """When it was decided, due and answered. Once it is no longer held, these must not change."""

    @property
    def key(self):
        return self.command.faculty_id, self.command.transaction_id


class Lifecycles:
    """Each method named in WEIGHTS tries one kind of operation, and returns whether it was logged."""

    def __init__(self, random, campus, log):
        self._random, self._choice, self._campus, self._log = random, random.choice, campus, log
        self._history = campus.history
        self._terms, self._unused_names = [], list(CONFIGURED_DATES)
        self._requests, self._turns = [], defaultdict(lambda: random.randrange(60))

    def step(self, weights):
        """Try one random operation. Return its kind, and whether it changed anything."""
        while True:
            [kind] = self._random.choices(list(weights), list(weights.values()))
            try:
                has_changed = getattr(self, kind)()
            except NotApplicable:
                continue
            self._check_history()
            return kind, bool(has_changed)

    def request(self):
        return self._send_requests([self._new_request()])

    def request_together(self):
        """Send requests that may share a batch. The first two have the same id, but come from different faculties."""
        first, second, *others = (self._new_request() for _ in range(4))
        second = second._replace(transaction_id=first.transaction_id, faculty_id=first.faculty_id % 3 + 1)
        return self._send_requests([first, second, *others])

    def request_too_many(self):
        """Get a denial for each form of requirements."""
        request = self._new_request()._replace(classrooms=20, partial=False)
        forms = self._forms_of_requirements(request.term)
        return self._send_requests([request._replace(transaction_id=self._new_id(), fit=form) for form in forms])

    def accept(self):
        return self._answer(accept=True)

    def reject(self):
        return self._answer(accept=False)

    def expire(self):
        request = self._pick(request for request in self._with("held") if request.command.hold_ms == SHORT_HOLD_MS)
        self._log.append("wait for expiries")
        self._campus.wait(SHORT_HOLD_MS + 500)
        assert self._story(request).result == "expired", f"{request} did not expire"
        return True

    def release_request(self):
        request = self._pick(self._with("confirmed"))
        faculty_id, transaction_id = request.key
        actor, reason = self._choice([OPERATOR, f"faculty:{faculty_id}"]), self._campus.new_id()
        since = self._choice(["", *DAYS]) if self._campus.calendar(request.command.term) else ""
        by_import = self._random.random() < 0.5
        attribution = Attribution(import_id=self._campus.new_id()) if by_import else None
        release = commands.Release(transaction_id, faculty_id, actor, reason, since, by_import=by_import)
        _, seq = self._send(release._replace(attribution=attribution))
        if seq:
            request.result, request.release_reason = "released", reason
            release = self._history.dated_releases.get(self._history.subjects[seq - 1])
            assert bool(release and release.by_import) == by_import
        return seq

    def reinstate(self):
        """Reverse an import's release. Its rooms may have been taken, or its term changed."""
        releases = [(request, self._story(request).ended.seq) for request in self._with("released")]
        by_import = [(request, seq) for request, seq in releases if self._history.attribution(seq)]
        request, released_seq = self._pick(pair for pair in by_import if pair[0].command.term in self._terms)
        faculty_id, transaction_id = request.key
        answer, seq = self._send(commands.Reinstate(transaction_id, faculty_id, OPERATOR, "undo", released_seq))
        if isinstance(answer, commands.TermChangeResult):  # a retry after a failover names no event
            request.result, request.release_reason = "confirmed", None
        return seq

    def open_term(self):
        if len(self._terms) == TERMS_MAX:
            raise NotApplicable
        single_rooms = tuple(room for room in CATALOG.rooms if not room.parts)
        rooms = self._in_turn("rooms", [single_rooms, (*CATALOG.rooms[::-1], *EXTRA_ROOMS)])
        return self._send(commands.OpenTerm(self._new_id(), self._new_term(), rooms, OPERATOR))[1]

    def replace_rooms(self):
        term = self._open_term()
        rooms, renamed = list(self._history.terms[term].catalog.current_rooms), ()
        room = self._pick(room for room in rooms if not room.id.startswith("A"))  # the joined room needs its parts
        change = self._in_turn("list change", ["add", "remove", "rename"])
        if change == "add":
            rooms.append(self._pick(room for room in EXTRA_ROOMS if room.id not in {other.id for other in rooms}))
        elif change == "remove":
            rooms.remove(room)
        else:
            renamed = ((room.id, f"Hall {self._campus.new_id()}"),)
            rooms[rooms.index(room)] = room._replace(id=renamed[0][1])
        return self._send(commands.OpenTerm(self._new_id(), term, tuple(rooms), OPERATOR, renamed))[1]

    def set_dates(self):
        terms_with_holds = [request.command.term for request in self._with("held")]
        term = self._choice([self._any_term(), *terms_with_holds[-1:]])
        command = commands.SetTermDates(
            self._new_id(), term, OPERATOR, self._choice(FIRST_DAYS), self._choice(LAST_DAYS)
        )
        if self._random.random() < 0.3:
            day = self._choice(DAYS)
            command = command._replace(pauses=((day, day, "Holiday"),))
        return self._send(command)[1]

    def close_term(self):
        term = self._open_term()
        if len(self._terms) < 2:
            raise NotApplicable
        answer, seq = self._send(commands.CloseTerm(term, OPERATOR))
        if answer.code == commands.MEETINGS_AHEAD:
            _, seq = self._send(commands.CloseTerm(term, OPERATOR, drops_meetings=True))
        self._terms.remove(term)
        for request in self._with("held", "confirmed"):
            if request.command.term == term:
                request.result = "closed"
        return seq

    def move_room(self):
        request = self._pick(self._with("confirmed"))
        term = request.command.term
        destination = self._choice([None, None, "", self._room(term)])
        change = Change(*request.key, self._pick(self._story(request).rooms), destination)
        return self._correct(term, changes=(change,))

    def close_room(self):
        term = self._open_term()
        rooms = self._history.terms[term]
        closed = [rooms.catalog.ids[position] for position in rooms.closures_at(self._history.seq)]
        if closed and self._random.random() < 0.4:
            return self._correct(term, reopens=(self._choice(closed),))
        if self._random.random() < 0.4:
            closure = commands.RoomPeriod(self._room(term), True, to_hours(self._choice(PATTERNS)))
            return self._send(self._campus.correction(term)._replace(closures=(closure,)))[1]
        return self._correct(term, closes=(self._room(term),))

    def amend_request(self):
        request = self._pick(self._with("confirmed"))
        field, value = self._in_turn(
            "amendment",
            [
                ("seats", self._choice([20, 35, 45])),
                ("hours", to_hours(self._choice(PATTERNS))),
                ("origin", (("id", self._campus.new_id()),)),
                ("term_start", FIRST_DAYS[1]),
                ("since", FIRST_DAYS[1]),
            ],
        )
        correction = self._campus.correction(request.command.term)._replace(exact=field in ("term_start", "since"))
        return self._send(correction._replace(amendments=(Amendment(*request.key, **{field: value}),)))[1]

    def amend_name(self):
        return self._amend_after_activation(name=self._choice(["Genetics II", "Genetics II", ""]))

    def amend_needs(self):
        """Require a building or a feature, so that the request may have to change its rooms."""
        return self._amend_after_activation(needs=self._choice([("A",), ("B",), ("projector",), ()]))

    def _amend_after_activation(self, **values):
        request = self._pick(self._with("confirmed"))
        correction = self._campus.correction(request.command.term)
        _, seq = self._send(correction._replace(amendments=(Amendment(*request.key, **values),)))
        if seq:
            assert values.items() <= self._story(request).requirements._asdict().items()
        return seq

    def dismiss(self):
        request = self._pick(request for request in self._with("denied") if request.command.term in self._terms)
        _, seq = self._send(self._campus.correction(request.command.term)._replace(dismisses=(request.key,)))
        if seq:
            assert self._history.row_of(self._story(request).number) in self._history.dismissed
        return seq

    def raise_alert(self):
        return self._send(commands.RaiseAlert("OVERLOAD", self._choice([None, self._open_term()])))[1]

    def _new_request(self):
        faculty_id, program_id = self._choice(FACULTIES), self._choice([2, 2, 3, 4])
        classrooms, labs = self._choice([(1, 0)] * 4 + [(2, 0), (1, 1), (0, 1), (0, 3), (9, 0)])
        term = self._any_term()
        return Reserve(
            self._new_id(),
            faculty_id,
            f"F{faculty_id}",
            program_id,
            self._choice([f"P{program_id}", f"P{program_id}", f"P{program_id} renamed"]),
            term,
            classrooms,
            labs,
            partial=self._random.random() < 0.15,
            fit=self._in_turn("requirements", self._forms_of_requirements(term)),
            hold_ms=self._choice([SHORT_HOLD_MS, SHORT_HOLD_MS, LONG_HOLD_MS]),
            accept=self._random.random() < 0.35,
        )

    def _forms_of_requirements(self, term):
        """Return requirements for each version of the Reserved and Denied events."""
        weekly = Requirements(self._choice([0, 25]), hours=to_hours(self._choice(PATTERNS)))
        choices = [
            None,
            Requirements(seats=25, wishes=("A",)),
            weekly,
            weekly._replace(group="02"),
            weekly._replace(weeks=to_weeks(self._choice([[2], [1, 3], [2, 3]]))),
            weekly._replace(also=("Genetics 01",)),
            weekly._replace(details=(("title", "Genetics"),)),
            weekly._replace(seats=900, origin=(("id", "4711"),)),
        ]
        if term in self._history.terms and self._campus.calendar(term):
            choices.append(Requirements(dates=((self._choice(DAYS), 540, 660),)))
        return choices

    def _send_requests(self, requests):
        self._log += map(str, requests)
        results = self._campus.send_together(requests)
        for command, (answer, seq) in sorted(zip(requests, results, strict=True), key=lambda pair: pair[1][1]):
            if seq:
                self._requests.append(Request(command, _result_of(answer)))
        self._forget_unopened_terms()
        return any(seq for _, seq in results)

    def _answer(self, *, accept):
        request = self._pick(self._with("held"))
        answer, seq = self._send(commands.Answer(request.command.transaction_id, request.command.faculty_id, accept))
        request.result = _result_of(answer)
        assert request.result in ("confirmed" if accept else "rejected", "expired"), answer
        return seq

    def _correct(self, term, **fields):
        """Send a correction for the whole term, or for some hours or weeks."""
        command = commands.Correct(self._new_id(), term, OPERATOR, "test", **fields)
        if self._random.random() < 0.4:
            period = self._choice([Period(to_hours(self._choice(PATTERNS))), Period(weeks=to_weeks([2, 3]))])
            command = CorrectPlacements(**command._asdict(), at=(period,))
        return self._send(command)[1]

    def _send(self, command):
        self._log.append(str(command))
        result = self._campus.send(command)
        self._forget_unopened_terms()
        return result

    def _check_history(self):
        """Check that the read model reports each request as it was sent and answered."""
        first_names = {}
        for request in self._requests:
            command, story = request.command, self._story(request)
            if request.result in ("held", "closed") and story.result == "expired":
                request.result = "expired"  # the audit has checked that the deadline had passed
            sent = command.program_id, command.program, command.term, command.classrooms, command.labs, command.partial
            name = story.asked_as or story.program
            assert (story.program_id, name, story.term, story.asked_classrooms, story.asked_labs, story.partial) == sent
            assert (story.result, story.ended and story.ended.reason) == (request.result, request.release_reason), story
            if request.result != "held":
                request.times = request.times or (story.decided, story.deadline_us, story.answered)
                assert (story.decided, story.deadline_us, story.answered) == request.times, story
            assert story.program == first_names.setdefault((command.faculty_id, command.program_id), command.program)

    def _story(self, request):
        faculty_id, transaction_id = request.key
        stories = RequestQuery(self._history).find_by_id(transaction_id)
        [story] = (story for story in stories if story.faculty_id == faculty_id)
        return story

    def _with(self, *results):
        return [request for request in self._requests if request.result in results]

    def _new_id(self):
        """Return an id in one of the three stored forms: short text, long text or UUID."""
        text = self._campus.new_id()
        return self._choice([text, text.ljust(60, "x"), str(UUID(int=self._random.getrandbits(128)))])

    def _new_term(self):
        is_configured = self._unused_names and self._random.random() < 0.5
        self._terms.append(self._unused_names.pop() if is_configured else f"term {self._campus.new_id()}")
        return self._terms[-1]

    def _any_term(self):
        """Return an open term, or sometimes a new name, so that the command opens the term."""
        is_new = len(self._terms) < 2 or (len(self._terms) < TERMS_MAX and self._random.random() < 0.1)
        return self._new_term() if is_new else self._choice(self._terms)

    def _open_term(self):
        return self._pick(self._terms)

    def _forget_unopened_terms(self):
        self._terms = [term for term in self._terms if term in self._history.terms]

    def _room(self, term):
        return self._choice(self._history.terms[term].catalog.current_rooms).id

    def _in_turn(self, purpose, options):
        """Return the option after the one last returned for this purpose, so that short histories have them all."""
        self._turns[purpose] += 1
        return options[self._turns[purpose] % len(options)]

    def _pick(self, candidates):
        if not (candidates := list(candidates)):
            raise NotApplicable
        return self._choice(candidates)


def _result_of(answer):
    if isinstance(answer, Proposal):
        return "held"
    if answer.status == commands.ACCEPTED:
        return "confirmed"
    return {commands.REJECTED: "rejected", commands.ACK_TIMEOUT: "expired"}.get(answer.code, "denied")
