"""The reasons that clients give for an outage, which one process writes and another must recognize."""

from typing import Final

NO_ACTIVE_SERVER: Final = "no active server is known"
NO_PRIMARY: Final = "no primary can be reached"


def is_copy_shortage(reason: str | None) -> bool:
    """Return whether a refusal's reason or a `waits_for` reports too few copies. The wire has no code for that."""
    return reason is not None and "min_copies is" in reason
