"""Check the directory's events, and the grant and import of every attributed event, without the directory's code."""

import unicodedata
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from es.codec import LogEntry
from projections.rooms import events
from projections.rooms.audit.checked_people import CheckedPeople, lower_ascii
from projections.rooms.directory import events as directory
from projections.rooms.directory.format_levels import require_known_level
from projections.rooms.directory.grants import LINK, TOKEN, Grant
from projections.rooms.domain.attribution import OIDC, PROXY, Attribution
from projections.rooms.domain.requirements import FLAT_FIELDS, Requirements
from projections.rooms.event_encoding import (
    Stamp,
    attribution_of,
    fields_version,
    has_stamp,
    has_suffix,
    moment_of,
    stamp_of,
)

_REQUEST_EVENTS: Final = ("TermOpened", "Reserved", "Denied", "Confirmed", "Rejected")
_IMPORT_CHANGES: Final = (directory.ImportStarted, directory.ImportAnswersSaved, directory.RowsLeftOut)
_CHANGES: Final = frozenset(
    ("Released", "Reinstated", "Corrected", "TermDated", "TermRulesSet", "TermRelisted", "TermClosed")
)

_EXTRA_FIELDS: Final = Requirements._fields[FLAT_FIELDS:]

_LEVELS: Final = {
    **{(name, 1): 1 for name in directory.DIRECTORY_TYPES.keys() - {"DirectoryActivated", "FormatLevelRaised"}},
    ("Corrected", 4): 1,
    ("Corrected", 5): 7,
    ("Reinstated", 1): 1,
    ("ImportAnswersSaved", 1): 3,
    ("ImportAnswersSaved", 2): 4,
    ("ImportAnswersSaved", 3): 5,
    ("ImportAnswersSaved", 4): 7,
    ("ImportStarted", 2): 2,
    ("ImportStarted", 3): 6,
    ("MailPositionSaved", 1): 2,
    ("Reinstated", 2): 2,
    ("Released", 3): 2,
    ("Released", 4): 7,
    ("TermDated", 2): 7,
    ("TermRulesSet", 1): 2,
    ("RolesAssigned", 1): 3,
    ("PersonRemoved", 1): 3,
    ("SubjectBound", 1): 3,
    ("BindingCleared", 1): 3,
    ("AllBindingsCleared", 1): 3,
    ("TermRulesSet", 2): 3,
    ("TimeZoneChosen", 1): 4,
    ("ErasureOrdered", 1): 4,
    ("RowsLeftOut", 1): 7,
    ("SessionsEnded", 1): 7,
}
"""The format level of each event type and version that needs one."""


@dataclass(slots=True)
class _CheckedGrant:
    kind: str
    name: str
    creator: str
    keys: set[tuple[str, str]]
    expires_us: int
    is_used: bool
    has_session: bool

    def has_expired(self, now_us: int) -> bool:
        return self.expires_us != 0 and now_us >= self.expires_us


class CheckedDirectory:
    """Reports violations of the rules activation, moment, grant, import, mail, program, actor and reference."""

    def __init__(self, report: Callable[[str, str], None]) -> None:
        self._report_violation = report
        self._format_level = 0
        self._people = CheckedPeople(report)
        self._grants: dict[str, _CheckedGrant] = {}
        self._revoked_ids: set[str] = set()
        self._feed_id_by_person: dict[str, str] = {}
        self._revoked_keys: set[tuple[str, str]] = set()
        self._faculty_ids: set[int] = set()
        self._latest_import_ids: dict[tuple[str, int], str] = {}
        self._superseded_import_ids: set[str] = set()
        self._mail_position: directory.MailPositionSaved | None = None
        self._mail_position_us = 0
        self._program_ids: set[tuple[int, int]] = set()
        self._program_names: set[tuple[int, str]] = set()
        self._program_alias_ids: set[tuple[int, int]] = set()

    def check(self, entry: LogEntry, record: events.Record, now_us: int) -> None:
        """Check an event of the rooms application. `entry` has its version and body as they were logged."""
        attribution = attribution_of(entry)
        is_directory_event = entry.type in directory.DIRECTORY_TYPES
        if self._format_level < (level := _required_level(entry, record)):
            self._report_violation("activation", f"{entry.type} version {entry.version} precedes format level {level}")
        if self._format_level >= 2 and (has_suffix(entry.version) or entry.type in _CHANGES):
            self._check_moment(entry)
        if attribution is not None:
            self._check_attribution(entry, record, attribution, now_us)
        if is_directory_event:
            if not _may_change_directory(entry.actor, record):
                self._report_violation("actor", f"{entry.type} was caused by {entry.actor!r}, who is not authorized")
            self._apply(record, now_us)
            self._people.apply(record)
        elif type(record) is events.ProgramRegistered:
            self._register_program(record)

    def has_program(self, faculty_id: int, program_id: int) -> bool:
        return (faculty_id, program_id) in self._program_ids

    @property
    def format_level(self) -> int:
        return self._format_level

    def is_coordinator(self, stamp: Stamp, faculty: str) -> bool:
        """Return whether an event names a person or token that may answer the requests of this faculty."""
        attribution = Attribution(*stamp.attribution)
        grant = self._grants.get(attribution.grant_id)
        has_role = stamp.role == "operator" or grant is None or any(key[0] == faculty for key in grant.keys)
        return bool(attribution.name) and has_role

    def _check_moment(self, entry: LogEntry) -> None:
        if entry.actor == events.SYSTEM_ACTOR:
            return
        try:
            moment = moment_of(entry)
        except ValueError:
            moment = None
        if moment is None or moment.minute not in range(24 * 60):
            self._report_violation("moment", f"{entry.type} records no valid local date and minute")

    def _check_attribution(self, entry: LogEntry, record: events.Record, attribution: Attribution, now_us: int) -> None:
        if attribution.import_id in self._superseded_import_ids and entry.type != "Rejected":
            self._report_violation("import", f"{entry.type} belongs to the superseded import {attribution.import_id}")
        if attribution.via == OIDC and self._format_level < 3:
            self._report_violation("activation", f"{entry.type} names the channel oidc before format level 3")
        if attribution.via in (PROXY, OIDC):
            self._people.check_author(attribution.name, record, lambda roles: _is_allowed_for(roles, entry, record))
        if not attribution.grant_id:
            return
        grant = self._grants.get(attribution.grant_id)
        subject = f"{entry.type} was caused by grant {attribution.grant_id}"
        if grant is None or grant.has_expired(now_us) or (grant.kind == LINK and not grant.is_used):
            self._report_violation("grant", f"{subject}, which is unknown, unused, expired or revoked")
        elif (attribution.name, attribution.via) != (grant.name, grant.kind):
            self._report_violation(
                "grant", f"{subject}, which is the {grant.kind} of {grant.name}, not of {attribution.name}"
            )
        elif not self._is_within_scope(attribution.grant_id, entry, record):
            self._report_violation("grant", f"{subject}, whose scope does not allow it")

    def _is_within_scope(self, grant_id: str, entry: LogEntry, record: events.Record) -> bool:
        principals = {principal for principal, _ in self._grants[grant_id].keys}
        if _is_allowed_for(principals, entry, record):
            return True
        person = unicodedata.normalize("NFC", self._grants[grant_id].name.lower())
        if isinstance(record, directory.GrantsRevoked):
            return bool(principals) and set(record.grant_ids) in ({grant_id}, {self._feed_id_by_person.get(person)})
        if isinstance(record, directory.GrantCreated):
            feed = Grant(*record.grant)
            return feed.is_personal_feed and feed.name == person
        return False

    def _apply(self, record: events.Record, now_us: int) -> None:
        match record:
            case directory.DirectoryActivated():
                self._raise_level(1)
            case directory.FormatLevelRaised():
                self._raise_level(record.level)
            case directory.GrantCreated():
                self._create_grant(Grant(*record.grant), now_us)
            case directory.LinkRedeemed():
                link = self._grants.get(record.grant_id)
                if link is None or link.kind != LINK or link.has_expired(now_us) or link.has_session:
                    self._report_violation(
                        "grant", f"link {record.grant_id} is redeemed but is unknown, used or no longer valid"
                    )
                else:
                    link.is_used, link.has_session, link.expires_us = True, True, record.expires_us
            case directory.GrantsRevoked():
                for grant_id in record.grant_ids:
                    self._grants.pop(grant_id, None)
                    self._revoked_ids.add(grant_id)
            case directory.KeyRevoked():
                self._revoke_key((record.principal, record.fingerprint))
            case directory.PersonRemoved():
                self._end_grants_of(record)
            case directory.FacultiesAdded():
                for faculty_id, _ in record.faculties:
                    if faculty_id in self._faculty_ids:
                        self._report_violation("reference", f"faculty {faculty_id} is added twice")
                    self._faculty_ids.add(faculty_id)
            case directory.ImportStarted():
                self._start_import(record)
            case directory.MailPositionSaved():
                self._save_mail_position(record, now_us)
            case directory.ProgramAliased():
                alias = record.faculty_id, record.alias
                if alias in self._program_alias_ids or (record.faculty_id, record.program_id) not in self._program_ids:
                    self._report_violation("program", f"the alias {record.alias} is repeated or refers to no program")
                self._program_alias_ids.add(alias)

    def _raise_level(self, level: int) -> None:
        require_known_level(level)
        if level <= self._format_level:
            self._report_violation("activation", f"format level {level} follows level {self._format_level}")
        self._format_level = max(level, self._format_level)

    def _create_grant(self, grant: Grant, now_us: int) -> None:
        earlier = self._grants.get(grant.id)
        if grant.id in self._revoked_ids or (earlier is not None and not earlier.has_expired(now_us)):
            self._report_violation("grant", f"grant {grant.id} is created although it exists or was revoked")
        if not self._revoked_keys.isdisjoint(grant.scope):
            self._report_violation("grant", f"grant {grant.id} is created with a revoked key")
        if grant.is_personal_feed:
            if self._feed_id_by_person.get(grant.name) in self._grants:
                self._report_violation("grant", f"grant {grant.id} is a second personal feed of {grant.name}")
            self._feed_id_by_person[grant.name] = grant.id
        self._grants[grant.id] = _CheckedGrant(
            kind=grant.kind,
            name=grant.name,
            creator=grant.creator,
            keys=set(grant.scope),
            expires_us=grant.expires_us,
            is_used=bool(grant.redeemed_us),
            has_session=bool(grant.session_hash),
        )

    def _revoke_key(self, key: tuple[str, str]) -> None:
        self._revoked_keys.add(key)
        for grant_id, grant in list(self._grants.items()):
            if key in grant.keys and grant.kind == LINK:
                del self._grants[grant_id]
            grant.keys.discard(key)

    def _end_grants_of(self, removal: directory.PersonRemoved) -> None:
        for grant_id, grant in list(self._grants.items()):
            holders = [grant.name]
            has_usable_secret = grant.kind == TOKEN or (grant.kind == LINK and not grant.is_used)
            if has_usable_secret and grant_id not in removal.kept_grant_ids:
                holders.append(grant.creator)
            if removal.account in map(lower_ascii, holders):
                del self._grants[grant_id]

    def _start_import(self, record: directory.ImportStarted) -> None:
        if record.import_id in self._superseded_import_ids:
            self._report_violation("import", f"the superseded import {record.import_id} starts again")
        scopes = [(record.term, faculty_id) for faculty_id in record.faculty_ids]
        earlier_ids = {self._latest_import_ids[scope] for scope in scopes if scope in self._latest_import_ids}
        self._superseded_import_ids |= earlier_ids - {record.import_id}
        self._latest_import_ids.update(dict.fromkeys(scopes, record.import_id))

    def _save_mail_position(self, new: directory.MailPositionSaved, now_us: int) -> None:
        old, silence_us = self._mail_position, now_us - self._mail_position_us
        self._mail_position, self._mail_position_us = new, now_us
        if old is None or old.cluster_id != new.cluster_id:
            return
        if new.sender != old.sender and silence_us < 1_000 * old.lease_ms:
            self._report_violation("mail", f"{new.sender} takes over the mail during the lease of {old.sender}")
        if (new.first_seq, new.last_seq) != (old.first_seq, old.last_seq):
            if not old.is_finished or new.first_seq <= old.last_seq:
                self._report_violation("mail", f"the range from event {new.first_seq} begins before the last one ends")
        elif not new.is_finished and (old.is_finished or new.recipient < old.recipient):
            self._report_violation("mail", f"the position in the range from event {new.first_seq} goes back")

    def _register_program(self, record: events.ProgramRegistered) -> None:
        program, name = (record.faculty_id, record.program_id), (record.faculty_id, record.program)
        if program in self._program_ids:
            return  # the program only uses another name from now on
        if self._format_level and (name in self._program_names or program in self._program_alias_ids):
            self._report_violation(
                "program", f"{record.program} of faculty {record.faculty_id} gets a second id, or an alias's"
            )
        self._program_ids.add(program)
        self._program_names.add(name)


def _is_allowed_for(principals: set[str], entry: LogEntry, record: events.Record) -> bool:
    if any(map(events.is_operator, principals)):
        return True
    if (stamp := stamp_of(entry)) is not None and stamp.role in ("operator", "requester"):
        return stamp.role in principals
    if isinstance(record, _IMPORT_CHANGES):
        return all(principals & {f"faculty:{number}", f"program:{number}/*"} for number in record.faculty_ids)
    if entry.type in directory.DIRECTORY_TYPES or _is_over_capacity(record):
        return False
    all_programs = f"program:{entry.actor.removeprefix('faculty:')}/*"
    return entry.actor in principals or (entry.type in _REQUEST_EVENTS and all_programs in principals)


def _required_level(entry: LogEntry, record: events.Record) -> int:
    """Return the lowest format level that allows an event."""
    if isinstance(record, events.Reserved | events.Denied) and not (record.asked_classrooms or record.asked_labs):
        return 6
    is_for_visitor = type(record) is directory.GrantCreated and "visitor" in Grant(*record.grant).principals
    if is_for_visitor or _sets_field(record, "assignments"):
        return 4
    is_personal_feed = type(record) is directory.GrantCreated and Grant(*record.grant).is_personal_feed
    if is_personal_feed or _sets_field(record, "accounts"):
        return 3
    is_limited_release = type(record) is events.Released and record.at is not None and not record.since
    level = _LEVELS.get((entry.type, fields_version(entry.version)), 0)
    if has_stamp(entry.version) or is_limited_release or _is_over_capacity(record):
        return max(level, 2)
    return max(level, 1) if has_suffix(entry.version) else level


def _sets_field(record: events.Record, name: str) -> bool:
    """Return whether an event stores a field of `Requirements` that a format level added."""
    if type(record) is events.Reserved or type(record) is events.Denied:
        return len(record.extra) > _EXTRA_FIELDS.index(name)
    if type(record) is events.Corrected:
        return any(name in dict(events.Amended(*amendment).extra) for amendment in record.amendments)
    return False


def _is_over_capacity(record: events.Record) -> bool:
    return type(record) is events.Reserved and record.policy == events.OVER_CAPACITY


def _may_change_directory(actor: str, record: events.Record) -> bool:
    if isinstance(record, directory.ProgramAliased):
        return actor == events.faculty_actor(record.faculty_id)
    if isinstance(record, _IMPORT_CHANGES) and set(map(events.faculty_actor, record.faculty_ids)) == {actor}:
        return True
    if isinstance(record, directory.ImportStarted) and not record.faculty_ids:  # an undo that stops no import
        return True
    is_web_allowed = not isinstance(record, directory.ErasureOrdered)
    return events.is_operator(actor) or (is_web_allowed and actor.startswith("web:"))
