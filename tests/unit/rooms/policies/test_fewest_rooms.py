"""Propose the fewest rooms that seat a group."""

from itertools import combinations
from random import Random

from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.policies.fewest_rooms import fewest_rooms, total_seats


def seats_everyone(rooms, people):
    parts = [part for room in rooms for part in room.parts or [room.id]]
    return len(parts) == len(set(parts)) and total_seats(rooms) >= people


def cost(rooms):
    return len(rooms), len({room.building for room in rooms}) > 1


def test_proposal_is_as_good_as_the_best_of_all_combinations():
    for seed in range(400):
        random = Random(seed)
        rooms = [Room(f"S{number}", "classroom", random.choice("AB"), random.randrange(60)) for number in range(6)]
        for number in range(3):
            parts = tuple(room.id for room in random.sample(rooms[:6], random.randint(2, 3)))
            rooms.append(Room(f"J{number}", "classroom", random.choice("AB"), random.randrange(120), parts=parts))
        free, people = random.sample(rooms, 8), random.randint(1, 220)
        selections = [each for count in range(7) for each in combinations(free, count) if seats_everyone(each, people)]
        proposal = fewest_rooms(Catalog.of(rooms), free, people)
        assert set(proposal) <= set(free), seed
        if selections:
            assert seats_everyone(proposal, people) and cost(proposal) == min(map(cost, selections)), seed
        else:
            disjoint = (each for count in range(7) for each in combinations(free, count) if seats_everyone(each, 0))
            assert seats_everyone(proposal, max(map(total_seats, disjoint))), seed


def test_labs_and_large_halls_stay_free_if_other_rooms_suffice():
    rooms = [*(Room(f"A{seats}", "classroom", "A", seats) for seats in (160, 290, 300)), Room("L", "lab", "A", 310)]
    assert {room.id for room in fewest_rooms(Catalog.of(rooms), rooms, 450)} == {"A160", "A290"}


def test_many_divisible_rooms_do_not_make_the_search_exponential():
    rooms = [Room(f"{half}{number}", "classroom", "A", 30) for half in "ab" for number in range(40)]
    rooms += [Room(f"j{number}", "classroom", "A", 50, parts=(f"a{number}", f"b{number}")) for number in range(40)]
    assert len(fewest_rooms(Catalog.of(rooms), rooms, 2_100)) == 50
