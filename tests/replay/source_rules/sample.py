"""One line for each form that the rules must report, and for harmless forms. This file is read, and never run."""

import datetime as dates
import os.path
import random
import time
import uuid
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from datetime import UTC, date, datetime
from hashlib import sha256
from heapq import heappush
from os import getenv as setting
from random import Random
from secrets import token_hex

from projections.rooms.machine import RoomsMachine
from projections.rooms.state.term import Term, transaction_sort_key
from projections.rooms.state.write_model import WriteModel


def take_iterable(names: Iterable[str]) -> list[str]:
    return sorted(names)


def take_set(names: AbstractSet[str]) -> list[str]:
    return sorted(names)


def read_in_set_order(names: set[str], optional: frozenset[str] | None, seats: dict[str, float]) -> Iterator[object]:
    for name in names:  # set order
        yield name.lower()
    yield [name.lower() for name in names]  # set order
    yield {name: len(name) for name in names}  # set order
    yield next(name for name in names if name)  # set order
    yield [*names]  # set order
    first, *_ = names  # set order
    yield first.join(names)  # set order
    yield f"{names}"  # set order
    yield names.pop()  # set order
    yield sorted(names, key=len)  # set order
    yield min(names, key=len)  # set order
    yield max((name.lower() for name in names), key=len)  # set order
    yield sum(seats[name] for name in names)  # set order
    yield list(map(len, names))  # set order
    yield list({name.lower() for name in seats})  # set order
    yield list(seats.keys() - ["ñandú"])  # set order
    yield "ñandú", list(optional or ())  # set order
    yield take_iterable(names)  # set order
    yield take_iterable(names=names)  # set order
    iterable: Iterable[str] = names  # set order
    ordered = list(iterable)
    ordered += names  # set order
    yield from names  # set order


def return_as_another_type(names: set[str]) -> Iterable[str]:
    return names  # set order


def return_in_a_tuple(names: set[str]) -> tuple[set[str], Iterable[str]]:
    return (
        names,
        names,  # set order
    )


def ignore_set_order(names: set[str], optional: frozenset[str] | None) -> Iterator[object]:
    def lowered() -> set[str]:
        return {name.lower() for name in names}

    others = names | lowered()
    others.update(name.upper() for name in names)
    if names and "a" in others:
        yield sorted(names), min(names), len(names), sum(map(len, names))
    yield any(name.islower() for name in optional or ())
    yield take_set(names), take_set(names={*others})


def take_unordered(names: dict[int, str], seats: dict[int, str]) -> Iterator[object]:
    yield list(names), sorted(seats)
    yield list(seats)  # dict order


def read_in_dict_order(state: WriteModel, term: Term) -> Iterator[object]:
    for key in term.requested:  # dict order
        yield key[0]
    yield next(iter(term.split.values()))  # dict order
    yield [name for _, name in state.faculties.items()]  # dict order
    yield max(state.faculties, key=abs)  # dict order
    yield take_iterable(state.catalogs)  # dict order
    yield take_unordered(state.faculties, {})  # dict order
    yield dict(term.closures)  # dict order
    yield {**term.closures}  # dict order
    yield term.closures.copy().popitem()  # dict order
    yield list(term.past | term.split)  # dict order
    yield list(state.program_ids[1])  # dict order
    yield list(state.program_ids.get(1, {}))  # dict order
    splits = term.past if term.closed else term.split
    yield list(splits)  # dict order
    first, _ = term.past, term.split  # dict order
    yield len(first)
    copied = {room: times for room, times in term.closures.items() if room}  # dict order
    yield list(copied)
    for _, ids in sorted(state.program_ids.items()):
        yield list(ids)  # dict order
    for found in map(state.program_ids.get, (1, 2)):
        yield list(found or ())  # dict order


def ignore_dict_order(state: WriteModel, term: Term) -> Iterator[object]:
    faculties = state.faculties
    if faculties and 1 in faculties:
        yield faculties[1], faculties.get(2), len(faculties), sorted(faculties.items()), max(faculties)
    yield any(name.islower() for name in faculties.values())
    yield take_set({name.lower() for name in faculties.values()})
    yield take_unordered({}, faculties), sorted(term.past, key=transaction_sort_key)
    yield list(term.takers), list(state.terms.values()), list(state.directory.faculties)


def read_outside_inputs(name: str, moment: datetime) -> Iterator[object]:
    yield time.monotonic()  # outside
    yield datetime.now(UTC)  # outside
    yield dates.datetime.now(UTC)  # outside
    yield date.today  # outside
    yield moment.now(UTC)  # outside
    yield type(moment).now(UTC)  # outside
    yield moment.astimezone()  # outside
    yield moment.astimezone(None)  # outside
    yield date.fromtimestamp  # outside
    yield random.random()  # outside
    yield Random()  # outside
    yield random.Random(None)  # outside
    yield map(Random, [None])  # outside
    yield uuid.uuid4()  # outside
    yield token_hex()  # outside
    yield os.environ["TZ"]  # outside
    yield setting("TZ")  # outside
    yield open(name).close()  # outside
    yield hash(name)  # outside
    yield name.__hash__()  # outside
    yield sorted(name, key=id)  # outside


def read_only_arguments(machine: RoomsMachine, moment: datetime, numbers: Random | None) -> Iterator[object]:
    yield machine.settings.today, numbers
    yield moment.astimezone(UTC), moment.time(), datetime.fromtimestamp(0, tz=UTC)
    yield Random(0).random(), random.Random(x=1)
    yield uuid.uuid5(uuid.NAMESPACE_OID, "Law"), sha256(b"Law")


def change_the_state(state: WriteModel, term: Term) -> None:
    term.free = 0  # state
    term.transactions += 1  # state
    state.faculties[1] = "Law"  # state
    del state.asked_as[1, 1]  # state
    state.faculties.setdefault(1, "Law")  # state
    state.program_ids[1].pop("Law")  # state
    state.program_ids.get(1, {}).clear()  # state
    state.add_term(term)  # state
    state.directory.grants.clear()  # state
    state.sessions.restore(())  # state
    heappush(term.index.all_week, b"")  # state
    keys = term.index.all_week
    keys += [b""]  # state
    same_keys, copied_keys = keys, list(keys)
    same_keys.sort()  # state
    copied_keys.sort()
    for ids in state.program_ids.values():  # dict order
        ids["Law"] = 1  # state


def change_copies(state: WriteModel, term: Term) -> int:
    faculties = state.faculties.copy()
    faculties[1] = "Law"
    free = term.free
    free &= 1
    return free
