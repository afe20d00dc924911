"""The errors of imports and their undo."""

from typing import Final

from nodes.rooms.import_status.model import ImportOutcome
from ops.errors import REFUSED, UNREACHABLE, OperationError
from projections.rooms.commands import LIMIT_REACHED
lazy from ops.services.imports.unlike_lists import ListDoubt

UNLIKE_LIST: Final = "UNLIKE_LIST"


class ImportRefused(OperationError):
    """An import or undo cannot go on, and repeating it would not help. `field` names the input at fault, if any."""

    def __init__(self, message: str, code: str | None, field: str | None = None) -> None:
        super().__init__(message, REFUSED)
        self.code = code
        self.field = field

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.code, self.field)


class UnlikeList(ImportRefused):
    """A file is unlike the list that it would continue."""

    def __init__(self, message: str, doubt: ListDoubt) -> None:
        is_over_limit = doubt.cause == ImportOutcome.OVER_LIMIT
        super().__init__(message, *((LIMIT_REACHED, "release_limit") if is_over_limit else (UNLIKE_LIST, "list")))
        self.doubt = doubt

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.doubt)


class ImportInterrupted(OperationError):
    """The servers stopped answering. Repeating the import or undo continues it."""


class ImportNotFound(OperationError):
    """The log has no changes of the import to undo."""


class FacultyUnreachable(OperationError):
    """A request could not be delivered, because its faculty's process is not running."""

    def __init__(self, message: str, faculty_id: int) -> None:
        super().__init__(message, UNREACHABLE)
        self.faculty_id = faculty_id
