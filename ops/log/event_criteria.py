"""The criteria that select events, and the options that set them in `log tail` and `log export`."""

from datetime import date
from typing import Final, NamedTuple

from ops.log.log_point import LogPoint

KINDS: Final = {
    "proposed": ("Reserved",),
    "denied": ("Denied",),
    "answered": ("Confirmed", "Rejected", "Expired"),
    "rejected": ("Rejected",),
    "expired": ("Expired",),
    "released": ("Released", "Reinstated"),
    "corrected": ("Corrected",),
    "imports": ("ImportStarted", "ImportAnswersSaved", "RowsLeftOut"),
    "terms": (
        "CatalogAdopted", "TermOpened", "TermRelisted", "TermDated", "TermRulesSet", "Corrected", "TermClosed",
        "CurrentTermChosen", "TimeZoneChosen",
    ),
    "rules": ("TermRulesSet",),
    "names": ("FacultiesAdded", "FacultyRegistered", "ProgramRegistered", "ProgramAliased"),
    "access": (
        "GrantCreated", "LinkRedeemed", "GrantsRevoked", "KeyRevoked", "RolesAssigned", "PersonRemoved", "SubjectBound",
        "BindingCleared", "AllBindingsCleared", "SessionsEnded", "ErasureOrdered",
    ),
    "cluster": (
        "EpochStarted", "InSyncChanged", "OutageExtended", "ClockAnomaly", "ReadConfirmed", "AlertRaised",
        "MailPositionSaved", "DirectoryActivated", "FormatLevelRaised",
    ),
}  # fmt: skip
"""The event types of each kind."""


class EventCriteria(NamedTuple):
    """The conditions as a user typed them. `day` is the date of a meeting; `since` and `until` refer to the log."""

    person: str | None = None
    room: str | None = None
    program: str | None = None
    faculty_id: int | None = None
    term: str | None = None
    kind: str | None = None
    day: date | None = None
    since: LogPoint | None = None
    until: LogPoint | None = None
    import_id: str | None = None
    alters_past: bool = False


ALL_EVENTS: Final = EventCriteria()
