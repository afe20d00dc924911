"""Clients rest between their transactions unless they are told to rush."""

from __future__ import annotations

from es.replication.clock_reading import ClockReading
from nodes.rooms.clients.result_journal import ResultJournal
from nodes.rooms.clients.sustained_load import RequestPacer

NOW = ClockReading(1_000_000, 0)
REST_US = 50_000


def test_a_rush_lasts_for_so_many_transactions() -> None:
    journal = ResultJournal()
    pace = RequestPacer(journal, REST_US)
    assert pace.next_us(NOW) == NOW.boot_us + REST_US
    journal.begun += 7
    pace.rush(2)
    journal.begun += 1
    assert pace.next_us(NOW) == NOW.boot_us
    journal.begun += 1
    assert pace.next_us(NOW) == NOW.boot_us + REST_US


def test_a_rush_can_be_called_off() -> None:
    pace = RequestPacer(ResultJournal(), REST_US)
    pace.rush(1_000)
    assert pace.next_us(NOW) == NOW.boot_us
    pace.rush(0)
    assert pace.next_us(NOW) == NOW.boot_us + REST_US
