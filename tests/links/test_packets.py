"""The user-space switch forwards packets by address, and drops, duplicates and delays them as configured."""

import os
from collections.abc import Iterator

import pytest

from tests.links.packets import WAITING_MAX, Impairment, PacketSwitch

ADDRESS = bytes([10, 77, 0, 2])


def packet(number: int, address: bytes = ADDRESS) -> bytes:
    return b"\x45" + bytes(15) + address + number.to_bytes(4)


class Wire:
    """A packet switch with one interface, which is a pipe that the test can read."""

    def __init__(self) -> None:
        self._read_end, interface = os.pipe2(os.O_NONBLOCK | os.O_DIRECT)
        self._interface = interface
        self.switch = PacketSwitch({ADDRESS: interface}, seed=7)

    def delivered(self) -> list[int]:
        """Return the numbers of the delivered packets."""
        numbers = []
        try:
            while True:
                numbers.append(int.from_bytes(os.read(self._read_end, 100)[20:]))
        except BlockingIOError:
            return numbers

    def close(self) -> None:
        os.close(self._read_end)
        os.close(self._interface)


@pytest.fixture
def wire() -> Iterator[Wire]:
    wire = Wire()
    yield wire
    wire.close()


def test_without_impairment_packets_pass_in_order(wire: Wire) -> None:
    for number in range(5):
        wire.switch.receive(packet(number), now_s=1.0)
    assert wire.switch.forward(1.0) is None
    assert wire.delivered() == [0, 1, 2, 3, 4]


def test_packet_for_an_unknown_address_is_dropped(wire: Wire) -> None:
    wire.switch.receive(packet(1, bytes([224, 0, 0, 1])), now_s=1.0)
    assert wire.switch.forward(1.0) is None
    assert wire.delivered() == []


def test_a_delayed_packet_waits_until_it_is_due(wire: Wire) -> None:
    wire.switch.impairment = Impairment(delay_ms=200)
    wire.switch.receive(packet(1), now_s=1.0)
    assert wire.switch.forward(1.125) == pytest.approx(0.075)
    assert wire.delivered() == []
    assert wire.switch.forward(1.25) is None
    assert wire.delivered() == [1]


def test_loss_and_duplication_rates_match_the_impairment(wire: Wire) -> None:
    wire.switch.impairment = Impairment(loss=0.1, duplicates=0.2)
    for number in range(1_000):
        wire.switch.receive(packet(number), now_s=1.0)
    lost, doubled = wire.switch.counts["lost"], wire.switch.counts["doubled"]
    assert 60 < lost < 150 and 140 < doubled < 230


def test_packets_beyond_the_queue_limit_are_dropped(wire: Wire) -> None:
    wire.switch.impairment = Impairment(delay_ms=1_000)
    for number in range(WAITING_MAX + 3):
        wire.switch.receive(packet(number), now_s=1.0)
    assert wire.switch.counts["lost"] == 3
