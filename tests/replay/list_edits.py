"""Add the replaced catalog and the changes of other terms to a drawn room list."""

from random import Random

from projections.rooms.commands import RoomListEdit


def with_other_terms(command, history, terms):
    """Return the command as it is, or with changes in some of `terms`. A few of its lists are stale."""
    # With its own random numbers, this leaves the generator's later choices as they are.
    random = Random(f"{command.transaction_id} {history.seq}")
    if random.random() < 0.2:
        return command
    others = [history.terms[term] for term in terms if term != command.term and random.random() < 0.9]
    edits = tuple(_random_edit(random, term, dict(command.renamed)) for term in others if term.closed_seq is None)
    return command._replace(replaces=_read_catalog_id(random, history.terms[command.term]), other_terms=edits)


def _read_catalog_id(random, term):
    return (term.catalog_at(term.opened_seq) if random.random() < 0.05 else term.catalog).catalog_id


def _random_edit(random, term, new_names):
    """Rename a room, if possible as the command does, change one's seats, and often remove one that was never used."""
    rooms = {room.id: room for room in term.catalog.single_rooms if room.id.startswith("R")}
    renamed = tuple((old, new) for old, new in new_names.items() if old in rooms and new not in rooms)
    if rooms and not renamed and random.random() < 0.7:
        renamed = ((random.choice(list(rooms)), f"R {random.randrange(10**6)}"),)
    changed = [rooms.pop(old)._replace(id=new) for old, new in renamed]
    resized = random.choice([room for room in term.catalog.single_rooms if room.id not in dict(renamed)])
    rooms.pop(resized.id, None)
    changed.append(resized._replace(seats=resized.seats + random.randrange(2)))
    used_names = term.catalog.names(tuple(term.used_positions()))
    unused_names = [name for name in rooms if name not in used_names]
    removed = tuple(unused_names[:1]) if random.random() < 0.6 else ()
    return RoomListEdit(term.name, _read_catalog_id(random, term), tuple(changed), renamed, removed)
