"""A naive model of the directory and of what the log records about people.

Copies that share a faulty event handler agree with each other, so they are also compared with this model, which reads
the log without those handlers.
"""

from collections import Counter

from projections.rooms.directory import events
from projections.rooms.directory.grants import LINK, TOKEN, Grant
from projections.rooms.directory.import_answers import HEADERS_PER_FACULTY_MAX, NAMED_HEADERS_PER_FACULTY_MAX
from projections.rooms.directory.people import Person
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.event_encoding import Stamp, attribution_of, moment_of, stamp_of
from projections.rooms.events import NAME, recorded_requirements_of
from projections.rooms.state.owned_requests import OwnedRequest
from projections.rooms.upcast import record_of
from tests.replay.differences import assert_equal


class ExpectedDirectory:
    """The attributes of a `Directory`."""

    def __init__(self):
        self.seq, self.format_level, self.current_term = 0, 0, None
        self.mail_position, self.mail_lease_end_us = None, 0
        self.grants, self.revoked, self.people, self.revoked_keys = {}, {}, {}, set()
        self.faculties, self.program_aliases, self.latest_imports, self.superseded_imports = {}, {}, {}, {}
        self.import_answers = {}
        self.time_zone, self.earlier_time_zones = None, []
        self.pending_erasures, self.first_session_generation = {}, 0

    def apply(self, record, seq, now_us):
        self.seq = seq
        match record:
            case events.DirectoryActivated() | events.FormatLevelRaised():
                self.format_level = getattr(record, "level", 1)
            case events.GrantCreated():
                new = Grant(*record.grant)
                for old in list(self.grants.values()):
                    if old.kind == new.kind == LINK and 0 < old.expires_us <= now_us:
                        del self.grants[old.id]
                self.grants[new.id] = new
            case events.LinkRedeemed(grant_id, session_hash, expires_us):
                session = {"session_hash": session_hash, "expires_us": expires_us, "redeemed_us": now_us}
                self.grants[grant_id] = self.grants[grant_id]._replace(**session)
            case events.GrantsRevoked(grant_ids, reason):
                self._revoke(grant_ids, reason)
            case events.KeyRevoked():
                self._revoke_key(tuple(record))
            case events.FacultiesAdded(faculties):
                self.faculties |= dict(faculties)
            case events.CurrentTermChosen(term):
                self.current_term = term
            case events.TimeZoneChosen(zone, previous):
                assert self.time_zone in (None, previous)
                self.time_zone = zone
                self.earlier_time_zones.append((seq, previous))
            case events.ImportStarted(import_id, term, faculty_ids):
                for scope in ((term, faculty_id) for faculty_id in faculty_ids):
                    if scope in self.latest_imports:
                        self.superseded_imports[self.latest_imports[scope]] = None
                    self.latest_imports[scope] = import_id
            case events.RowsLeftOut():
                pass  # only the history has them
            case events.ImportAnswersSaved():
                for faculty_id in record.faculty_ids:
                    self._save_answers(record, faculty_id)
            case events.MailPositionSaved():
                self.mail_position, self.mail_lease_end_us = record, now_us + record.lease_ms * 1_000
            case events.ProgramAliased(faculty_id, alias, program_id):
                self.program_aliases[faculty_id, alias] = program_id
            case events.RolesAssigned(account, roles):
                self._change_person(account, 0, roles=roles, is_blocked=False)
                self.pending_erasures.pop(account, None)
            case events.ErasureOrdered(account, names, is_done):
                self.pending_erasures[account] = seq, names
                if is_done:
                    del self.pending_erasures[account]
                    self.first_session_generation += seq
            case events.PersonRemoved(account, kept_grant_ids):
                self._remove_person(account, kept_grant_ids)
            case events.SubjectBound(account, subject_hash):
                self._change_person(account, 0, subject_hash=subject_hash)
            case events.BindingCleared(account):
                self._change_person(account, 1, subject_hash="")
            case events.AllBindingsCleared():
                for account in [person.account for person in self.people.values() if person.subject_hash]:
                    self._change_person(account, 1, subject_hash="")
            case events.SessionsEnded(account):
                earlier_count = self.people[account].sign_out_count if account in self.people else 0
                self._change_person(account, 1, sign_out_count=earlier_count + 1)
            case _:
                raise AssertionError(f"the model lacks {record}; add it")

    def _save_answers(self, record, faculty_id):
        self.import_answers.pop((record.header, record.list_name, faculty_id), None)
        if record.columns or record.meanings or record.week_numbers or record.tables:
            self.import_answers[record.header, record.list_name, faculty_id] = record[2:]
        # Headers with answers and headers with only tables have separate limits, with and without a list's name.
        keys_by_kind = {}
        for key, (columns, meanings, *_, list_name, week_numbers) in self.import_answers.items():
            if key[2] == faculty_id:
                keys_by_kind.setdefault((bool(columns or meanings or week_numbers), list_name is None), []).append(key)
        for (_, is_unnamed), keys in keys_by_kind.items():
            for key in keys[: -(HEADERS_PER_FACULTY_MAX if is_unnamed else NAMED_HEADERS_PER_FACULTY_MAX)]:
                del self.import_answers[key]

    def _revoke(self, grant_ids, reason):
        self.revoked |= dict.fromkeys(grant_ids, reason)
        self.grants = {grant_id: grant for grant_id, grant in self.grants.items() if grant_id not in grant_ids}

    def _revoke_key(self, key):
        self.revoked_keys.add(key)
        self._revoke(
            [each.id for each in self.grants.values() if each.kind == LINK and key in each.scope], "key revoked"
        )
        for grant in list(self.grants.values()):
            self.grants[grant.id] = grant._replace(scope=tuple(other for other in grant.scope if other != key))

    def _remove_person(self, account, kept_grant_ids):
        self._change_person(account, 1, roles=(), is_blocked=True)
        for grant in list(self.grants.values()):
            knows_secret = grant.kind == TOKEN or (grant.kind == LINK and not grant.session_hash)
            is_creator = grant.creator.lower() == account and grant.id not in kept_grant_ids
            if grant.name.lower() == account or (is_creator and knows_secret):
                self._revoke([grant.id], "person removed")

    def _change_person(self, account, ended_generations, **fields):
        person = self.people.get(account, Person(account, session_generation=self.first_session_generation))
        generation = person.session_generation + ended_generations
        self.people[account] = person._replace(session_generation=generation, **fields)

    def assert_matches(self, directory):
        actual, expected = dict(vars(directory)), dict(vars(self))
        actual["import_answers"] = {
            (record.header, record.list_name, faculty_id): record[2:]
            for record in directory.import_answers
            for faculty_id in record.faculty_ids
        }
        expected["grant_counts"] = Counter(grant.kind for grant in self.grants.values())
        assert_equal("the directory", {"a replay": actual, "the model": expected})
        for name in ("grants", "revoked", "people", "superseded_imports"):
            assert list(actual[name]) == list(expected[name]), f"the directory's {name} are in the wrong order"


class ExpectedRecords:
    """Follows a log, and checks the directory, rules, owners, instructors and senders of a copy."""

    def __init__(self):
        self.seq = 0
        self._directory = ExpectedDirectory()
        self._rules, self._owned_requests, self._accounts, self._dismissals = {}, {}, {}, {}
        self._undo_senders = set()

    def assert_matches(self, copy, batches):
        """Read the next batches, which the copy has applied."""
        history, state = copy.history, copy.machine.inventory
        for batch in batches:
            for self.seq, entry in enumerate(batch.entries, batch.first_seq):
                if entry.application == NAME:
                    self._read(entry, batch.ts_us, history)
        self._directory.assert_matches(history.directory)
        self._directory.assert_matches(state.directory)
        assert history.dismissed == {row: seq for row, (seq, _) in self._dismissals.items()}

        rows_by_account = {}
        for term in state.terms.values():
            assert term.rules == history.rules(term.name) == self._rules.get(term.number)
            owned = {key: OwnedRequest(*fields) for key, *fields in term.requests.to_plain()}
            assert owned == {key: each for key, (number, each) in self._owned_requests.items() if number == term.number}
            for booking in history.bookings(term.name):
                fields = self._accounts[booking.row]
                for account in (*fields.get("accounts", ()), *(each[0] for each in fields.get("assignments", ()))):
                    rows_by_account.setdefault(account, set()).add(booking.row)
        assert history.list_instructors() == rows_by_account.keys()
        for account, rows in rows_by_account.items():
            assert [booking.row for booking in history.bookings_of_instructor(account)] == sorted(rows)

    def _read(self, entry, now_us, history):
        record, stamp, seq = record_of(entry), stamp_of(entry) or Stamp(), self.seq
        assert history.attribution(seq) == attribution_of(entry)
        assert moment_of(entry) in (None, history.moment(seq))
        assert history.rule_records.role_at(seq) == (stamp.role or None)
        attribution = attribution_of(entry) or Attribution()
        # An undo reverses the dismissals that precede its first event. Each sender's undo is a separate one.
        if attribution.undone_import_id and attribution not in self._undo_senders:
            self._undo_senders.add(attribution)
            self._dismissals = {
                row: each for row, each in self._dismissals.items() if each[1] != attribution.undone_import_id
            }
        if isinstance(record, events.DirectoryEvent):
            self._directory.apply(record, seq, now_us)
        elif entry.type == "TermRulesSet":
            self._rules[record.number] = TermRules(*record[1:])
        elif entry.type == "Corrected":
            self._read_correction(record, attribution, history)
        elif booking := history.booking_of_event(seq):
            self._read_booking_event(entry, record, stamp, booking)

    def _read_correction(self, record, attribution, history):
        rows = {history._transaction_key(step.after.row): step.after.row for step in history.steps_at(self.seq)}
        for faculty_id, request_id, *_, extra in (each for each in record.amendments if len(each) > 5):
            if dict(extra).keys() & {"accounts", "assignments"}:
                self._accounts[rows[faculty_id, request_id]].update(extra)
        for key in record.dismissed:
            if key in rows:
                self._dismissals[rows[key]] = self.seq, attribution.import_id

    def _read_booking_event(self, entry, record, stamp, booking):
        key = record.faculty_id, entry.request_id
        if entry.type in ("Reserved", "Denied"):
            requirements = recorded_requirements_of(record)
            self._accounts[booking.row] = requirements._asdict() if requirements else {}
            assert booking.as_logged().parameters.fit == requirements
            assert booking.is_unsatisfiable == (getattr(record, "code", "") == "NO_SUCH_ROOM")
        if entry.type == "Reserved":
            assert booking.owner == stamp.owner
            if stamp.owner:
                self._owned_requests[key] = record.term, OwnedRequest(stamp.owner, stamp.day)
        elif entry.type == "Confirmed" and stamp.owner:
            term, request = self._owned_requests[key]
            self._owned_requests[key] = term, request._replace(was_granted_at_once=True)
        elif entry.type == "Rejected":
            assert booking.rejection == ((stamp.cause, stamp.reason) if stamp.cause else None)
        elif entry.type in ("Released", "Reinstated"):
            step = booking.step_at(self.seq)
            assert (step.actor, step.reason) == (entry.actor, record.reason)
            if entry.type == "Released":
                assert booking.at(self.seq).has_reversible_release == (record.is_reversible or record.by_import)
            if entry.type == "Released" and (record.at is not None or record.by_import or record.is_undo):
                assert booking.release == record
