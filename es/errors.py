"""Exceptions raised by the kernel. Refusals to clients are return values, never exceptions (see `es.machine`)."""


class EsError(Exception):
    """Base class of the kernel's exceptions. `code` is stable, so programs may match on it."""

    code = "ES_ERROR"


class RemoteProtocolError(EsError):
    """A peer sent a message that violates the protocol. It is counted and dropped, and never stops a node."""

    code = "REMOTE_PROTOCOL"


class LogError(EsError):
    """An operation on the durable log failed."""

    code = "LOG_ERROR"


class LogDamaged(LogError):
    """Stored data does not match its hashes. The node must not serve it (exit status 4)."""

    code = "LOG_DAMAGED"


class LogContradicted(LogError):
    """The log is missing or contradicts events that its own node signed as committed.

    It was rolled back, truncated or altered, and the node must not serve it (exit status 4).
    """

    code = "LOG_CONTRADICTED"


class LogWriteFailed(LogError):
    """A write or flush failed because the disk is full, is read-only or reported an I/O error.

    The process must exit, because the state of the storage engine's files is unknown until they are reopened.
    """

    code = "LOG_WRITE_FAILED"


class LogInUse(LogError):
    """Another process has locked the data directory."""

    code = "LOG_IN_USE"


class WrongCluster(LogError):
    """The data directory belongs to another cluster or another node."""

    code = "WRONG_CLUSTER"


class LogMissing(LogError):
    """The directory contains no log."""

    code = "LOG_MISSING"


class Halted(EsError):
    """A data node or the witness must stop for the reason given in the message (exit status 4)."""

    code = "HALTED"
