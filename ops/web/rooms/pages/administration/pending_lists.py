"""The room lists that await confirmation in a preview: uploaded files, and edits of one room."""

from datetime import date
from typing import Final, NamedTuple, TypeAlias

from starlette.datastructures import FormData

from ops.lists.rooms import RoomImport
from ops.services.terms.concurrent_lists import reapply_changes
from ops.services.terms.opening import TermRoomList
from ops.services.terms.rename_questions import find_rename_questions
from ops.services.terms.room_edits import RoomEdit
from ops.web.actions.uploads import FileReview, Uploads
from ops.web.rooms.pages.administration.rename_answers import RenameAnswers
from projections.rooms.history.store import RequestHistory

PATH: Final = "/periodos/lista"
JOINED_FIELD: Final = "unidas"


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

    def rename_answers(self, history: RequestHistory, form: FormData) -> RenameAnswers:
        rooms = self._newest_list(history)
        return RenameAnswers.from_form([] if rooms is None else find_rename_questions(history, rooms), form)

    def room_list(self, history: RequestHistory, form: FormData) -> TermRoomList | None:
        """Return None if the file has problems."""
        rooms = self._newest_list(history)
        return rooms and rooms._replace(renamed=(*rooms.renamed, *self.rename_answers(history, form).renamed))

    def _newest_list(self, history: RequestHistory) -> TermRoomList | None:
        """Return the file's rooms, with the changes that others have saved since the upload."""
        catalog = self.room_import.catalog
        if catalog is None:
            return None
        return reapply_changes(history, TermRoomList(self.term, catalog), self.read_seq)


class PendingEdit(NamedTuple):
    """A change of one room in a term. `form_url` shows the typed values again, and `week_url` the room's week.

    Between terms, `since` is the day that the user came from, because a year begins before the terms within it.
    `shown_seq` is the event after which the form showed the room.
    """

    edit: RoomEdit
    shown_seq: int
    form_url: str
    week_url: str
    since: date | None

    @property
    def term(self) -> str:
        return self.edit.term

    def room_list(self, history: RequestHistory, form: FormData) -> TermRoomList:
        """Raises InvalidInput."""
        return self.edit.room_list(history, changes_joined=is_ticked(form, JOINED_FIELD))


def is_ticked(form: FormData, name: str) -> bool:
    """Return the state of a checkbox that is ticked until the user unticks it (`ticked_checkbox`)."""
    return name in form or name not in form.getlist("casillas")


PendingList: TypeAlias = CatalogUpload | PendingEdit
PendingLists: TypeAlias = Uploads[PendingList]
