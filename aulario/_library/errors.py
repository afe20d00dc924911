"""The exceptions of the Python interface."""


class Error(Exception):
    """The base class of Aulario's exceptions."""


class InvalidArgument(Error, ValueError):
    """An argument is wrong, and the message names it. Nothing was sent."""


class PositionNotInLog(InvalidArgument):
    """The log lacks the event given as `after`, as after a restore. Rebuild what was derived from its events."""


class Unavailable(Error):
    """The cluster could not be reached, or a key or token is missing or rejected. This call changed nothing."""


class LogUnavailable(Error):
    """The log is missing, unreadable or outdated. Nothing was sent."""


class Refused(Error):
    """The cluster does not allow the call, for the reason in `code`, such as CONFLICT. Nothing was changed."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class UnknownOutcome(Error):
    """The call may have taken effect. Repeat it with `id`, and with `change_id` if that is not None."""

    def __init__(self, message: str, id: str = "", change_id: str | None = None) -> None:
        super().__init__(message)
        self.id = id
        self.change_id = change_id
