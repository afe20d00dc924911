"""Clients that keep sending requests while a benchmark injects faults."""

import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from threading import Event


@contextmanager
def sending_requests(
    clients: Mapping[str, Callable[[], None]], pause_s: float = 0
) -> Iterator[dict[str, list[tuple[float, float]]]]:
    """Let each client send one request after another. Yield the start and end times of their requests so far."""
    spans_by_client: dict[str, list[tuple[float, float]]] = {name: [] for name in clients}
    stop = Event()

    def send_until_stopped(name: str) -> None:
        while not stop.wait(pause_s):
            began_s = time.monotonic()
            clients[name]()
            spans_by_client[name].append((began_s, time.monotonic()))

    with ThreadPoolExecutor(len(clients)) as pool:
        futures = [pool.submit(send_until_stopped, name) for name in clients]
        try:
            yield spans_by_client
        finally:
            stop.set()
            for future in futures:
                future.result()
