"""The state of the directory. The write model and the request history each hold one."""

from collections import Counter
from typing import Any, Final

from es.codec import Plain
from projections.rooms.directory import events
from projections.rooms.directory.erasure import PSEUDONYM_SUFFIX
from projections.rooms.directory.format_levels import (
    DIRECTORY_LEVEL,
    require_known_level,
)
from projections.rooms.directory.grants import FEED, LINK, Grant
from projections.rooms.directory.import_answers import with_saved_answers
from projections.rooms.directory.people import Person, ends_with_removal
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.event_declarations import stored_fields

SUPERSEDED_IMPORTS_MAX: Final = 10_000
"""The number of superseded imports that are remembered. An import that is older than these has long ended."""


class Directory:
    """The people, grants, added faculties and shared settings after all events so far. Only `apply` modifies it."""

    def __init__(self) -> None:
        self.seq = 0
        """The sequence number of the directory's latest event."""
        self.format_level = 0
        """Limits what may be logged, so that the previous release can read the log during an upgrade."""
        self.grants: dict[str, Grant] = {}
        """The unrevoked grants by id, oldest first. Expired links stay until the next link is created."""
        self.grant_counts: Counter[str] = Counter()
        """The number of `grants` of each kind."""
        self.revoked: dict[str, str] = {}
        """The reason for each revocation, by grant id."""
        self.revoked_keys: set[tuple[str, str]] = set()
        self.faculties: dict[int, str] = {}
        self.current_term: str | None = None
        self.time_zone: str | None = None
        self.earlier_time_zones: list[tuple[int, str]] = []
        """The event that ended each earlier zone, and the zone's name, oldest first."""
        self.latest_imports: dict[tuple[str, int], str] = {}
        """The id of the latest import, by term and faculty id."""
        self.superseded_imports: dict[str, None] = {}
        """The ids of superseded imports, oldest first."""
        self.import_answers: list[events.ImportAnswersSaved] = []
        """The answers kept for later lists, newest first."""
        self.program_aliases: dict[tuple[int, int], int] = {}
        """The program id in the log, by faculty id and the id that the faculty's process uses."""
        self.mail_position: events.MailPositionSaved | None = None
        self.mail_lease_end_us = 0
        """The log time from which another web interface may take over the mail."""
        self.people: dict[str, Person] = {}
        """Everyone who ever had a role, a block, a binding or a logged sign-out, by account."""
        self.pending_erasures: dict[str, tuple[int, tuple[str, ...]]] = {}
        """The event number and names of each order that is neither done nor cancelled, by account."""
        self.first_session_generation = 0
        """The session generation of an unlisted person. An erasure makes its person unlisted, and so must raise it."""

    @property
    def is_active(self) -> bool:
        """Whether the log has a directory. It has none before a primary has first served."""
        return self.format_level >= DIRECTORY_LEVEL

    def time_zone_at(self, seq: int) -> str | None:
        """Return the zone in which event `seq` was decided, or None if the log does not record it."""
        for end_seq, zone in self.earlier_time_zones:
            if seq < end_seq:
                return zone or None
        return self.time_zone

    def person(self, name: str) -> Person:
        """Return the person with this address, in any case. An unlisted name has no roles or binding."""
        account = account_of(name)
        return self.people.get(account) or Person(
            account, is_blocked=account.endswith(PSEUDONYM_SUFFIX), session_generation=self.first_session_generation
        )

    def list_pending_erasures(self) -> list[int]:
        """Return the event numbers of the pending orders, oldest first."""
        return sorted(seq for seq, _ in list(self.pending_erasures.values()))  # another thread may apply an event

    def find_blocked_holder(self, kind: str, name: str, creator: str) -> str:
        """Return the removed person who has the secret of a grant that is not logged yet, or ""."""
        holders = (name,) if kind == FEED else (name, creator)  # a room's feed outlasts its creator
        return next((holder for holder in holders if self.person(holder).is_blocked), "")

    def list_people(self) -> list[Person]:
        """Return the people, sorted by account."""
        return sorted(self.people.values())

    def apply(self, record: events.DirectoryEvent, seq: int, ts_us: int) -> None:
        self.seq = seq
        match record:
            case events.DirectoryActivated():
                self.format_level = DIRECTORY_LEVEL
            case events.FormatLevelRaised():
                require_known_level(record.level)
                self.format_level = record.level
            case events.GrantCreated():
                self._add_grant(Grant(*record.grant), ts_us)
            case events.LinkRedeemed():
                link = self.grants[record.grant_id]
                self.grants[link.id] = link._replace(
                    session_hash=record.session_hash,
                    expires_us=record.expires_us,
                    redeemed_us=link.redeemed_us or ts_us,
                )
            case events.GrantsRevoked():
                for grant_id in record.grant_ids:
                    self._revoke(grant_id, record.reason)
            case events.KeyRevoked():
                self._revoke_key((record.principal, record.fingerprint))
            case events.FacultiesAdded():
                self.faculties.update(record.faculties)
            case events.CurrentTermChosen():
                self.current_term = record.term
            case events.TimeZoneChosen():
                self.time_zone = record.zone
                self.earlier_time_zones.append((seq, record.previous))
            case events.ImportStarted():
                self._start_import(record)
            case events.ImportAnswersSaved():
                self.import_answers = with_saved_answers(self.import_answers, record)
            case events.MailPositionSaved():
                self.mail_position = record
                self.mail_lease_end_us = ts_us + 1_000 * record.lease_ms
            case events.ProgramAliased():
                self.program_aliases[record.faculty_id, record.alias] = record.program_id
            case events.RolesAssigned():
                self._update_person(record.account, roles=tuple(record.roles), is_blocked=False)
                self.pending_erasures.pop(record.account, None)
            case events.PersonRemoved():
                self._update_person(record.account, roles=(), is_blocked=True, ends_sessions=True)
                for grant in self.grants_ended_by(record):
                    self._revoke(grant.id, "person removed")
            case events.SubjectBound():
                self._update_person(record.account, subject_hash=record.subject_hash)
            case events.BindingCleared():
                self._clear_binding(record.account)
            case events.AllBindingsCleared():
                for account in self.people:
                    self._clear_binding(account)
            case events.SessionsEnded():
                sign_out_count = self.person(record.account).sign_out_count + 1
                self._update_person(record.account, sign_out_count=sign_out_count, ends_sessions=True)
            case events.ErasureOrdered(is_done=True):
                self.pending_erasures.pop(record.account, None)
                self.first_session_generation += seq  # more than any person's generation can have risen
            case events.ErasureOrdered():
                self.pending_erasures[record.account] = seq, tuple(record.names)

    def grants_ended_by(self, removal: events.PersonRemoved) -> list[Grant]:
        ended = []
        for grant in self.grants.values():
            if ends_with_removal(grant, removal.account):
                is_own = account_of(grant.name) == removal.account
                if is_own or grant.id not in removal.kept_grant_ids:
                    ended.append(grant)
        return ended

    def _update_person(self, account: str, ends_sessions: bool = False, **fields: Any) -> None:
        person = self.people.get(account) or Person(account, session_generation=self.first_session_generation)
        self.people[account] = person._replace(session_generation=person.session_generation + ends_sessions, **fields)

    def _clear_binding(self, account: str) -> None:
        # A session of the previous subject would otherwise bind the account again.
        if self.people[account].subject_hash:
            self._update_person(account, subject_hash="", ends_sessions=True)

    def personal_feed(self, name: str) -> Grant | None:
        grants = list(self.grants.values())  # a copy, because another thread may apply an event
        return next((grant for grant in grants if grant.name == name and grant.is_personal_feed), None)

    def expired_links(self, now_us: int) -> list[Grant]:
        return [grant for grant in self.grants.values() if grant.kind == LINK and grant.is_expired(now_us)]

    def _add_grant(self, grant: Grant, ts_us: int) -> None:
        if grant.kind == LINK:
            for link in self.expired_links(ts_us):
                self._remove(link.id)
        assert grant.id not in self.grants and grant.id not in self.revoked, "a grant's id is used only once"
        self.grants[grant.id] = grant
        self.grant_counts[grant.kind] += 1

    def _remove(self, grant_id: str) -> None:
        if (grant := self.grants.pop(grant_id, None)) is not None:
            self.grant_counts[grant.kind] -= 1

    def _revoke(self, grant_id: str, reason: str) -> None:
        self._remove(grant_id)
        self.revoked.setdefault(grant_id, reason)

    def _revoke_key(self, key: tuple[str, str]) -> None:
        self.revoked_keys.add(key)
        for grant in [grant for grant in self.grants.values() if key in grant.scope]:
            if grant.kind == LINK:
                self._revoke(grant.id, "key revoked")
            else:
                self.grants[grant.id] = grant._replace(scope=tuple(other for other in grant.scope if other != key))

    def _start_import(self, record: events.ImportStarted) -> None:
        for faculty_id in record.faculty_ids:
            earlier_id = self.latest_imports.get((record.term, faculty_id))
            if earlier_id is not None and earlier_id != record.import_id:
                self.superseded_imports[earlier_id] = None
            self.latest_imports[record.term, faculty_id] = record.import_id
        while len(self.superseded_imports) > SUPERSEDED_IMPORTS_MAX:
            del self.superseded_imports[next(iter(self.superseded_imports))]

    def to_plain(self) -> Plain:
        """Return the state as plain data, which is empty until the activation."""
        if not self.is_active:
            return ()
        return (
            self.seq,
            tuple(map(tuple, self.grants.values())),
            tuple(self.revoked.items()),
            tuple(sorted(self.revoked_keys)),
            tuple(self.faculties.items()),
            self.current_term,
            tuple(self.latest_imports.items()),
            tuple(self.superseded_imports),
            tuple(self.program_aliases.items()),
            *self._later_fields(),
        )

    def _later_fields(self) -> tuple[Any, ...]:
        """Omit unused fields at the end, so that the digest of a stored log does not change."""
        mail = tuple(self.mail_position or ()), self.mail_lease_end_us
        people = tuple(map(Person.to_plain, self.people.values()))
        answers = tuple(map(stored_fields, self.import_answers))
        zones = self.time_zone, tuple(self.earlier_time_zones)
        if self.pending_erasures or self.first_session_generation:
            erasures = tuple(self.pending_erasures.items()), self.first_session_generation
            return self.format_level, *mail, people, answers, *zones, *erasures
        if self.time_zone:
            return self.format_level, *mail, people, answers, *zones
        if answers:
            return self.format_level, *mail, people, answers
        if people:
            return self.format_level, *mail, people
        if self.mail_position:
            return self.format_level, *mail
        return (self.format_level,) if self.format_level > DIRECTORY_LEVEL else ()

    @classmethod
    def from_plain(cls, plain: Any) -> Directory:
        directory = cls()
        if not plain:
            return directory
        directory.seq, grants, revoked, keys, faculties, term, imports, superseded, aliases, *later_fields = plain
        directory.format_level = later_fields[0] if later_fields else DIRECTORY_LEVEL
        require_known_level(directory.format_level)
        directory.current_term = term
        directory.grants = {fields[0]: Grant(*fields) for fields in grants}
        directory.grant_counts = Counter(grant.kind for grant in directory.grants.values())
        directory.revoked = dict(revoked)
        directory.revoked_keys = set(keys)
        directory.faculties = dict(faculties)
        directory.latest_imports = dict(imports)
        directory.superseded_imports = dict.fromkeys(superseded)
        directory.program_aliases = dict(aliases)
        if len(later_fields) > 1 and later_fields[1]:
            position = events.MailPositionSaved(*later_fields[1])
            directory.mail_position = position._replace(deferred=tuple(position.deferred))
            directory.mail_lease_end_us = later_fields[2]
        if len(later_fields) > 3:
            directory.people = {fields[0]: Person(*fields) for fields in later_fields[3]}
        if len(later_fields) > 4:
            directory.import_answers = [events.ImportAnswersSaved(*fields) for fields in later_fields[4]]
        if len(later_fields) > 5:
            directory.time_zone = later_fields[5]
            directory.earlier_time_zones = list(later_fields[6])
        if len(later_fields) > 7:
            directory.pending_erasures = dict(later_fields[7])
            directory.first_session_generation = later_fields[8]
        return directory
