"""Load clients pause between transactions, except during a burst started with `rush`."""

from es.replication.clock_reading import ClockReading
from nodes.rooms.load.result_journal import ResultJournal
from nodes.rooms.load.sustained_load import RequestPacer

NOW = ClockReading(1_000_000, 0)
REST_US = 50_000


def test_pacer_rush_skips_the_pause_for_the_given_number_of_transactions() -> None:
    journal = ResultJournal()
    pacer = RequestPacer(journal, REST_US)
    assert pacer.next_start_us(NOW) == NOW.boot_us + REST_US
    journal.begun += 7
    pacer.skip_pauses(2)
    journal.begun += 1
    assert pacer.next_start_us(NOW) == NOW.boot_us
    journal.begun += 1
    assert pacer.next_start_us(NOW) == NOW.boot_us + REST_US


def test_pacer_rush_with_zero_transactions_restores_the_pause() -> None:
    pacer = RequestPacer(ResultJournal(), REST_US)
    pacer.skip_pauses(1_000)
    assert pacer.next_start_us(NOW) == NOW.boot_us
    pacer.skip_pauses(0)
    assert pacer.next_start_us(NOW) == NOW.boot_us + REST_US
