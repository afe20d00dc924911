"""One line for each form that the rules must report, and for harmless forms. This file is read, and never run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from heapq import heappush

from projections.rooms.state.term import Term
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
    for ids in state.program_ids.values():
        ids["Law"] = 1  # state


def change_copies(state: WriteModel, term: Term) -> int:
    faculties = state.faculties.copy()
    faculties[1] = "Law"
    free = term.free
    free &= 1
    return free
