"""The roles of a data node, and the table of allowed transitions by current role and reason."""

from enum import Enum


class Role(Enum):
    """The current role of a data node."""

    FOLLOWING = "following"
    """A backup: it stores the primary's batches, or waits to learn which node is primary."""
    PROMISING = "promising"
    """The witness has granted the prevote, and the node is fsyncing its promise to stop following the old epoch."""
    CLAIMING = "claiming"
    """The node has sent the witness a compare-and-swap to become primary and is waiting for the result."""
    OPENING = "opening"
    """The primary of a new epoch. It answers no request until its first batch has committed."""
    LEADING = "leading"
    """The primary, serving requests."""
    HALTED = "halted"
    """The node has reported a fatal error and sends no more messages."""


TRANSITIONS: dict[tuple[Role, str], Role] = {
    (Role.FOLLOWING, "the witness granted the prevote"): Role.PROMISING,
    (Role.FOLLOWING, "restarted as the registered primary"): Role.CLAIMING,
    (Role.FOLLOWING, "prevote granted for an epoch already promised"): Role.CLAIMING,
    (Role.FOLLOWING, "the engine's log has no primary"): Role.OPENING,
    (Role.PROMISING, "the promise is durable"): Role.CLAIMING,
    (Role.CLAIMING, "elected primary"): Role.OPENING,
    (Role.OPENING, "the epoch's first batch has committed"): Role.LEADING,
    (Role.LEADING, "handed over the primary role"): Role.FOLLOWING,
    (Role.PROMISING, "another epoch began"): Role.FOLLOWING,
    (Role.CLAIMING, "another epoch began"): Role.FOLLOWING,
    (Role.OPENING, "another epoch began"): Role.FOLLOWING,
    (Role.LEADING, "another epoch began"): Role.FOLLOWING,
    (Role.FOLLOWING, "fatal error"): Role.HALTED,
    (Role.PROMISING, "fatal error"): Role.HALTED,
    (Role.CLAIMING, "fatal error"): Role.HALTED,
    (Role.OPENING, "fatal error"): Role.HALTED,
    (Role.LEADING, "fatal error"): Role.HALTED,
}
