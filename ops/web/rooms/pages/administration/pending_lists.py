"""The room lists that await confirmation in a preview: uploaded files, and edits of one room."""

from datetime import date
from typing import Final, NamedTuple, TypeAlias

from ops.lists.rooms import RoomImport
from ops.services.terms.concurrent_lists import reapply_changes
from ops.services.terms.opening import TermRoomList
from ops.services.terms.room_changes import RoomRevision, apply_room_changes
from ops.web.actions.uploads import FileReview, Uploads
from projections.rooms.domain.catalog import Catalog
from projections.rooms.history.store import RequestHistory

PATH: Final = "/periodos/lista"


class CatalogUpload(NamedTuple):
    """An uploaded room list for a term.

    `is_new_term` and `is_first_list` (no term has real rooms) describe the time of the upload, so that they still hold
    when the confirmation is repeated. `earlier_form` has the fields of the previous preview, if the file was read again
    (see columns.js). `read_seq` is the last event before the upload.
    """

    term: str
    name: str
    room_import: RoomImport
    review: FileReview
    is_new_term: bool
    is_first_list: bool
    earlier_form: dict[str, list[str]]
    read_seq: int

    @property
    def since(self) -> None:
        """A whole list applies from its term's first day."""

    def catalog(self, history: RequestHistory) -> Catalog | None:
        """Return the file's rooms, with the changes that others have saved since the upload."""
        catalog = self.room_import.catalog
        return catalog and reapply_changes(history, TermRoomList(self.term, catalog), self.read_seq).catalog


class RoomEdit(NamedTuple):
    """A change of one room in a term. `form_url` shows the typed values again, and `week_url` the room's week.

    Between terms, `since` is the day that the user came from, because a year begins before the terms within it.
    """

    term: str
    change: RoomRevision
    form_url: str
    week_url: str
    since: date | None

    def catalog(self, history: RequestHistory) -> Catalog:
        """Apply the change to the newest list, so that it does not revert what someone else has saved meanwhile."""
        return apply_room_changes(history.terms[self.term].catalog, [self.change])


PendingList: TypeAlias = CatalogUpload | RoomEdit
PendingLists: TypeAlias = Uploads[PendingList]
