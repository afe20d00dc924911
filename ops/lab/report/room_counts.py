"""Count the rooms of each term by state, from the committed log."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from es.machine import Event
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.machine import NAME
from projections.rooms.state.write_model import WriteModel

TERMS_SHOWN: Final = 8


def count_rooms_by_state(data: Path, names: Mapping[str, str] | None) -> list[dict[str, Any]]:
    """Return the room counts by state of some terms, at the end of a server's log. May raise `LogError`.

    `names` maps the terms to their display names. If it is None, the newest `TERMS_SHOWN` terms are used.
    """
    inventory = WriteModel()
    with open_log_readonly(data) as log:
        for batch in committed_batches(log):
            for entry in batch.entries:
                if entry.application == NAME:
                    inventory.apply_event(Event(*entry[2:]), batch.first_seq + entry.offset, batch.ts_us)
    titles = {name: name for name in list(inventory.terms)[-TERMS_SHOWN:]} if names is None else names
    return [
        {"term": term.name, "name": name, "classrooms": term.classrooms()._asdict(), "labs": term.labs()._asdict()}
        for wanted_term, name in titles.items()
        if (term := inventory.terms.get(wanted_term)) is not None
    ]
