"""The reference load that the demo runs: the programs of all faculties request rooms concurrently.

The requests are determined by the seed alone.
"""

from __future__ import annotations

import random
from itertools import chain, zip_longest

from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.concurrent_requests import RequestToSend
from nodes.rooms.clients.program_client import random_request


def generate_reference_load(config: ClusterConfig, seed: int) -> list[RequestToSend]:
    """Generate one request per program, for 7 to 10 classrooms and 2 to 4 labs, interleaving the faculties."""
    rng = random.Random(seed)
    by_faculty = [
        [RequestToSend(faculty, random_request(rng, name)) for name in faculty.programs.values()]
        for faculty in config.faculties
    ]
    return [request for request in chain.from_iterable(zip_longest(*by_faculty)) if request is not None]
