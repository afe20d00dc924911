"""The names of the metadata records that a node stores alongside its log."""

from typing import Final

REGISTER: Final = "register"
PROMISED: Final = "promised"
PROPOSED: Final = "proposed"
CHALLENGE: Final = "challenge"
