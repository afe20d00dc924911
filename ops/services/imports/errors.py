"""The errors of imports and their undo."""

from ops.errors import REFUSED, UNREACHABLE, OperationError
from projections.rooms.commands import LIMIT_REACHED


class ImportRefused(OperationError):
    """An import or undo cannot go on, and repeating it would not help. `field` names the input at fault, if any."""

    def __init__(self, message: str, code: str | None, field: str | None = None) -> None:
        super().__init__(message, REFUSED)
        self.code = code
        self.field = field

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.code, self.field)


class ReleaseLimitReached(ImportRefused):
    """An import would release `released` of its list's `total` bookings, which its release limit does not allow."""

    def __init__(self, message: str, released: int, total: int) -> None:
        super().__init__(message, LIMIT_REACHED, "release_limit")
        self.released = released
        self.total = total

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.released, self.total)


class ImportInterrupted(OperationError):
    """The servers stopped answering. Repeating the import or undo continues it."""


class ImportNotFound(OperationError):
    """The log has no changes of the import to undo."""


class FacultyUnreachable(OperationError):
    """A request could not be delivered, because its faculty's process is not running."""

    def __init__(self, message: str, faculty_id: int) -> None:
        super().__init__(message, UNREACHABLE)
        self.faculty_id = faculty_id
