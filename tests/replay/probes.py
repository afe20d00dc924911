"""Commands that reveal a state through its decisions. They are decided, but never logged.

Copies that share a faulty `evolve` agree with each other. So each probe also has an expected outcome, which comes from
the read model and from the answers that clients received, never from the state machine.
"""

from collections import Counter
from datetime import datetime
from functools import cache
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from es.machine import Accepted, Refused
from ops.services.terms.lifecycle import preview_losses
from projections.rooms import commands
from projections.rooms.commands import CloseTerm, Proposal, RaiseAlert, Reinstate, Release, Reserve
from projections.rooms.decisions.close_term import losses_reason
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import DIRECTORY_TYPES
from projections.rooms.domain.attribution import COMMAND, PROXY, Attribution
from projections.rooms.domain.catalog import default_catalog, positions_in
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.moment import Moment, log_time_in
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.domain.term_rules import DECLINED, OPERATORS, REQUESTS_PROGRAM, WITHDRAWN
from projections.rooms.event_encoding import stamp_of
from projections.rooms.events import is_operator
from projections.rooms.history.columns import RESULTS
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.years import is_year
from tests.property.bookings.campus import CATALOG, OPERATOR, to_hours, to_weeks
from tests.property.bookings.operations import PATTERNS, TIMES

RETRIES = 3
"""The number of recent commands, and of random earlier ones, that are retried each time."""

ENDINGS = {
    "confirmed": (commands.ACCEPTED, None),
    "released": (commands.ACCEPTED, None),
    "rejected": (commands.CANCELED, commands.REJECTED),
    "expired": (commands.CANCELED, commands.ACK_TIMEOUT),
}


class Probe(NamedTuple):
    """A command, the expected values of `outcome`, and the time and configuration with which to decide it."""

    command: Any
    expected: dict[str, Any]
    now_us: int = 0
    quotas: Quotas = Quotas()
    terms: frozenset[str] | None = None
    moment: Moment | None = None

    def decide(self, machine):
        # A cluster that is configured with real rooms refuses requests for sample rooms.
        has_samples = any(term.catalog.is_sample for term in machine.inventory.terms.values())
        configured = _machine_with(self.quotas, self.terms, has_samples)
        configured.inventory = machine.inventory
        if self.moment is not None:
            return configured.decide_at(self.command, self.now_us, self.moment)
        return configured.decide(self.command, self.now_us)

    def outcome(self, decision):
        """Return the facts about a decision that this probe predicts."""
        answer = decision.answer
        facts = {
            "answer": answer,
            "seq": getattr(decision, "seq", None),
            "is_refused": isinstance(decision, Refused),
            "is_logged": isinstance(decision, Accepted),
            "events": [event.type for event in decision.events] if isinstance(decision, Accepted) else [],
        }
        if "causes" in self.expected:
            facts["causes"] = [stamp_of(event).cause for event in getattr(decision, "events", ())]
        if "single_rooms" in self.expected:
            facts["single_rooms"] = parts_of((*answer.classrooms, *answer.labs, *answer.mobile))
        return {name: facts[name] if name in facts else getattr(answer, name, None) for name in self.expected}


def parts_of(rooms):
    return {part for room in rooms for part in room.split("+")}


@cache
def _machine_with(quotas, terms, has_samples):
    return RoomsMachine(default_catalog() if has_samples else CATALOG, bounds=quotas, terms=terms)


def probes_for(history, exchanges, random):
    """Return probes of every open term's occupancy and alerts, of the quotas, retries, deadlines and answers."""
    open_terms = [term for term in history.terms.values() if term.closed_seq is None]
    probes = []
    for term in open_terms:
        probes += _occupancy_probes(history, term, random)
        probes += _term_probes(history, term)
        probes += _position_probes(history, term, random)
    if history.programs and open_terms:
        probes += _quota_probes(history, open_terms, random)
    for booking in history.pending_requests():
        probes += _answer_probes(history, booking)
    held = [exchange for exchange in exchanges if _is_held(history, exchange)]
    for exchange in (*held, *exchanges[-RETRIES:], *random.sample(exchanges, min(RETRIES, len(exchanges)))):
        probes += _retry_probes(history, exchange)
    return probes


def _request(history, term, faculty_id=1, program_id=1, **fields):
    sender = Attribution("root", COMMAND, role=OPERATOR) if history.rules(term) else None  # operators are exempt
    return Reserve("probe", faculty_id, "F", program_id, "P", term, 1, 0, attribution=sender)._replace(**fields)


def _occupancy_probes(history, term, random):
    """Ask for all rooms that are free at some times, considering holds, closures and overlapping terms."""
    availability = Availability.of(history, term.name)
    catalog, calendar = availability.catalog, availability.calendar
    weekly = [Requirements(hours=to_hours(pattern)) for pattern in random.sample(PATTERNS, 2)]
    samples = [Requirements(), *weekly]
    for weekday in (0, 2, random.choice([3, 6])):
        hours = to_hours([(weekday, *random.choice(TIMES))])
        samples.append(Requirements(hours=hours, weeks=to_weeks([random.randint(1, 5)])))
    for requirements in random.sample(samples, 3):
        times = requested_times(calendar, resolve_dates(requirements, calendar).times)
        if not times:
            continue
        faculty_id = random.randint(1, 2)
        free = availability.free_during(times) & catalog.rooms_open_to(faculty_id)
        request = _request(history, term.name, faculty_id, partial=True, fit=requirements)
        request = request._replace(classrooms=catalog.total, labs=catalog.labs_total)
        # All week, a room is not free even if its meetings fall outside the term's dates. The read model ignores those.
        is_predicted = requirements.hours or calendar is None
        yield Probe(request, {"single_rooms": parts_of(catalog.names(positions_in(free)))} if is_predicted else {})


def _rows_of(history, term):
    return [row for row in range(len(history.decided)) if history.parameters_of(row).term == term.name]


def _notes_of(history, term):
    """Return the term's events that concern no single request, by sequence number."""
    notes = {seq: history.event_summary(seq) for seq in range(term.opened_seq, history.seq + 1)}
    notes = {seq: note for seq, note in notes.items() if note and note.type not in DIRECTORY_TYPES}
    return {seq: note for seq, note in notes.items() if ("term", term.name) in note.body}


def _position_probes(history, term, random):
    """Release bookings from the position of their last change, and from the one before it."""
    activated_seq = min(history.event_seqs(types=["FormatLevelRaised"]))
    dated_seqs = [seq for seq, note in _notes_of(history, term).items() if note.type == "TermDated"]
    bookings = [booking for booking in history.bookings_in_rooms(term) if booking.state == "confirmed"]
    for booking in random.sample(bookings, min(2, len(bookings))):
        steps = booking.as_logged().timeline()
        changed_seqs = [step.seq for step in steps if step.kind in ("Corrected", "Reinstated")]
        last_seq = max([activated_seq, *dated_seqs, *changed_seqs])
        release = Release(booking.transaction_id, booking.faculty_id, OPERATOR, "probe", read_seq=last_seq)
        yield Probe(release, {"code": commands.RELEASED})
        if last_seq > activated_seq:
            yield Probe(release._replace(read_seq=last_seq - 1), {"code": commands.OVERTAKEN})


def _term_probes(history, term):
    """Close the term, which reports its totals, and raise an alert, which is logged unless it is still active."""
    rows, notes = _rows_of(history, term), _notes_of(history, term)
    rooms = Counter()
    for row in rows:
        if RESULTS[history.result[row]] == "confirmed":
            for placement in history.placements(row, history.seq):
                single_rooms = positions_in(term.catalog.bits[placement.room])
                rooms.update(term.catalog.rooms[position].kind for position in single_rooms)
    holds = sum(not history.answered[row] for row in rows)
    totals = {"classrooms": rooms["classroom"], "labs": rooms["lab"], "holds": holds}
    yield Probe(CloseTerm(term.name, OPERATOR, drops_meetings=True), totals)
    # The page counts the losses in the read model, so it must offer its checkbox exactly when the primary refuses.
    now_us = history.ts_us(history.seq)
    losses = preview_losses(
        history, term.name, Moment.of(log_time_in(ZoneInfo(history.directory.time_zone or "UTC"), now_us))
    )
    refusal = {"reason": losses_reason(term.name, losses), "events": []}
    yield Probe(CloseTerm(term.name, OPERATOR), refusal if any(losses) else totals, now_us)

    # The configuration need not name a term that an operator has chosen, or whose rooms an operator has supplied.
    is_listed = term.catalog_change_seqs or is_operator(notes[term.opened_seq].actor)
    is_known = is_listed or term.name == history.directory.current_term
    code = commands.NOT_ENOUGH_ROOMS if is_known else commands.UNKNOWN_TERM
    yield Probe(_request(history, term.name, classrooms=1_000), {"code": code}, terms=frozenset())

    freed_seqs = [history.ended[row] for row in rows if RESULTS[history.result[row]] != "denied"]
    freed_seqs += [seq for seq, note in notes.items() if note.type not in ("AlertRaised", "TermRulesSet")]
    freed_seqs += [reinstatement.seq for row in rows for reinstatement in history.reinstatements.get(row, ())]
    last_freed_seq = max(freed_seqs)
    is_active = any(
        seq > last_freed_seq and ("code", commands.NOT_ENOUGH_ROOMS) in note.body for seq, note in notes.items()
    )
    yield Probe(RaiseAlert(commands.NOT_ENOUGH_ROOMS, term.name), {"events": [] if is_active else ["AlertRaised"]})


def _quota_probes(history, open_terms, random):
    """Send a request with a quota at exactly its usage, which refuses it, and one higher, which does not."""
    programs_of_faculties = [key for key, name in history.programs.items() if name != REQUESTS_PROGRAM]
    if not programs_of_faculties:
        return
    program = faculty_id, program_id = random.choice(programs_of_faculties)
    term = random.choice(open_terms)

    def usage(programs):
        """Count everything once, the faculty's share again, and the program's share a third time."""
        return sum(1 + (other[0] == faculty_id) + (other == program) for other in programs)

    def faculty_usage(programs):
        return sum(1 + (other[0] == faculty_id) for other in programs)

    rows = {each.name: _rows_of(history, each) for each in history.terms.values()}
    for term_rows in rows.values():  # a reinstatement counts as a request, but is not stored again
        term_rows += [row for row in term_rows for _ in history.reinstatements.get(row, ())]
    reinstated = sum(len(rows[each.name]) - len(set(rows[each.name])) for each in open_terms)
    requesters = {name: [history.requester_of(row)[:2] for row in term_rows] for name, term_rows in rows.items()}
    current = [requester for each in open_terms for requester in requesters[each.name]]
    holders = [history.requester_of(row)[:2] for row, seq in enumerate(history.answered) if not seq]
    stored_commands = sum(
        note.type == "Corrected" or is_operator(note.actor)
        for each in open_terms
        for note in _notes_of(history, each).values()
    )
    openers = {}
    for name, each in history.terms.items():
        is_opened_by_request = requesters[name] and not is_operator(history.event_summary(each.opened_seq).actor)
        openers[name] = requesters[name][0] if is_opened_by_request else (None, None)

    request = _request(history, term.name, faculty_id, program_id, program=history.programs[program])
    in_new_term, of_new_program = request._replace(term="new term"), request._replace(program_id=999, program="new")
    quotas = (
        ("holds_max", request, faculty_usage(holders)),
        ("transactions_max", request, usage(current) + stored_commands - reinstated),
        ("transactions_per_term_max", request, usage(requesters[term.name])),
        ("open_terms_max", in_new_term, usage(openers[each.name] for each in open_terms)),
        ("terms_ever_max", in_new_term, usage(openers.values())),
        ("programs_max", of_new_program, faculty_usage(set(current))),
        ("programs_per_faculty_max", of_new_program, sum(other[0] == faculty_id for other in set(current))),
        ("programs_ever_max", of_new_program, faculty_usage(history.programs)),
        ("faculties_max", request._replace(faculty_id=999), len(history.faculties)),
    )
    for quota, command, used in random.sample(quotas, 2):
        if used:
            yield Probe(command, {"is_refused": True}, quotas=Quotas(**{quota: used}))
        yield Probe(command, {"is_refused": False}, quotas=Quotas(**{quota: used + 1}))


def _answer_probes(history, booking):
    """Answer a pending request in each role. A plain hold would take anyone's answer, and record no cause."""
    coordinator = Attribution("carla", PROXY, role=f"faculty:{booking.faculty_id}")
    owner = Attribution(booking.owner, PROXY, role="requester")
    may_approve = history.rules(booking.term.name).open_to != OPERATORS
    approval = {"events": ["Confirmed"] if may_approve else []}
    if may_approve and is_year(history, booking.term.name):  # it depends on the date, so `OverlapProbes` predicts it
        approval = {}
    for attribution, accept, reason, expected in (
        (coordinator, True, "", approval),
        (coordinator, False, "exam week", {"causes": [DECLINED]}),
        (coordinator, False, "", {"code": commands.BAD_FIELD}),
        (owner, False, "", {"causes": [WITHDRAWN]}),
        (owner, True, "", {"code": commands.FORBIDDEN}),
        (owner._replace(name="someone else"), False, "", {"code": commands.FORBIDDEN}),
        (coordinator._replace(role=f"program:{booking.faculty_id}/*"), True, "", {"code": commands.FORBIDDEN}),
    ):
        answer = commands.Answer(booking.transaction_id, booking.faculty_id, accept, attribution, reason)
        yield Probe(answer, expected, history.ts_us(booking.number))


def _is_held(history, exchange):
    return isinstance(exchange.answer, Proposal) and not history.answered[history.subjects[exchange.seq - 1]]


def _retry_probes(history, exchange):
    """Repeat a command, which must log nothing and refer to the same event as long as its term is open."""
    command, answer, seq = exchange
    if isinstance(command, RaiseAlert | ChangeDirectory):
        return
    row = None if history.event_summary(seq) else history.subjects[seq - 1]
    term = history.terms[command.term if row is None else history.parameters_of(row).term]
    if term.closed_seq is not None and not isinstance(command, CloseTerm):
        names_a_term = not isinstance(command, Release | Reinstate | commands.Answer)
        yield Probe(command, {"code": commands.TERM_CLOSED if names_a_term else commands.UNKNOWN_TRANSACTION})
    elif isinstance(command, Reinstate):
        yield Probe(command, {"events": []})
    elif isinstance(command, Release) and history.ended[row] != seq:  # it was reinstated, so this is a new release
        sent_us = int(datetime.fromisoformat(command.since).timestamp()) * 1_000_000 if command.since else 0
        yield Probe(command, {"events": [] if history.ended[row] else ["Released"]}, sent_us)
    elif row is None or isinstance(command, Release):
        yield Probe(command, {"events": [], "answer": answer, "seq": seq})
    elif _is_held(history, exchange):
        notes = filter(None, map(history.event_summary, range(seq, history.seq + 1)))
        outages_us = sum(dict(note.body)["by_us"] for note in notes if note.type == "OutageExtended")
        deadline_us = history.ts_us(seq) + command.hold_ms * 1_000 + outages_us
        assert history.deadline_us(row) == deadline_us, "the read model has the wrong deadline"
        yield Probe(command, {"answer": answer._replace(deadline_us=deadline_us), "seq": seq}, deadline_us - 1)
        yield Probe(command, {"events": ["Expired"]}, deadline_us)
    else:
        result = RESULTS[history.result[row]]
        status, code = ENDINGS.get(result) or (answer.status, answer.code)
        expected = {"events": [], "status": status, "code": code, "seq": history.answered[row]}
        if status == commands.ACCEPTED:
            catalog = term.catalog_at(history.answered[row])
            expected |= zip(
                ("classrooms", "labs", "mobile"), map(catalog.names, history.proposed_rooms(row)), strict=True
            )
            expected["fit"] = answer.fit
        yield Probe(command, expected)
