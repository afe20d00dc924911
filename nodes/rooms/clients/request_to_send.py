"""A request of a list, and the limits on its retries."""

from typing import Final, NamedTuple

from nodes.config.cluster import FacultyConfig
from nodes.rooms.wire.messages import ProgramRequest

ASKS_MAX: Final = 3
SLACK_US: Final = 2_000_000
"""The margin that a program's maximum timeout adds to the faculty's reply deadline."""


class RequestToSend(NamedTuple):
    """A request that a client will send, and the faculty to send it to."""

    faculty: FacultyConfig
    request: ProgramRequest
