"""The checks and the processor accounting of `python -m tests.bench.comparison`."""

import os
import subprocess
import sys
from itertools import count

import pytest

from tests.bench.comparison.check import faults
from tests.bench.comparison.processor_time import own_and_children_s
from tests.bench.comparison.workloads import CAPACITIES, ROOMS, section

LARGEST = len(CAPACITIES) - 1


def smallest_room(number):
    return next(room for room, seats in enumerate(CAPACITIES) if seats >= section(number).enrollment)


def test_catalog_has_the_stated_number_of_rooms():
    assert len(CAPACITIES) == ROOMS


def test_smallest_room_is_accepted():
    assert list(faults({0: smallest_room(0)}, 1)) == []


@pytest.mark.parametrize(
    ("rooms", "fault"),
    [({}, "1 sections got no answer"), ({0: None}, "was denied although"), ({0: LARGEST}, "got the larger room")],
)
def test_missing_answer_needless_denial_and_needless_large_room_are_faults(rooms, fault):
    [found] = faults(rooms, 1)
    assert fault in found


def test_room_with_too_few_seats_is_a_fault():
    number = next(number for number in count() if section(number).enrollment > CAPACITIES[0])
    assert list(faults({number: 0}, 0)) == [f"room 0 is too small for section {number}"]


def test_only_overlapping_sections_of_one_term_are_a_double_booking():
    first = section(0)
    same_times = (number for number in count(1) if section(number).pattern == first.pattern)
    same_term = next(same_times)
    next_term = next(number for number in same_times if section(number).term != first.term)
    other_days = next(number for number in count() if set(section(number).pattern.days).isdisjoint(first.pattern.days))
    for number, is_double in ((same_term, True), (next_term, False), (other_days, False)):
        assert any("booked twice" in fault for fault in faults({0: LARGEST, number: LARGEST}, 0)) == is_double


def test_processor_time_includes_running_and_finished_children():
    script = """
import os, sys, time
def spin():
    while time.process_time() < 0.1:
        pass
if os.fork() == 0:
    spin()
    os._exit(0)
os.wait()
if os.fork() == 0:
    spin()
    print(flush=True)
    sys.stdin.read()
    os._exit(0)
os.wait()
"""
    command = [sys.executable, "-S", "-c", script]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        parent.stdout.readline()
        _, children_s = own_and_children_s(parent.pid)
    # Each child's user and system time is rounded down to a clock tick.
    assert children_s == pytest.approx(0.2, abs=5 / os.sysconf("SC_CLK_TCK"))
