"""The tour's traffic: short bookings of the library's rooms, which are released in turn. It uses no clock or socket."""

import random
from collections import deque
from datetime import date
from itertools import count
from typing import Final
from uuid import uuid4

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import ProgramRequest, ReleaseRequest
from ops.services.server_requests import build_hold_request
from projections.rooms.commands import Reserve
from projections.rooms.domain.requirements import Requirements

START_HOURS: Final = (8, 14, 10, 16, 12, 18)
BOOKINGS_KEPT: Final = 2 * len(START_HOURS)
"""Two bookings at each time leave the third of the library's rooms for the next request, so none is denied."""

ABANDON_EVERY: Final = 13
"""One request in this many is never confirmed. Many more would fire the alert ExpirySpike."""

TITLES: Final = ("Tutoría", "Grupo de estudio", "Sustentación", "Comité de currículo", "Semillero", "Club de lectura")


class Traffic:
    """Generate requests forever, while the number of booked rooms stays constant.

    The messages do not depend on the replies: releasing a request that got no room is refused and changes nothing.
    """

    def __init__(self, config: ClusterConfig) -> None:
        self._config = config
        self._faculties = config.faculties  # faculties that an import adds later have no programs
        self._request_numbers = count(1)
        self._pending_releases: deque[ReleaseRequest | None] = deque()

    def next_messages(self, day: date) -> list[tuple[int, ProgramRequest | Reserve | ReleaseRequest]]:
        """Return a request for a room on `day` and the release of the oldest booking, each with its faculty's id."""
        number = next(self._request_numbers)
        faculty = self._faculties[number % len(self._faculties)]
        program_id, program = random.choice(list(faculty.programs.items()))
        start_hour = START_HOURS[number % len(START_HOURS)]
        requirements = Requirements(
            seats=random.randint(4, 12),
            wishes=("Biblioteca",),
            dates=((str(day), 60 * start_hour, 60 * (start_hour + 2)),),
            details=(("title", random.choice(TITLES)),),
        )
        transaction_id = str(uuid4())
        request = ProgramRequest(program, 1, 0, transaction_id=transaction_id, fit=requirements)

        messages: list[tuple[int, ProgramRequest | Reserve | ReleaseRequest]] = []
        if number % ABANDON_EVERY == 0:
            # A real faculty always answers a proposal, so this request goes straight to the servers.
            hold = build_hold_request(self._config, faculty.id, int(program_id), request)
            messages.append((faculty.id, hold._replace(hold_ms=None)))
            self._pending_releases.append(None)
        else:
            messages.append((faculty.id, request))
            self._pending_releases.append(ReleaseRequest(transaction_id, faculty.id, "Ya no se necesita"))
        if len(self._pending_releases) > BOOKINGS_KEPT and (release := self._pending_releases.popleft()):
            messages.append((release.faculty_id, release))
        return messages
