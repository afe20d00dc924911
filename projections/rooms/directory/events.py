"""The events of the directory. A client proposes each `DirectoryChange` in a `ChangeDirectory` command."""

from itertools import starmap
from typing import Any, Final, NamedTuple, get_args

from projections.rooms.directory.format_levels import (
    DIRECTORY_LEVEL,
    MOMENTS_LEVEL,
    POSITIONS_LEVEL,
    SETTINGS_LEVEL,
    SEVENTH_LEVEL,
    SIXTH_LEVEL,
    TABLES_LEVEL,
)
from projections.rooms.directory.grants import Grant
from projections.rooms.directory.left_out_rows import LeftOutRow, Remark
from projections.rooms.domain.event_declarations import event_type, stored_fields


@event_type()
class DirectoryActivated(NamedTuple):
    """The log reached the first format level. Only old logs have this instead of `FormatLevelRaised`."""


@event_type()
class FormatLevelRaised(NamedTuple):
    """Every process can read what this level and the lower ones allow (`format_levels`)."""

    level: int


@event_type(levels=(DIRECTORY_LEVEL,))
class GrantCreated(NamedTuple):
    """A grant was created, or copied from a file. `grant` is a plain tuple when it is read from the log."""

    grant: Grant


@event_type(levels=(DIRECTORY_LEVEL,))
class LinkRedeemed(NamedTuple):
    """A sign-in link began its only session, which lasts until `expires_us`."""

    grant_id: str
    session_hash: str
    expires_us: int


@event_type(levels=(DIRECTORY_LEVEL,))
class GrantsRevoked(NamedTuple):
    """Grants ended for good. An id may be that of a grant that is still in a file, which then cannot be copied."""

    grant_ids: tuple[str, ...]
    reason: str


@event_type(levels=(DIRECTORY_LEVEL,))
class KeyRevoked(NamedTuple):
    """A key was revoked. The links that depend on it end, and tokens lose its principal."""

    principal: str
    fingerprint: str


@event_type(levels=(DIRECTORY_LEVEL,))
class FacultiesAdded(NamedTuple):
    """An import or an operator added faculties, given as (id, name)."""

    faculties: tuple[tuple[int, str], ...]


@event_type(levels=(DIRECTORY_LEVEL,))
class CurrentTermChosen(NamedTuple):
    """Requests that name no term are for this term from now on."""

    term: str


@event_type(levels=(SETTINGS_LEVEL,))
class TimeZoneChosen(NamedTuple):
    """The cluster's time zone has this IANA name from now on.

    The primary adds `previous`, the zone in which it decided until now. It is empty if that zone has no name.
    """

    zone: str
    previous: str = ""


@event_type(older_lengths=(3, 4), levels=(DIRECTORY_LEVEL, MOMENTS_LEVEL, SIXTH_LEVEL))
class ImportStarted(NamedTuple):
    """An import began. It supersedes the earlier imports of this term that share a faculty with it.

    `digest` identifies the list and its options, so that a sender can recognize a list that is sent again.
    `file_sha256` is the hash of the bytes of the list's file, if it had one. No decision depends on it.
    """

    import_id: str
    term: str
    faculty_ids: tuple[int, ...]
    digest: str = ""
    file_sha256: str = ""


@event_type(older_lengths=(4, 6, 7), levels=(POSITIONS_LEVEL, SETTINGS_LEVEL, TABLES_LEVEL, SEVENTH_LEVEL))
class ImportAnswersSaved(NamedTuple):
    """These faculties' lists with the header whose digest is `header` are read with these answers from now on.

    `columns` is as in `--columns`, and `meanings` has (column, value, meaning). If both are empty, nothing is kept.
    An empty meaning marks a value that is still unclear.

    With `titles`, the answers also apply to similar lists, unless they differ in `lists_exams`. `columns` then has a
    role for each title, which is empty if none was chosen, and `header` is the digest of the first such list.

    `tables` are kept even without answers. Each has (index of a title, role) in reading order. The first is the list's
    whole table; the others have the roles that identified its rows earlier, newest first.

    With a `list_name`, which may be empty, the answers are that list's own and replace no other list's. `week_numbers`
    is as in `--week-numbers`.
    """

    header: str
    faculty_ids: tuple[int, ...]
    columns: str = ""
    meanings: tuple[tuple[str, str, str], ...] = ()
    titles: tuple[str, ...] = ()
    lists_exams: bool = False
    tables: tuple[tuple[tuple[int, str], ...], ...] = ()
    list_name: str | None = None
    week_numbers: str = ""


@event_type(levels=(SEVENTH_LEVEL,))
class RowsLeftOut(NamedTuple):
    """An import left out these rows of a faculty's list, and `omitted_count` more. No decision depends on it.

    It replaces the list's earlier rows. A term's own export is a list apart. Each row is a plain tuple when it is read
    from the log.
    """

    term: str
    faculty_id: int
    list_name: str = ""
    rows: tuple[LeftOutRow, ...] = ()
    omitted_count: int = 0
    is_own_export: bool = False

    @property
    def faculty_ids(self) -> tuple[int, ...]:
        """The faculties for which its sender must be allowed to import."""
        return tuple(sorted({self.faculty_id, *(row[0] for row in self.rows if row[0])}))

    def with_named_rows(self) -> RowsLeftOut:
        rows = []
        for row in starmap(LeftOutRow, self.rows):
            rows.append(row._replace(remarks=tuple(starmap(Remark, row.remarks))))
        return self._replace(rows=tuple(rows))


@event_type(levels=(MOMENTS_LEVEL,))
class MailPositionSaved(NamedTuple):
    """The web interface `sender` has got this far with the mail about the events `first_seq` to `last_seq`.

    cluster_id   a restored cluster has another id, and ignores the positions in its backup
    lease_ms     how long no other interface may take over
    recipient    the last recipient that was tried, in sorted order; see `queries.notices`
    deferred     the recipients up to `recipient` that the relay refused for now
    """

    cluster_id: str
    sender: str
    lease_ms: int
    first_seq: int
    last_seq: int
    recipient: str = ""
    deferred: tuple[str, ...] = ()
    is_finished: bool = False


MAIL_DEFERRED_MAX: Final = 20


@event_type(levels=(POSITIONS_LEVEL,))
class RolesAssigned(NamedTuple):
    """A person has exactly these roles, and is not blocked. Without any, the configuration decides again."""

    account: str
    roles: tuple[str, ...]


@event_type(levels=(POSITIONS_LEVEL,))
class PersonRemoved(NamedTuple):
    """A person was blocked, and lost their roles, sessions and grants (`people.ends_with_removal`).

    `kept_grant_ids` are grants that they created for others, and that stay valid.
    """

    account: str
    kept_grant_ids: tuple[str, ...] = ()


@event_type(levels=(POSITIONS_LEVEL,))
class SubjectBound(NamedTuple):
    """An account was bound to one user of the identity provider, because its address may be reassigned later."""

    account: str
    subject_hash: str


@event_type(levels=(POSITIONS_LEVEL,))
class BindingCleared(NamedTuple):
    """An account may be bound to another subject."""

    account: str


@event_type(levels=(POSITIONS_LEVEL,))
class AllBindingsCleared(NamedTuple):
    """Every account may be bound to another subject, as a new identity provider requires."""


@event_type(levels=(SEVENTH_LEVEL,))
class SessionsEnded(NamedTuple):
    """A person signed out, which ended all their OpenID Connect sessions. Their links and tokens stay valid."""

    account: str


@event_type(levels=(SETTINGS_LEVEL,))
class ErasureOrdered(NamedTuple):
    """An operator ordered the erasure of a removed person. `RolesAssigned` or another order for the account cancels it.

    `aulario erase` rewrites the stored event: it then has a pseudonym and no names, and `is_done` is set.
    """

    account: str
    names: tuple[str, ...] = ()
    is_done: bool = False


@event_type(levels=(DIRECTORY_LEVEL,), is_attributed=False)
class ProgramAliased(NamedTuple):
    """A faculty process chose the id `alias` for a program that the log knows as `program_id`."""

    faculty_id: int
    alias: int
    program_id: int


DirectoryChange = (
    FormatLevelRaised
    | GrantCreated
    | LinkRedeemed
    | GrantsRevoked
    | KeyRevoked
    | FacultiesAdded
    | CurrentTermChosen
    | TimeZoneChosen
    | ImportStarted
    | ImportAnswersSaved
    | RowsLeftOut
    | MailPositionSaved
    | RolesAssigned
    | PersonRemoved
    | SubjectBound
    | BindingCleared
    | AllBindingsCleared
    | SessionsEnded
    | ErasureOrdered
)
DirectoryEvent = DirectoryActivated | DirectoryChange | ProgramAliased

DIRECTORY_TYPES: Final[dict[str, type[DirectoryEvent]]] = {kind.__name__: kind for kind in get_args(DirectoryEvent)}


def public_fields(record: DirectoryEvent) -> dict[str, Any]:
    """Return an event's fields for pages and exports, which show no hash of a secret."""
    if isinstance(record, GrantCreated):
        grant = Grant(*record.grant)
        return {
            "grant_id": grant.id,
            "kind": grant.kind,
            "name": grant.name,
            "subject": grant.subject,
            "principals": grant.principals,
            "creator": grant.creator,
            "machine": grant.machine,
            "expires_us": grant.expires_us,
        }
    fields = zip(record._fields, stored_fields(record), strict=False)
    return {name: value for name, value in fields if name not in ("session_hash", "subject_hash")}
