"""Valid changes of the directory: grants, faculties, imports, kept answers and the mail's position."""

from projections.rooms.directory.events import (
    CurrentTermChosen,
    FacultiesAdded,
    GrantCreated,
    GrantsRevoked,
    ImportAnswersSaved,
    ImportStarted,
    KeyRevoked,
    LinkRedeemed,
    MailPositionSaved,
    RowsLeftOut,
)
from projections.rooms.directory.grants import TOKEN
from projections.rooms.directory.left_out_rows import LeftOutRow, Remark
from tests.unit.rooms.directory.office import TERM, grant, hash_of

ANA = grant("Ana", "faculty:1", expires_us=9_000_000)
SIS = grant("sis", "faculty:1", "faculty:2", kind=TOKEN)
CHANGES = (
    GrantCreated(ANA),
    LinkRedeemed(ANA.id, hash_of("session"), 20_000_000),
    GrantsRevoked((SIS.id,), "revoked"),
    KeyRevoked("faculty:7", "key"),
    FacultiesAdded(((7, "Artes"),)),
    CurrentTermChosen(TERM),
    ImportStarted("first", TERM, (1,)),
)


ANSWERS = ImportAnswersSaved("header", (1, 2), "", (("Type", "p", "lab"),))

UNCLEAR_ROW = LeftOutRow(1, "Art 1", "T 8-10", remarks=(Remark("unclear_day", ("T", "Tu / Th")),))
LEFT_OUT = RowsLeftOut(TERM, 1, "evening", (UNCLEAR_ROW, LeftOutRow(0, "Law 1", "Mo 8-10", True, "released")), 3, True)


LEASE_US = 300_000_000
STARTED = MailPositionSaved("cluster", "a", LEASE_US // 1_000, 10, 20)
DEFERRING = STARTED._replace(recipient="owner:eva", deferred=("faculty:1", "owner:ana"))
FINISHED = STARTED._replace(recipient="owner:eva", is_finished=True)
