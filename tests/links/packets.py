"""`python -m tests.links.packets NAMESPACE=ADDRESS,… …`: a user-space switch that impairs packets.

It creates an interface `data` in each namespace and forwards IP packets by destination address. Each line on stdin is
an Impairment in JSON, and is answered with the current counters. It exits when stdin closes.
"""

import contextlib
import fcntl
import heapq
import itertools
import json
import os
import random
import select
import socket
import struct
import sys
import time
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from tests.links.network import NETNS_DIRECTORY, enter

PACKET_BYTES_MAX: Final = 65_536
DRAIN_PACKETS_MAX: Final = 64
"""The most packets read from one interface before the others are served."""

WAITING_MAX: Final = 20_000
"""The most packets in transit; further packets are dropped."""

_TUNSETIFF: Final = 0x4004_54CA
_IFF_TUN: Final = 0x0001
_IFF_NO_PI: Final = 0x1000
_DESTINATION: Final = slice(16, 20)


@dataclass(slots=True, frozen=True)
class Impairment:
    """Loss and duplication probabilities and a delay, applied to each packet independently.

    The delay is uniform between `delay_ms` and `delay_ms + jitter_ms`, so packets can be reordered.
    """

    loss: float = 0.0
    duplicates: float = 0.0
    delay_ms: int = 0
    jitter_ms: int = 0


class PacketSwitch:
    """Forwards packets to interfaces by destination address, applying an impairment."""

    def __init__(self, interfaces: Mapping[bytes, int], seed: int) -> None:
        self._interfaces = interfaces
        self._rng = random.Random(seed)
        self._waiting: list[tuple[float, int, int, bytes]] = []
        self._number = itertools.count()
        self.impairment = Impairment()
        self.counts: Counter[str] = Counter(passed=0, lost=0, doubled=0)

    def receive(self, packet: bytes, now_s: float) -> None:
        """Drop a packet, or schedule one or two copies of it for delivery."""
        target = self._interfaces.get(packet[_DESTINATION])
        if target is None:
            return  # the host's own multicast traffic
        impairment, rng = self.impairment, self._rng
        copies = 1
        if rng.random() < impairment.loss or len(self._waiting) >= WAITING_MAX:
            self.counts["lost"] += 1
            return
        if rng.random() < impairment.duplicates:
            self.counts["doubled"] += 1
            copies = 2
        for _ in range(copies):
            delay_s = (impairment.delay_ms + rng.random() * impairment.jitter_ms) / 1_000
            heapq.heappush(self._waiting, (now_s + delay_s, next(self._number), target, packet))

    def forward(self, now_s: float) -> float | None:
        """Send the packets that are due. Returns the seconds until the next is due, or None."""
        while self._waiting and self._waiting[0][0] <= now_s:
            _, _, target, packet = heapq.heappop(self._waiting)
            with contextlib.suppress(OSError):  # a full interface drops the packet, like a real link
                os.write(target, packet)
                self.counts["passed"] += 1
        return self._waiting[0][0] - now_s if self._waiting else None


def _interface(namespace: str) -> int:
    """Create a TUN interface named `data` in the namespace. It exists until its descriptor is closed."""
    enter(NETNS_DIRECTORY / namespace)
    descriptor = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK | os.O_CLOEXEC)
    fcntl.ioctl(descriptor, _TUNSETIFF, struct.pack("16sH22x", b"data", _IFF_TUN | _IFF_NO_PI))
    return descriptor


def main(arguments: list[str]) -> None:
    """Create the interfaces, report readiness, and forward packets until stdin closes."""
    interfaces: dict[bytes, int] = {}
    descriptors = []
    for argument in arguments:
        namespace, _, addresses = argument.partition("=")
        descriptors.append(_interface(namespace))
        interfaces |= {socket.inet_aton(address): descriptors[-1] for address in addresses.split(",")}
    switch = PacketSwitch(interfaces, seed=int.from_bytes(os.urandom(4)))
    print(json.dumps(switch.counts), flush=True)  # noqa: T201 - the reply to the parent
    wait_s: float | None = None
    while True:
        ready, _, _ = select.select([*descriptors, sys.stdin], [], [], wait_s)
        for source in ready:
            if not isinstance(source, int):
                line = sys.stdin.readline()
                if not line:
                    return
                switch.impairment = Impairment(**json.loads(line))
                print(json.dumps(switch.counts), flush=True)  # noqa: T201
            else:
                with contextlib.suppress(BlockingIOError):
                    for _ in range(DRAIN_PACKETS_MAX):
                        switch.receive(os.read(source, PACKET_BYTES_MAX), time.monotonic())
        wait_s = switch.forward(time.monotonic())


if __name__ == "__main__":
    main(sys.argv[1:])
