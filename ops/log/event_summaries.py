"""Summarize exported events as table rows."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from ops.terminal.output import in_a_row
from ops.terminal.time_zone import local

COLUMNS = ("seq", "time", "epoch", "actor", "type", "what")
ROOM_LISTS = ("classrooms", "labs", "mobile")


def row(event: Mapping[str, Any]) -> dict[str, Any]:
    """Return the table row for an event.

    Room lists are reduced to counts; `log show` prints the details. Bodies of other applications' events are printed
    unchanged.
    """
    body = event["body"]
    return {
        "seq": event["seq"],
        "time": local(event["ts"]).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3],
        "epoch": event["epoch"],
        "actor": event["actor"],
        "type": event["type"],
        "what": " ".join(_words(body)) if isinstance(body, dict) else json.dumps(body, ensure_ascii=False),
    }


def _words(body: Mapping[str, Any]) -> list[str]:
    words = []
    for name, value in body.items():
        if value is None or value in ("", [], False):
            continue
        if isinstance(value, list) and (name in ROOM_LISTS or name == "rooms"):
            words.append(f"{len(value)} {name}")
        elif name == "deadline":
            words.append(f"until {local(value):%H:%M:%S}")
        elif name == "asked":
            words.append("asked " + "+".join(str(count) for count in value.values()))
        elif name == "changes":
            words += (f"{one['room']} {'given back' if one['to'] is None else 'to ' + one['to']}" for one in value)
        elif name == "asked_as":
            words.append(f"asked as {value}")
        elif name == "transaction_id":
            words.append(f"tx {value}")
        elif name not in ("policy", "catalog_id", "faculty_id", "program_id"):
            words.append(f"{name} {in_a_row(value) if isinstance(value, list) else value}")
    return words
